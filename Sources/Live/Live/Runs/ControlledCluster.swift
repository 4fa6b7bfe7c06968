#if Live
import FaultlineEngine
import FaultlineLiveHost
import FaultlineLiveProtocol
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRecordings
import FaultlineRun
import FaultlineScenarios
import Foundation
import NIOCore
import NIOPosix

/// A cluster of real nodes, clients and proxies. A control simulation applies a scenario's faults and operations to
/// it in real time.
///
/// Each node is a child process and each client is a thread. All state is confined to one event loop.
final class ControlledCluster: @unchecked Sendable {
  private struct Host {
    /// This host's connection settings, with peer addresses pointing at its proxies.
    var access: ClusterAccess
    var node: WatchedProcess?
    var client: ClientHost?
    var incarnation: UInt64 = 0
    var isPaused = false
    /// True while the node's killed process is still exiting. Its replacement cannot start until the data directory
    /// is unlocked.
    var isTerminating = false
    var mustStart = false
    var mustWipe = false
  }

  let loop: any EventLoop
  var control: ControlSimulation
  private(set) var timeline = ProcessTimeline(origin: .zero)
  /// The combined log output of the nodes.
  private(set) var output = ""
  /// The nodes' resource usage as CSV, sampled once per second.
  private(set) var usage = "second,node,incarnation,resident_bytes,descriptors,cpu_seconds\n"
  /// Unexpected failures that were not caused by an injected fault.
  private(set) var failures: [String] = []

  private let local: LocalCluster
  private let plan: SimulationPlan<RaftKV>
  private let attemptTimeout: Nanoseconds
  private let version: String
  private let credentials: Credentials
  private let administrator: LiveClient
  private var hosts: [Host]
  private var connections: [ProxyConnection] = []
  private var origin = (monotonic: Instant.zero, deadline: NIODeadline.now())
  private var isRunning = false

  var now: Instant { .zero + (.monotonic - origin.monotonic) }
  var recordings: String { local.directory + "/inputs" }

  init(_ live: LiveScenario, _ local: LocalCluster, version: String, on loop: any EventLoop) throws {
    let scenario = Run(live.scenario, telemetry: .off).scenario
    self.local = local
    self.version = version
    self.loop = loop
    plan = live.raft.plan(scenario, seed: scenario.seed, .off)
    attemptTimeout = scenario.workload?.calls.attemptTimeout ?? .seconds(1)
    var controlPlan = scenario.plan(
      seed: scenario.seed, programs: plan.programs.map { _ in ProcessStub() }, workload: plan.workload?.value, .off)
    controlPlan.variants = plan.variants.map { $0.map { _ in ProcessStub() } }
    controlPlan.schedule = .earliest
    controlPlan.shufflesTies = false
    controlPlan.sparesDisks = plan.sparesDisks
    controlPlan.groupSize = plan.groupSize
    control = Simulation(controlPlan, checker: ActionCollector())
    credentials = try Credentials(local.access)
    administrator = try LiveClient(local.access)
    hosts = plan.names.map { Host(access: local.access(for: $0)) }
  }

  /// Opens the proxies and starts the run. Must not be called on the event loop.
  func start() throws {
    for from in hosts.indices {
      for to in 0..<plan.nodes where to != from {
        let address = try openProxy(from: NodeID(UInt32(from)), to: NodeID(UInt32(to)))
        hosts[from].access.members[to].addresses = Addresses(grpc: address, http: address)
      }
    }
    try loop.submit { [self] in
      origin = (.monotonic, .now())
      isRunning = true
      timeline = ProcessTimeline(origin: origin.monotonic)
      loop.scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(1)) { [self] task in
        guard isRunning else { return task.cancel() }
        advance()
        connections = connections.filter { $0.update() }
      }
      loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { [self] task in
        if isRunning { measure() } else { task.cancel() }
      }
    }.wait()
  }

  /// Terminates all processes. Must not be called on the event loop.
  func stop() {
    let ending = try? loop.submit { [self] in
      advance()
      isRunning = false
      connections = []
      return hosts.map { ($0.node, $0.client) }
    }.wait()
    for (node, client) in ending ?? [] {
      node?.end()
      client?.stop()
    }
  }

  func schedule(at time: Instant, _ work: @escaping @Sendable () -> Void) {
    loop.scheduleTask(deadline: origin.deadline + .nanoseconds(time.nanoseconds), work)
  }

  /// Advances the control simulation to the current time and executes the actions it produced.
  func advance() {
    guard isRunning else { return }
    _ = control.run(until: min(now, .zero + plan.duration))
    for (index, action) in exchange(&control.checker.actions, with: []) {
      switch action {
      case .start:
        hosts[index].mustStart = true
        startIfDue(index)
      case .kill: kill(index)
      case .wipe: hosts[index].mustWipe = true
      case .request(let request, let operation): hosts[index].client?.host.submit(.request(request, operation))
      case .command(let command): submit(command, to: NodeID(UInt32(index)))
      }
    }
    for index in hosts.indices
    where !hosts[index].isTerminating && hosts[index].isPaused != (control.state(ofProcess: index) == .paused) {
      hosts[index].isPaused.toggle()
      hosts[index].node?.signal(hosts[index].isPaused ? SIGSTOP : SIGCONT)
      hosts[index].client?.host.set(isPaused: hosts[index].isPaused)
      timeline.add(hosts[index].isPaused ? .stopped : .continued, index, at: .monotonic)
    }
  }

  private func openProxy(from: NodeID, to: NodeID) throws -> Address {
    let node = local.access.address(of: to)
    let target = try SocketAddress(ipAddress: node.host, port: node.port)
    let listener = try ServerBootstrap(group: loop).childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelInitializer { [self] channel in
        loop.makeCompletedFuture {
          connections.append(try ProxyConnection(channel, from: from, to: to, at: target, self))
        }
      }.bind(to: SocketAddress(ipAddress: node.host, port: 0)).wait()
    return Address(node.host, listener.localAddress?.port ?? 0)
  }

  // MARK: Processes

  private func startIfDue(_ index: Int) {
    guard isRunning, !hosts[index].isTerminating, exchange(&hosts[index].mustStart, with: false) else { return }
    let variant = control.variant(of: index)
    let incarnation = hosts[index].incarnation
    let program = variant == 0 ? plan.programs[index] : plan.variants[variant - 1][index]
    let seed = avalanche(plan.seed ^ UInt64(index + 1) << 48 ^ incarnation << 24)
    do {
      if let section = program.section {
        try startNode(index, section, seed: seed)
      } else {
        try startClient(index, program, seed: seed)
      }
    } catch {
      failures.append("\(plan.names[index]) could not start: \(error)")
    }
  }

  private func startNode(_ index: Int, _ raft: RaftSettings, seed: UInt64) throws {
    let name = plan.names[index]
    let incarnation = hosts[index].incarnation
    if exchange(&hosts[index].mustWipe, with: false) {
      try? FileManager.default.removeItem(atPath: "\(local.directory)/\(name)/files")
    }
    var config = NodeConfiguration()
    config.name = name
    config.data = name
    config.access = hosts[index].access
    config.raft = raft
    if let healing = raft.healing {
      config.zones = ClusterLayout(of: healing).zones
      // This process supervises the nodes. It carries out a restart when it reads the request in the leader's log.
      config.actions.restart = ["/bin/true"]
    }
    config.record = recordings
    config.recordLimit = 3 << 30
    config.seed = seed
    config.maxConnections = 10_000
    let path = "\(local.directory)/\(name).yaml"
    try NodeConfiguration.keys.document(config).write(toFile: path, atomically: false, encoding: .utf8)
    hosts[index].node = try WatchedProcess([WatchedProcess.program, "node", "--config", path]) { [self] line in
      loop.execute { self.read(line, of: index, incarnation) }
    } ended: { [self] status in
      loop.execute { self.ended(index, incarnation, status) }
    }
  }

  private func startClient(_ index: Int, _ program: RaftKV, seed: UInt64) throws {
    let access = hosts[index].access
    let incarnation = hosts[index].incarnation
    let recorder = try InputRecorder(
      .init(version: version, cluster: access.cluster, nodes: access.names, process: index, seed: seed, program),
      directory: recordings, name: plan.names[index], incarnation: incarnation, limit: 3 << 30
    ) { [self] reason in loop.execute { self.failures.append(reason) } }
    let host = RealHost(program, seed: seed, recorder: recorder)
    hosts[index].client = ClientHost(host, access, credentials, attemptTimeout: attemptTimeout) {
      [self] request, outcome in
      loop.execute { self.report(.reply(request, outcome), of: index, incarnation) }
    }
  }

  private func kill(_ index: Int) {
    hosts[index].node?.signal(SIGKILL)
    hosts[index].client.take()?.stop()
    timeline.add(.killed, index, at: .monotonic)
    hosts[index].incarnation += 1
    hosts[index].isTerminating = hosts[index].node != nil
    hosts[index].mustStart = false
    hosts[index].isPaused = false
  }

  private func ended(_ index: Int, _ incarnation: UInt64, _ status: Int32?) {
    hosts[index].node = nil
    hosts[index].isTerminating = false
    if isRunning, hosts[index].incarnation == incarnation {
      let how = status.map { "with exit code \($0)" } ?? "on a signal"
      failures.append("\(plan.names[index]) exited \(how) at \(HumanFormat.moment(now.nanoseconds)); see nodes.log")
      report(.exit, of: index, incarnation)
    }
    startIfDue(index)
  }

  private func read(_ line: String, of index: Int, _ incarnation: UInt64) {
    output += String(format: "%.3f ", (now - .zero).seconds) + "\(plan.names[index]) \(line)\n"
    let fields = line.split { $0 == " " || $0 == "=" }.dropFirst(2).map(String.init)
    if fields.starts(with: ["event", "recording_ended"]) { failures.append(line) }
    if fields.dropLast() == ["event", "action_started", "action", "restart", "subject"],
      let subject = fields.last.flatMap(plan.names.firstIndex)
    {
      report(.restart(NodeID(UInt32(subject))), of: index, incarnation)
    }
    guard fields.count == 6, fields[1] == "role", let term = UInt64(fields[5]) else { return }
    let tags = RaftKV.tags.filter { fields[3].split(separator: ",").contains("\($0.name)") }.reduce(0) {
      $0 | UInt32(1) << $1.bit
    }
    report(.status(Status(tags: tags, epoch: term)), of: index, incarnation)
  }

  private func report(_ report: ProcessStub.Report, of index: Int, _ incarnation: UInt64) {
    advance()
    guard isRunning, hosts[index].incarnation == incarnation else { return }
    control.inject(.admin(report), into: index)
    advance()
  }

  /// Sends an admin command. As in a simulation, the command bypasses partitions and a rejection is not reported.
  private func submit(_ command: AdminCommand, to node: NodeID) {
    Task { [administrator, all = plan.names] () -> StatusResponse in
      func names(_ nodes: [NodeID]) -> [String] { nodes.map { all[$0.index] } }
      var request = MembershipRequest()
      switch command {
      case .transferLeadership(let to):
        let request = TransferRequest.with { if to.count == 1 { $0.to = names(to)[0] } }
        return try await administrator.call(.transfer, request, at: node, timeout: .seconds(5))
      case .abandon: request.abandon = true
      case .membership(let adding, let learning, let removing, let turning):
        let voters = try await administrator.status(of: all[node.index]).voters
        request.add = names(adding) + names(turning).filter { !voters.contains($0) }
        request.learn = names(learning)
        request.remove = names(removing) + names(turning).filter(voters.contains)
      }
      return try await administrator.call(.membership, request, at: node, timeout: .seconds(30))
    }
  }

  private func measure() {
    for (name, host) in zip(plan.names, hosts) where !host.isTerminating {
      guard let used = host.node?.usage else { continue }
      usage +=
        "\(now.nanoseconds / 1_000_000_000),\(name),\(host.incarnation),\(used.residentBytes),\(used.descriptors),\(used.cpuSeconds)\n"
    }
  }
}
#endif
