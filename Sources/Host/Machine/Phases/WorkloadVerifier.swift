import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorkloads

/// Uses the clients to verify that the system serves requests again. Each method is polled until it returns true.
protocol ServiceVerifier: AnyObject {
  func settle(_ simulation: inout MachineSimulation, _ context: SettleContext) -> Bool
  func verify(_ simulation: inout MachineSimulation, _ context: SettleContext) -> Bool
  /// Makes subsequent calls to `verify` check that each server and each kind of operation still works.
  func repeatProbes(at now: Instant)
}

/// The verifier for generated workloads. It probes each server, reads all data through each server, and then probes
/// the operation kinds and keys that have not succeeded since the faults healed. Write probes could hide data loss,
/// so they run after the final reads and are then read back.
final class WorkloadVerifier: ServiceVerifier {
  private enum Stage { case new, probingServers, waitingToRead(until: Instant), reading, probingWrites, done }

  /// The maximum number of generated operations to examine when searching for an operation with a given function
  /// and key.
  private static let searchLength: UInt64 = 20_000
  /// The minimum number of operations assumed when generating a workload's final reads. A minimum is needed because
  /// some workloads produce their full set of final reads only after a few operations.
  private static let minOperations: UInt64 = 8
  /// The maximum number of recovery probes to spend on keys that have had no failures since the faults healed.
  private static let maxUntriedKeys = 16

  private let scenario: Scenario
  private let plan: Scenario.WorkloadPlan
  private let generator: Generator
  private let choices: Choices
  private let hosts: [MachineHost]
  private var routes: [Route]
  private var queue: ProbeQueue
  private var stage = Stage.new
  private var reads: [Operation] = []
  private var hasProbedWrites = false
  private var nextRead = RequestID.firstFinal
  /// The retry schedule for replica convergence, or nil until the first round of final reads completes.
  private var convergence: RetrySchedule?

  init(
    _ scenario: Scenario, _ plan: Scenario.WorkloadPlan, _ generator: Generator, seed: UInt64, hosts: [MachineHost],
    routes: [Route]
  ) {
    self.scenario = scenario
    self.plan = plan
    self.generator = generator
    self.hosts = hosts
    self.routes = routes
    choices = Choices(seed: seed)
    queue = ProbeQueue(hosts, timeout: plan.timeout)
  }

  private var workload: any Workload { generator.workload }
  private var ledger: ServiceLedger { hosts[0].ledger }

  // MARK: Settling

  func settle(_ simulation: inout MachineSimulation, _ context: SettleContext) -> Bool {
    if case .new = stage {
      routes.removeAll { $0.server.map { !context.nodes.contains($0) } ?? false }
      planReads()
      probeServers()
      stage = .probingServers
    }
    return queue.advance(&simulation, context.schedule)
  }

  private func probeServers() {
    // A test is expensive and fails until the nodes recover, so it runs in the verify phase, and only if none has
    // passed.
    if !(workload is TestRuns) { queue.append(routes.map(serverProbe)) }
  }

  func repeatProbes(at now: Instant) {
    probeServers()
    // An earlier probe may still hold the lock.
    guard !(workload is TestRuns), !workload.probedFunctions.contains(.acquire) else { return }
    let kinds = ledger.unproven(since: now).filter { if case .key = $0 { false } else { ledger[$0].hasWorked } }
    queue.append(kinds.compactMap { probe(for: $0, since: now) })
    stage = .probingWrites
  }

  private func planReads() {
    reads = plan.hasFinalReads ? workload.finalReads(after: max(Self.minOperations, ledger.nextNumber)) : []
    for index in reads.indices { generator.adapt?(&reads[index], 0, choices) }
  }

  private func serverProbe(on route: Route) -> ProbeQueue.Entry {
    let subject = route.server.map { ServiceLedger.Subject.server(hosts[$0].name) } ?? .cluster
    return ProbeQueue.Entry(subject: subject, routes: [route]) { [unowned self] attempt in
      guard workload.hasPlainReads, !reads.isEmpty else {
        return generate { $0.function == workload.probedFunctions[0] }
      }
      // Use a different key for each attempt, so that an unavailable key does not look like an unavailable server.
      return (ledger.nextNumber, reads[attempt % reads.count])
    }
  }

  /// Returns the next unused workload operation that satisfies `matches`. Operations are never reused, so that
  /// written values stay unique.
  private func generate(where matches: (Operation) -> Bool) -> (number: UInt64, operation: Operation)? {
    for number in ledger.nextNumber..<(ledger.nextNumber + Self.searchLength) {
      let operation = generator.request(number: number, choices: choices)
      if matches(operation) { return (number, operation) }
    }
    return nil
  }

  // MARK: Verifying

  func verify(_ simulation: inout MachineSimulation, _ context: SettleContext) -> Bool {
    let now = simulation.now
    while queue.advance(&simulation, context.schedule) {
      switch stage {
      case .new: preconditionFailure("the system must settle before it is verified")
      case .probingServers: stage = .waitingToRead(until: now + replicationPause)
      case .waitingToRead(let time):
        guard now >= time else { return false }
        ledger.report.lastRound = nextRead
        queue.append(finalReads)
        stage = .reading
      case .reading:
        let schedule = convergence ?? context.schedule.restarted(at: now)
        convergence = schedule
        if !schedule.isOver(at: now), ledger.report.failures.isEmpty, !hasConverged(simulation) {
          stage = .waitingToRead(until: schedule.nextAttempt(after: now))
        } else {
          let hasOutlastedFaults =
            scenario.areFaultsStartedByTests && ledger.lastSuccessAt ?? .zero > context.healedAt
          let probes = hasProbedWrites || hasOutlastedFaults ? [] : remainingProbes(since: context.healedAt)
          queue.append(probes)
          stage = probes.isEmpty ? .done : .probingWrites
        }
      case .probingWrites:
        hasProbedWrites = true
        planReads()
        // A write can also repair replicas that never converged, which a second round would then miss.
        let hasFailed = !ledger.report.failures.isEmpty || convergence?.isOver(at: now) == true
        stage = hasFailed ? .done : .waitingToRead(until: now + replicationPause)
      case .done: return true
      }
    }
    return false
  }

  /// How long to wait for replication before the final reads start. The wait is needed because some checkers
  /// tolerate stale reads during the workload, but require even the first final read to return all data.
  private var replicationPause: Nanoseconds {
    guard !reads.isEmpty else { return .zero }
    // A read that starts at the instant at which a write completes is concurrent with it, and may miss it.
    let minPause = Nanoseconds.milliseconds(1)
    let isReplicated = scenario.cluster.nodes.count > 1
    return isReplicated && !(workload is Register) ? max(.seconds(1), scenario.duration / 10) : minPause
  }

  private var comparesReplicas: Bool { scenario.expectations.contains(.equalReplicas) }

  private var finalReads: [ProbeQueue.Entry] {
    // Read the first server again at the end, to detect a delayed write between the reads.
    (routes + routes.prefix(comparesReplicas ? 1 : 0)).flatMap { route in
      reads.map { read in
        let subject = read.key.map { ServiceLedger.Subject.key($0, .init(read)) } ?? .kind(.init(read))
        return ProbeQueue.Entry(subject: subject, routes: [route], isFinalRead: true) { [unowned self] _ in
          nextRead += 1
          return (nextRead - 1, read)
        }
      }
    }
  }

  private func hasConverged(_ simulation: MachineSimulation) -> Bool {
    guard !reads.isEmpty, comparesReplicas || !(workload is Register) else { return true }
    let events = simulation.history()
    if comparesReplicas, routes.count > 1 {
      guard case .passed = workload.compareReplicas(in: events, from: ledger.report.lastRound) else { return false }
    }
    let history = try? History(events, processes: hosts.map(\.name), workload.vocabulary)
    return history.flatMap { workload.missingData(in: $0) } == nil
  }

  private func remainingProbes(since heal: Instant) -> [ProbeQueue.Entry] {
    var untriedKeys = 0
    return ledger.unproven(since: heal).compactMap { subject in
      if case .key = subject, ledger[subject].failure.map({ $0.invokedAt < heal }) ?? true {
        untriedKeys += 1
        guard untriedKeys <= Self.maxUntriedKeys else { return nil }
      }
      return probe(for: subject, since: heal)
    }
  }

  private func probe(for subject: ServiceLedger.Subject, since heal: Instant) -> ProbeQueue.Entry? {
    let matches: (Operation) -> Bool
    switch subject {
    case .cluster, .server: return nil
    case .kind(let kind), .kindOnServer(let kind, _): matches = { ServiceLedger.Kind($0) == kind }
    case .key(let key, let kind): matches = { $0.key == key && ServiceLedger.Kind($0) == kind }
    }
    // A replica may reject writes, so try the server that last accepted them first.
    let last = ledger[subject].success?.server
    var live = routes.filter { !queue.isDead($0) }
    if let server = subject.server { live.removeAll { $0.server.map { hosts[$0].name } != server } }
    if let best = live.firstIndex(where: { $0.server.map { hosts[$0].name } == last }) { live.swapAt(0, best) }
    return ProbeQueue.Entry(subject: subject, routes: live) { [unowned self] _ in
      ledger[subject].isServing(since: heal) ? nil : generate(where: matches)
    }
  }
}
