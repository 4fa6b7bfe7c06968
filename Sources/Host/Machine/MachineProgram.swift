import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlineObservation
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRecoveryRules
import FaultlineRuntime
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineStorage
import FaultlineTelemetry
import FaultlineWorkloads

/// Runs unmodified programs, each on its own simulated host. Each host has a role: a TCP or UDP server or client,
/// or a Maelstrom node, client or service.
package struct MachineProgram: Program {
  package typealias Message = MachineMessage
  package typealias Record = DirectoryRecord
  package typealias Requests = Generator

  package static let tags = [Tag("leader", bit: 0), Tag("follower", bit: 1)]

  /// The host that holds all of the program's state. It is a reference type because real processes cannot be
  /// copied.
  let host: MachineHost
  /// Creates the host's role for each incarnation.
  let role: @Sendable () -> Role

  package mutating func step(_ input: Input<Self>, context: inout StepContext, effects: inout Effects<Self>) {
    host.step(input, role, &context, &effects)
    host.node.configuration.steps.add(input, effects, of: host.node)
  }

  package var status: Status { host.node.status }
  package var details: [(name: StaticText, value: Detail)] { host.node.details }
}

extension Scenario {
  /// Builds the simulation plan for running real programs on `hosts`.
  ///
  /// - Parameters:
  ///   - routes: the client-server pairs to verify at the end of the run.
  ///   - role: creates the role for one incarnation from a host index and an optional variant.
  func plan<Variant: Sendable>(
    seed: UInt64, hosts: [MachineHost], variants: [Variant], _ requests: Arrivals<Generator>?,
    routes: [Route], _ telemetry: TelemetryPlan,
    role: @escaping @Sendable (Int, Variant?) -> Role
  ) -> SimulationPlan<MachineProgram> {
    func programs(_ variant: Variant?) -> [MachineProgram] {
      hosts.map { host in MachineProgram(host: host) { role(host.node.index, variant) } }
    }
    let nodes = HostSet(hosts.map(\.node))
    if searchBudget != nil, requests?.source.workload.functions.contains(.get) == true {
      nodes.ledger.witness = LossWitness()
    }
    var requests = requests
    if continuesWorkload { requests?.stop = Arrivals<Generator>.openEnd }
    var plan = plan(seed: seed, programs: programs(nil), workload: requests, telemetry)
    plan.variants = variants.map(programs)
    let reads = requests.map { FinalReader(self, $0.source, seed: seed, hosts: nodes, routes: routes) }
    plan.system = MachineSystem(hosts, ClusterRun(self, hosts: nodes, reader: reads))
    if clockStart == nil {
      // Vary the start time, because programs seed their random generators from it. All clocks shift together to
      // avoid skew, and only by minutes, so that nothing in a cached setup expires.
      let startSeconds: UInt64 = 300
      plan.clockStart = StartDate.recent + .seconds(Int64((seed &- 1) % startSeconds))
    }
    return plan
  }
}

/// A placeholder record for the data that a real process syncs. The simulated disk determines the sync's latency
/// and whether it fails.
package struct DirectoryRecord: StoredRecord {
  package var storedSize: Int { 16 }
  package func fold(into digest: inout Digest) {}
}

/// The simulation's interface to the hosts of a run, available even while their processes are down. Only the
/// simulation thread accesses it.
final class MachineSystem: OperatingSystem, BaselineConsumer, @unchecked Sendable {
  let machines: [MachineHost]
  let driver: ClusterRun

  init(_ machines: [MachineHost], _ driver: ClusterRun) {
    self.machines = machines
    self.driver = driver
  }

  var hosts: HostSet { driver.hosts }
  private var triggers: WatchedTriggers { hosts.configuration.triggers }

  func use(_ baselines: Baselines) { driver.phases.baselines = baselines }

  func end(process: Int, losesPower: Bool) -> [(message: MachineMessage, to: Endpoint)] {
    machines[process].end(losesPower: losesPower)
  }

  func refusal(of message: MachineMessage, by process: Int) -> MachineMessage? {
    guard hosts[process].history.hasPower, case .packet(let message) = message,
      !hosts[process].context.interface.middlebox.silences(incoming: message.packet)
    else { return nil }
    return message.packet.refusal.map { .packet(PacketMessage(packet: $0)) }
  }

  func service(of process: Int) -> ServerPhase { hosts[process].service }
  func value(_ name: String, of process: Int) -> String? { hosts[process].values.latest[name] }
  func lastError(of process: Int) -> String? { hosts[process].notReadyReason }

  func isLagging(_ process: Int) -> Bool {
    let host = hosts[process]
    return !host.lifecycle.isExcused(process) && host.configuration.monitor.isLagging(process)
  }

  func takeCalls(of process: Int) -> [String] { hosts[process].context.processes.machine?.takeCalls() ?? [] }
  func update(_ process: Int, to state: HostState) -> Bool { machines[process].update(to: state) }
  func takeNotifications(of process: Int) -> [SystemNotification] {
    exchange(&hosts[process].context.observer.notifications, with: [])
  }

  func endSync(_ token: WriteToken, of process: Int, _ outcome: SyncOutcome) {
    hosts[process].context.disk?.end(token, outcome)
  }

  func losePower(of process: Int, keeping survival: Survival, at time: Instant) -> [LostChange] {
    machines[process].losePower(keeping: survival, at: time)
  }

  func damage(_ process: Int, _ damage: Damage, seed: UInt64, by fault: Int) {
    hosts[process].diskCondition.schedule((damage, seed, fault))
  }

  func watch(_ trigger: FaultTrigger, for occurrence: UInt32) { triggers.watch(trigger, for: occurrence) }
  func unwatch(_ occurrence: UInt32) { triggers.unwatch(occurrence) }
  func holdThread(of process: Int) -> Bool {
    hosts[process].role != nil && hosts[process].context.processes.machine?.holdThread() == true
  }
}

extension FaultTrigger {
  /// Rejects a trigger that can never fire in the programs that `commands` start.
  func check(_ field: Field, commands: [[String]]) throws(ScenarioError) {
    if let line = field.inner("line") { _ = try Format<TextPattern>.pattern.read(line) }
    // A language runtime has native functions too, but their names contain no dots.
    guard case .function(let name) = event, name.contains(".") else { return }
    let tokens = commands.joined().flatMap { $0.split { $0.isWhitespace || $0 == "/" } }
    let runtimes: [Substring] = ["java", "python", "python3", "node", "ruby", "perl", "erl", "dotnet"]
    guard let runtime = tokens.first(where: runtimes.contains) else { return }
    throw (field.inner("function") ?? field).error(
      "functions run by \(runtime) are not native code and cannot be triggers; "
        + "expected a system call or an output line")
  }
}
