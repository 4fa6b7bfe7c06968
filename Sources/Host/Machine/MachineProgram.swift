import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSockets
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
  let role: @Sendable () -> any HostRole

  package mutating func step(_ input: Input<Self>, context: inout StepContext, effects: inout Effects<Self>) {
    host.step(input, role, &context, &effects)
  }

  package var status: Status { host.role?.status ?? Status(tags: 0, epoch: 0) }
  package var details: [(name: StaticText, value: Detail)] { host.role?.details(on: host) ?? [] }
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
    role: @escaping @Sendable (Int, Variant?) -> any HostRole
  ) -> SimulationPlan<MachineProgram> {
    func programs(_ variant: Variant?) -> [MachineProgram] {
      hosts.map { host in MachineProgram(host: host) { role(host.index, variant) } }
    }
    if searchBudget != nil, requests?.source.workload.functions.contains(.get) == true {
      hosts[0].ledger.witness = LossWitness()
    }
    var requests = requests
    if continuesWorkload { requests?.stop = Arrivals<Generator>.openEnd }
    var plan = plan(seed: seed, programs: programs(nil), workload: requests, telemetry)
    plan.variants = variants.map(programs)
    let reads = requests.map { FinalReader(self, $0.source, seed: seed, hosts: hosts, routes: routes) }
    plan.system = MachineSystem(hosts, RunPhases(self, hosts: hosts, reader: reads))
    if plan.clockStart == .zero {
      // Vary the start time, because programs seed their random generators from it. All clocks shift together to
      // avoid skew, and only by minutes, so that nothing in a cached setup expires.
      let startSeconds: UInt64 = 300
      plan.clockStart = .seconds(Int64((seed &- 1) % startSeconds))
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

/// A message between hosts: a network packet or a Maelstrom JSON line.
package enum MachineMessage: WireMessage {
  case packet(PacketMessage)
  case line(LineMessage)

  /// The names of the packet kinds. Maelstrom runs exchange no packets and use `LineMessage.kinds` instead.
  package static let kinds = PacketMessage.kinds

  package var kind: UInt8 { content.kind }
  package var wireSize: Int { content.wireSize }
  package var summary: String { content.summary }
  package func encode(into writer: inout WireWriter) { content.encode(into: &writer) }
  package func fold(into digest: inout Digest) { content.fold(into: &digest) }

  package static func decode(from reader: inout WireReader) throws(WireError) -> Self {
    var ahead = reader
    let isLine = try ahead.byte() >= LineMessage.firstByte
    return isLine ? .line(try .decode(from: &reader)) : .packet(try .decode(from: &reader))
  }

  private var content: any WireMessage {
    switch self {
    case .packet(let packet): packet
    case .line(let line): line
    }
  }
}

/// The simulation's interface to the hosts of a run, available even while their processes are down. Only the
/// simulation thread accesses it.
final class MachineSystem: OperatingSystem, @unchecked Sendable {
  let hosts: [MachineHost]
  let phases: RunPhases

  init(_ hosts: [MachineHost], _ phases: RunPhases) {
    self.hosts = hosts
    self.phases = phases
  }

  private var triggers: WatchedTriggers { hosts[0].configuration.triggers }

  func end(process: Int, losesPower: Bool) -> [(message: MachineMessage, to: Endpoint)] {
    hosts[process].end(losesPower: losesPower)
  }

  func refusal(of message: MachineMessage, by process: Int) -> MachineMessage? {
    guard hosts[process].history.hasPower, case .packet(let message) = message,
      !hosts[process].middlebox.silences(incoming: message.packet)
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

  func takeCalls(of process: Int) -> [String] { hosts[process].takeCalls() }
  func update(_ process: Int, to state: HostState) -> Bool { hosts[process].update(to: state) }
  func takeNotifications(of process: Int) -> [SystemNotification] {
    exchange(&hosts[process].observer.notifications, with: [])
  }

  func endSync(_ token: WriteToken, of process: Int, _ outcome: SyncOutcome) {
    hosts[process].disk?.end(token, outcome)
  }

  func losePower(of process: Int, keeping survival: Survival, at time: Instant) -> [LostChange] {
    hosts[process].losePower(keeping: survival, at: time)
  }

  func damage(_ process: Int, _ damage: Damage, seed: UInt64, by fault: Int) {
    hosts[process].diskCondition.schedule((damage, seed, fault))
  }

  func watch(_ trigger: FaultTrigger, for occurrence: UInt32) { triggers.watch(trigger, for: occurrence) }
  func unwatch(_ occurrence: UInt32) { triggers.unwatch(occurrence) }
  func holdThread(of process: Int) -> Bool { hosts[process].holdThread() }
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
