import FaultlineEngine
import FaultlineIncidents
import FaultlineNode
import FaultlineObservation
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineTimeline

/// Checks that the processes start and keep running. The workload checks the client history separately.
package struct MachineChecker: ProgramChecker {
  package typealias Watched = MachineProgram

  private var report = ProcessReport()
  /// The observer of Maelstrom messages, or nil if the run does not use the Maelstrom protocol.
  private var maelstrom: MaelstromObserver?
  /// The names of the servers whose setup command is running, keyed by process index.
  private var settingUp: [Int: String] = [:]
  private var collector = ObservationCollector()
  /// The hosts that synced data outside their simulated disks, where a power loss cannot affect it.
  private var hostsWithOffDiskData: [(host: ClusterHost, sentence: String)] = []
  private var readyAt: Instant?
  /// The node that most recently claimed leadership. `claims` holds the epoch of each node's last claim.
  private var leader: Int?
  private var claims: [Int: UInt64] = [:]
  /// The nodes that claim leadership now. It is kept only for a hunt.
  private var leaders: Set<Int> = []
  /// An arbitrary host, used to access the state that all hosts share.
  private var host: ClusterHost?
  private var startedHosts: [ClusterHost] = []
  /// Nil unless the scenario has a `membership`.
  var groupRecorder: GroupRecorder?
  /// Nil unless the scenario has services.
  var serviceSettings: ServerSettings? {
    didSet { callLog = CallLog() }
  }
  private var callLog: CallLog?
  package var group: GroupRecord? { groupRecorder?.record }
  package var processes: ProcessReport? { report }
  package var usage: [PhaseUsage] {
    startedHosts.flatMap { $0.context.processes.usage(of: $0.name, isClient: $0.index >= $0.cluster.nodes) }
  }
  package var violations: [Violation] { report.violations }
  package var isViolated: Bool { report.endsRun }

  init(_ maelstrom: MaelstromObserver? = nil) { self.maelstrom = maelstrom }

  package mutating func observe(
    _ input: Input<Watched>, effects: borrowing Effects<Watched>, program: borrowing Watched, process: Int,
    at now: Instant
  ) {
    let host = program.host.node
    let step = program.host.lastStep
    self.host = host
    if case .started = input, !startedHosts.contains(where: { $0 === host }) { startedHosts.append(host) }
    if readyAt == nil, host.lifecycle.isReady { readyAt = now }
    if process < host.cluster.nodes {
      observeServer(input, on: host, at: now)
    } else {
      observeClient(input, effects, on: host, at: now)
    }
    groupRecorder?.observe(host, at: now)
    for violation in groupRecorder?.takeViolations() ?? [] {
      report.violate(violation.invariant, on: violation.process, at: now, violation.detail)
    }
    collector.take(host.observations, of: host.context, at: now, &report)
    record(exchange(&host.events, with: ServerEvents()), of: host, at: now)
    if callLog != nil { logCalls(input, effects, on: host, at: now) }
    if host.configuration.telemetry.capturesPackets { capture(effects, at: now) }
    for var point in exchange(&host.context.observer.crashPoints, with: []) {
      point.at = .zero + (now - (readyAt ?? now))
      report.crashPoints.append(point)
    }
    report.observations += exchange(&host.context.observer.observations, with: []).map {
      ProcessObservation($0, on: process, at: now)
    }
    if let probes = host.context.observer.probes { report.files = probes.files }
    if host.server != nil { settingUp[process] = host.diskCondition.hasEverBeenSetUp ? nil : host.name }
    report.startedFiles.formUnion(step.startedFiles)
    for (process, sentence) in step.approximations {
      report.note(approximation: sentence, by: process, on: host.name)
      if sentence.hasPrefix(VirtualMachine.syncOutsideDiskPrefix) { hostsWithOffDiskData.append((host, sentence)) }
    }
    if report.nondeterminismReason == nil, let nondeterminism = program.host.nondeterminism {
      report.nondeterminismReason = "\(host.name) \(nondeterminism)"
    }
    for (path, start) in step.futureCertificates where start > report.futureCertificate?.validFrom ?? .zero {
      report.futureCertificate = (host.context.secrets.sanitized(path), start)
    }
    if let failure = step.failure { record(failure, of: process, at: now) }
    checkExits(at: now, isAtEnd: false)
    if let failure = host.lifecycle.failure { report.giveUp(failure) }
    maelstrom?.observe(input, effects, host, at: now, &report)
  }

  private mutating func record(_ events: ServerEvents, of host: ClusterHost, at now: Instant) {
    for result in events.health where host.history.hasServed {
      let attempt = Attempt(
        healthCheckOf: host.index, during: (now - result.duration)..<now, failure: result.failure)
      report.healthChecks.append(attempt)
      host.ledger.add(healthCheck: attempt)
    }
    let uptime = now - host.history.serverStartedAt
    if let (reason, detail, clues) = events.exit {
      report.exits.append(
        ProcessExit(process: host.index, at: now, uptime: uptime, reason: reason, detail: detail, clues: clues))
    }
    if let detail = events.finish {
      report.finished.append(
        ProcessExit(process: host.index, at: now, uptime: uptime, reason: .workDone, detail: detail))
    }
  }

  private mutating func record(_ failure: ProcessFailure, of process: Int, at now: Instant) {
    guard let host else { return }
    let detail = "\(host.cluster.names[process]) \(host.context.secrets.sanitized(failure.detail))"
    switch failure.cause {
    case .program(let invariant):
      let clues = failure.clues.map { $0.mappingText(host.context.secrets.sanitized) }
      report.violate(StaticText(stringLiteral: invariant), on: process, at: now, detail, clues: clues)
    case .client: report.giveUp("the client is broken: \(detail)", as: Finding.client)
    case .limit(let limit): report.hit(limit: limit, at: now, detail)
    }
  }

  /// Reports a member whose server has exited although it was not removed.
  private mutating func checkExits(at now: Instant, isAtEnd: Bool) {
    guard let membership = host?.lifecycle.membership else { return }
    membership.advance(to: now)
    if let exit = membership.takeUnexplainedExit(isAtEnd: isAtEnd) { record(exit.failure, of: exit.node, at: now) }
  }

  private mutating func observeServer(_ input: Input<Watched>, on host: ClusterHost, at now: Instant) {
    let hasStarted = if case .started = input { true } else { host.events.hasStarted }
    if hasStarted {
      host.history.recordServerStart(at: now, clusterReadyAt: readyAt)
      // A periodic job would turn every write into a read.
      let isJob = report.exits.last { $0.process == host.index }?.reason == .workDone
      if !isJob { host.ledger.witness?.observeServerStart(at: now) }
      report.serverStarts[host.index] = now
    }
    let leads = host.status.has(0)
    if host.configuration.recordsObservations, leads != leaders.contains(host.index) {
      leaders.formSymmetricDifference([host.index])
      host.context.observer.observations.append(.leads(leads))
    }
    guard leads, case let status = host.status else { return }
    guard claims.updateValue(status.epoch, forKey: host.index) != status.epoch else { return }
    if readyAt != nil, leader != nil, leader != host.index { report.failovers += 1 }
    leader = host.index
  }

  private func observeClient(
    _ input: Input<Watched>, _ effects: borrowing Effects<Watched>, on host: ClusterHost, at now: Instant
  ) {
    if case .request(let request, let operation) = input {
      host.ledger.begin(operation, request, by: host.index, at: now)
    }
    effects.items.forEachBorrowed { effect in
      switch effect {
      case .begin(let request, let operation): host.ledger.begin(operation.value, request, by: host.index, at: now)
      case .reply(let request, let outcome): host.ledger.end(request, with: outcome, at: now)
      case .send(.packet(let message), _, _, _):
        if [.syn, .datagram].contains(message.packet.kind) { host.ledger.lastDials[host.index] = now }
      default: break
      }
    }
  }

  private mutating func logCalls(
    _ input: Input<Watched>, _ effects: borrowing Effects<Watched>, on host: ClusterHost, at now: Instant
  ) {
    if case .message(.packet(let message), _) = input {
      callLog?.observe(received: message.packet, by: host.context, at: now)
    }
    effects.items.forEachBorrowed { effect in
      guard case .send(.packet(let message), _, _, _) = effect else { return }
      callLog?.observe(sent: message.packet, by: host.context, at: now)
    }
    if case .timerFired = input { callLog?.observeTimeouts(on: host.context, at: now) }
  }

  private mutating func capture(_ effects: borrowing Effects<Watched>, at now: Instant) {
    if report.capture.isEmpty { report.capture = PacketCapture.header }
    effects.items.forEachBorrowed { effect in
      guard case .send(.packet(let message), _, _, _) = effect else { return }
      report.capture += PacketCapture.records(of: message.packet, at: now)
    }
  }

  package mutating func observeCrash(process: Int, at now: Instant) {
    settingUp[process] = nil
    callLog?.observeCrash(of: process, at: now)
    groupRecorder?.observeCrash(of: NodeID(UInt32(process)), at: now)
    host?.ledger.loseOperations(of: process, at: now)
    maelstrom?.observeCrash(of: process)
  }

  package mutating func observeDataLoss(process: Int) {}

  package mutating func finish(at end: Instant) {
    checkExits(at: end, isAtEnd: violations.isEmpty)
    if let host { recordResults(sharedBy: host, at: end) }
    report.inconclusiveReasons += (maelstrom?.inconclusiveReasons(at: end) ?? []) + collector.inconclusiveReasons
    guard let lifecycle = host?.lifecycle else { return }
    report.inconclusiveReasons += lifecycle.inconclusiveReasons + lifecycle.volumes.inconclusiveReasons
    if let (host, sentence) = hostsWithOffDiskData.first(where: \.host.history.hasLostPower) {
      report.inconclusiveReasons.append(
        "\(host.name) has data that is not on its disk: a\(sentence.dropFirst().dropLast())")
    }
    if let notReadyReason = lifecycle.notReadyReason { report.giveUp(notReadyReason) }
    guard violations.isEmpty, let (_, name) = settingUp.min(by: { $0.key < $1.key }) else { return }
    report.giveUp(
      "\(name) never started its server, because its setup command was still running when the run ended")
  }

  private mutating func recordResults(sharedBy host: ClusterHost, at end: Instant) {
    let lifecycle = host.lifecycle
    if lifecycle.isReady,
      let reason = lifecycle.membership?.inconclusiveReason ?? lifecycle.healing?.inconclusiveReason
    {
      report.inconclusiveReasons.append(host.context.secrets.sanitized(reason))
    }
    if let settings = serviceSettings, let log = callLog, let readyAt {
      report.calls = log.calls
      report.dependencies =
        DependencyFinder(settings: settings, log: log, hosts: lifecycle.allHosts, period: readyAt..<end)
        .dependencies
    }
    report.valueNames = host.configuration.monitor.missing.reported
    report.invariants = host.configuration.monitor.results
    report.inconclusiveReasons += host.configuration.monitor.missing.inconclusiveReasons
    if let suite = lifecycle.suite {
      report.tests = suite.results
      report.writtenFiles = suite.writtenFiles
      report.inconclusiveReasons += suite.inconclusiveReasons.map(host.context.secrets.sanitized)
    }
    if host.ledger.isComplete { report.settling = host.ledger.report }
    report.unreachedTriggers = host.configuration.triggers.inconclusiveReasons { host.cluster.names[$0.index] }
  }

  package func checkPolicy(_ programs: [Watched], at end: Instant) -> Violation? {
    host?.lifecycle.healing?.settings.healer.policyProcesses?.violation(at: end)
  }

  package static func run(_ simulation: inout Simulation<Watched, Self>, until end: Instant, budget: UInt64)
    -> StopReason
  {
    guard let system = simulation.plan.system as? MachineSystem else {
      preconditionFailure("real programs require a MachineSystem")
    }
    let phases = system.phases
    let control = system.hosts[0].lifecycle.control
    let requestedFaults = system.hosts[0].lifecycle.suite?.faults
    let sharedNetworks = system.hosts.map(\.context.interface).filter { $0.shared?.owner === $0 }.compactMap(
      \.shared)
    for _ in 0..<budget {
      let stop = simulation.run(until: end, budget: 1)
      phases.observeFaults(simulation.faultCount, at: simulation.now)
      phases.paceClients(&simulation)
      if simulation.isDisturbed { system.hosts[0].configuration.monitor.observeFault() }
      control.advance(&simulation, system.hosts)
      requestedFaults?.advance(&simulation) { system.hosts[$0].obstacle }
      for network in sharedNetworks { network.advance(&simulation) }
      let isAtEnd = stop == .reached && simulation.now == simulation.end
      if isAtEnd || stop == .budget && phases.hasNewCompletions { phases.advance(&simulation) }
      guard stop == .budget else { return stop }
    }
    return .budget
  }

  // MARK: Measures

  package var spreads: [Spread] { maelstrom?.replicas.spreads ?? [] }

  /// Whether a change must reach every node, which is the case once it is acknowledged or visible on any node.
  package static func mustPropagate(_ spread: Spread, to nodes: [Int], core: [Int]?) -> Bool {
    spread.isAcknowledged || nodes.contains { spread.knownAt[$0] != nil }
  }

  package static var spreadTerms: SpreadTerms {
    SpreadTerms(item: "change", everything: "every change") { spread, _ in
      spread.number == ReplicatedValue.counterSpreadID ? "the final value" : "\(spread.number)"
    }
  }

  package func figures(live: [Int], _ history: [HistoryEvent], until end: Instant) -> [Figures] {
    maelstrom?.figures(live: live, history, until: end) ?? [
      Figures(.automaticRestarts, [Double(report.exits.count)])
    ]
  }
}
