import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineWorkloads
import FaultlineWorld

/// One point of a scenario's sweep, ready for the faults of a hunt.
package struct HuntPoint: Sendable {
  /// As in `--set`; empty if the scenario has no sweep.
  package let settings: String
  /// Without faults, and without the expectations that any fault may break.
  package let calm: Scenario
  /// Those that the program can have.
  package private(set) var kinds: [HuntPlan.Kind] = []
  package let plan: HuntPlan
  /// Faults are drawn in it. Those at a site or a place can begin outside of it.
  package let window: Range<Nanoseconds>
  /// It changes with anything that decides which faults are allowed.
  let rules: UInt64
  let context: FaultContext
  /// The same scenario with threads that take turns at random; nil if its program has none.
  private let shuffled: Scenario?

  /// Whether its program does nothing without clients, and only `safety` is left to check. Such a scenario is not valid.
  package var lacksWorkload: Bool {
    calm.workload == nil && calm.cluster.program.about.client?.standard != nil && calm.expectations == [.safety]
  }

  /// Whether some runs have fewer keys, fewer writes or a shorter timeout than the scenario.
  package var changesWorkload: Bool { !workloadChanges.isEmpty }

  /// Whether the hunt proves too little without a leader change.
  package var expectsFailover: Bool {
    isReal && calm.cluster.nodes.count > 1 && calm.cluster.program.settings.findsLeader
      && !calm.settle.skipped.contains(.failover)
  }

  var span: Nanoseconds { window.upperBound - window.lowerBound }
  var isReal: Bool { calm.cluster.program.kind.usesRealProcesses }
  var hasDatagrams: Bool { calm.network.base.transport == .datagram }
  /// Whether a client relies on something between its operations, so that its own pauses matter.
  var clientsHoldState: Bool { calm.workload?.operations.base is Lock }
  /// The error of speed that the scenario allows for every clock, in parts per million.
  var drift: Int64 { calm.clocks.exceptions.isEmpty ? calm.clocks.base.fastest : 0 }
  var victims: [String] { calm.cluster.nodes.filter { !plan.spared.contains($0) } }
  /// The longest outage that the majority, which the faults spare, may have. No fault acts on the clients if there is one.
  var longestOutage: Nanoseconds? { calm.expectations.lazy.compactMap(\.longestOutage).first }
  var workloadChanges: [WorkloadChange] { WorkloadChange.allCases.filter { $0.isPossible(at: self) } }
  var patterns: [FaultPattern] { FaultPattern.allCases.filter { $0.isPossible(at: self) } }

  package init(_ scenario: Scenario, settings: String) {
    self.settings = settings
    plan = scenario.hunt ?? HuntPlan()
    let outages = plan.sparesMajority ? scenario.expectations.filter { $0.longestOutage != nil } : []
    let plain = scenario.changed {
      $0.faults = []
      $0.choices = []
      $0.hunt = nil
      $0.sweep = nil
      $0.expectations = $0.expectationsUnderAnyFault + outages
    }
    calm = plain.setting("cluster.server.reuse_setup", to: "true") ?? plain
    shuffled = calm.setting("cluster.server.threads", to: "random")
    context = ScenarioReader.faultContext(of: calm)
    window = Self.window(of: calm)
    var digest = Digest()
    digest.fold(bytes: Array("\(scenario.huntText) \(calm.cluster.nodes) \(window.upperBound.count)".utf8))
    rules = digest.words.low
    var faults = HuntFaults(self, world: nil, Draws(Choices(seed: 0), trial: 0))
    kinds = plan.kinds.filter { faults.canDraw($0) }
  }

  /// One of the scenario's actions, as a trial has it.
  func text(of action: PlannedFault.Branch) -> String {
    action.action.fault.written(context).map { "\($0.key): \($0.value)" }.joined(separator: ", ")
  }

  /// Whether the clients can stop at this time, and still read everything at the end.
  func canStopClients(at time: Nanoseconds) -> Bool {
    calm.workload?.hasFinalReads == true && window.contains(time) && longestOutage == nil
  }

  /// Later faults could not keep to a minority that a role has decided.
  func canVary(_ trial: Trial) -> Bool {
    !plan.sparesMajority || trial.faults.allSatisfy { $0.subject != "leader" }
  }

  func action(of fault: Trial.Fault) -> PlannedFault.Branch? { plan.actions.first { text(of: $0) == fault.action } }

  /// Clients have some time before the first fault, and the cluster has the time that it is given to recover after the last one.
  private static func window(of scenario: Scenario) -> Range<Nanoseconds> {
    let work = scenario.operationWindow ?? .zero..<(.zero + scenario.duration)
    let length = work.upperBound - work.lowerBound
    let bounds = scenario.expectations.compactMap { expectation -> Nanoseconds? in
      switch expectation {
      case .recovers(let bound, _), .converges(let bound): bound
      default: nil
      }
    }
    let rest = min(length / 2, length / 10 + (bounds.max() ?? .zero))
    let start = work.lowerBound + length / 20
    let end = max(start + Nanoseconds(1), min(scenario.healAt, work.upperBound - rest))
    return (start - Instant.zero)..<(end - Instant.zero)
  }

  /// The scenario with a seed, and on machines of other speeds. Slow syncs widen the time in which data is not durable, and equal
  /// latencies let requests arrive together.
  private func scenario(in world: UInt64) -> Scenario {
    var draws = Draws(Choices(seed: world), trial: 0)
    var scenario = draws.happens(onceIn: 3) ? shuffled ?? calm : calm
    scenario.seed = UInt64(draws.below(1_000_000_000))
    if plan.kinds.contains(.disk), draws.happens(onceIn: 2) {
      let sync = draws.time(.microseconds(500), .milliseconds(10))
      scenario.disks.base.sync = .uniform(sync / 4, sync)
    }
    if plan.kinds.contains(.latency), draws.happens(onceIn: 2) {
      let latency = draws.time(.microseconds(500), .milliseconds(10))
      scenario.network.base.latency =
        draws.happens(onceIn: 2) ? .constant(latency / 4) : .uniform(latency / 20, latency)
    }
    // Copies and late datagrams matter in any election or recovery, and not only during a fault of the links.
    if plan.kinds.contains(.link), hasDatagrams, !plan.sparesMajority, !draws.happens(onceIn: 4) {
      let longest = draws.time(span / 300, span / 30)
      scenario.network.base.duplication = Ratio(UInt64(draws.logarithmic(1...8)), 100)
      scenario.network.base.reordering = Ratio(UInt64(draws.logarithmic(1...8)), 100)
      scenario.network.base.reorderDelay = .uniform(longest / 100, longest)
    }
    return scenario
  }

  /// Faults that the program cannot have are left out. The reader of scenarios decides that.
  package func scenario(of trial: Trial) -> Scenario {
    var scenario = trial.world.map(scenario(in:)) ?? calm
    guard let lastEnd = trial.faults.map(\.ends).max() else { return scenario }
    let ordered = trial.faults.sorted { ($0.at, $0.id) < ($1.at, $1.id) }
    let faults = ordered.compactMap { fault in
      (try? ScenarioReader.fault(text: fault.text, context)).map { (drawn: fault, planned: $0) }
    }
    let delays = Delays(faults.map { ($0.drawn.begins..<$0.drawn.ends, $0.planned) })
    let aftermath = max(Self.longestStretch(of: trial.faults), delays.longest)
    scenario.expectations = calm.expectations.map { expectation in
      switch expectation {
      case .recovers(let bound, let operations): .recovers(within: bound + aftermath, of: operations)
      case .converges(let bound): .converges(within: bound + aftermath)
      default: expectation
      }
    }
    // A run has little more to show when the cluster has had its time after the last fault.
    let margin = max(span / 6, calm.workload?.timeout ?? .zero)
    let unused = max(.zero, window.upperBound - max(lastEnd, window.lowerBound) - margin)
    let needed = scenario.expectations == calm.expectations ? .zero : aftermath
    scenario.moveEnd(by: .milliseconds((needed - unused).count / 1_000_000))
    if let stop = trial.clientsStop { scenario.stopClients(at: .zero + stop.wrappedValue) }
    for change in trial.workloadChanges ?? [] where workloadChanges.contains(change) { change.apply(to: &scenario) }
    scenario.faults = faults.map { fault, planned in
      var planned = planned
      // One that began later would leave no time for the recovery and the final reads.
      let wait = max(fault.begins, window.upperBound - unused - fault.length) - fault.at
      planned.place?.patience = .milliseconds(wait.count / 1_000_000 + 1)
      return planned
    }
    return scenario
  }

  /// Delayed messages and syncs, queues and the backoff of TCP outlast a fault, by up to the time for which faults have acted without
  /// a break. That time is not the program's to answer for.
  private static func longestStretch(of faults: [Trial.Fault]) -> Nanoseconds {
    var longest = Nanoseconds.zero
    var stretch = Nanoseconds.zero..<Nanoseconds.zero
    for fault in faults.sorted(by: { $0.begins < $1.begins }) {
      let start = fault.begins > stretch.upperBound ? fault.begins : stretch.lowerBound
      stretch = start..<max(stretch.upperBound, fault.ends)
      longest = max(longest, stretch.upperBound - stretch.lowerBound)
    }
    return longest
  }
}

extension Scenario.Expectation {
  fileprivate var longestOutage: Nanoseconds? {
    guard case .measure(let expected) = self, expected.measure == .unavailability, expected.direction == .atMost,
      case .duration(let time) = expected.bound
    else { return nil }
    return time
  }
}

extension Scenario {
  /// Without a workload, the times of the program's requests may depend on the duration, which therefore stays.
  fileprivate mutating func moveEnd(by time: Nanoseconds) {
    guard workload != nil || cluster.program.processes?.hasHealthChecks == true else { return }
    duration = duration + time
    healAt = healAt + time
    guard let old = workload else { return }
    workload?.stop = old.stop + time
    workload?.finalReads = old.finalReads.map { $0 + time }
  }

  /// No operation then shows how long a recovery takes.
  fileprivate mutating func stopClients(at time: Instant) {
    guard let stop = workload?.stop else { return }
    workload?.stop = min(stop, time)
    leaveOutRecovery()
  }

  mutating func leaveOutRecovery() {
    expectations.removeAll { if case .recovers = $0 { true } else { false } }
    if expectations.isEmpty { expectations = [.safety] }
  }

  /// Returns nil if its program has no such key.
  fileprivate func setting(_ key: String, to value: String) -> Scenario? {
    try? ScenarioReader.read(text: ScenarioWriter.yaml(self), file: "", settings: [(key, value)])
  }
}
