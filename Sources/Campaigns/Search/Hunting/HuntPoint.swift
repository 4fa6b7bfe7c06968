import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineWorkloads

/// One parameter combination of a scenario's sweep, prepared for a hunt.
package struct HuntPoint: Sendable {
  /// The point's settings in `--set` syntax; empty if the scenario has no sweep.
  package let settings: String
  /// The scenario with its faults removed. Expectations that randomly generated faults could legitimately violate
  /// are also removed.
  package let baseline: Scenario
  /// The enabled fault kinds that the program supports.
  package private(set) var kinds: [HuntPlan.Kind] = []
  /// Says which expectations are missing in `baseline`; nil if none are.
  package let uncheckedNotice: String?
  package let plan: HuntPlan
  /// The interval in which random faults are scheduled. Targeted and triggered faults can start outside it.
  package let window: Range<Nanoseconds>
  /// A hash of all settings that determine which faults are allowed.
  let rules: UInt64
  let context: FaultContext
  let group: HuntGroup?
  /// The baseline scenario with random thread scheduling; nil if the program does not support it.
  private let shuffled: Scenario?

  /// Whether a hunt would test nothing: the program is idle without clients, the scenario has no workload, and the
  /// only expectation is `safety`.
  package var lacksWorkload: Bool {
    baseline.workload == nil && baseline.cluster.program.about.client?.defaultWorkload != nil
      && baseline.expectations == [.safety]
  }

  /// Whether some runs have fewer keys, fewer writes or a shorter timeout than the scenario.
  package var changesWorkload: Bool { !workloadChanges.isEmpty }

  /// Whether the hunt must cause at least one leader change for its result to be conclusive.
  package var expectsFailover: Bool {
    isReal && baseline.cluster.nodes.count > 1 && baseline.cluster.program.settings.findsLeader
      && !baseline.settle.skipped.contains(.failover)
  }

  /// A warning that the runs are too short for the scenario's control loop; nil if they are long enough.
  package var durationWarning: String? {
    guard let repair = group?.repairTime, repair > span else { return nil }
    return "faults last at most \(HumanFormat.duration(span.count)), but the control loop needs about "
      + "\(HumanFormat.duration(repair.count)) to replace a member; use a longer `duration` or lower `thresholds`"
  }

  var span: Nanoseconds { window.upperBound - window.lowerBound }
  var isReal: Bool { baseline.cluster.program.kind.usesRealProcesses }
  var hasDatagrams: Bool { baseline.network.base.transport == .datagram }
  /// Whether clients hold state, such as a lock, between operations, so that pausing them matters.
  var clientsHoldState: Bool { baseline.workload?.operations.base is Lock }
  /// The maximum clock drift that the scenario allows, in parts per million. The value is 0 if any host overrides
  /// the clock settings.
  var drift: Int64 { baseline.clocks.exceptions.isEmpty ? baseline.clocks.base.fastest : 0 }
  var victims: [String] { baseline.cluster.nodes.filter { !plan.exemptNodes.contains($0) } }
  /// The longest outage that the scenario's expectations allow. Nil if there is no such limit, or if the hunt does
  /// not restrict faults to a minority of the nodes. If a limit applies, no fault targets the clients.
  var maxOutage: Nanoseconds? { baseline.expectations.lazy.compactMap(\.maxOutage).first }
  /// Whether an expectation depends on clients that keep running with their configured timeout.
  var limitsOutages: Bool { maxOutage != nil || group?.timeLimit != nil }
  var workloadChanges: [WorkloadChange] { WorkloadChange.allCases.filter { $0.isPossible(at: self) } }
  var patterns: [FaultPattern] { FaultPattern.allCases.filter { $0.isPossible(at: self) } }

  package init(_ scenario: Scenario, settings: String) {
    self.settings = settings
    plan = scenario.hunt ?? HuntPlan()
    let outages = plan.targetsMinority ? scenario.expectations.filter { $0.maxOutage != nil } : []
    let plain = scenario.changed {
      $0.faults = []
      $0.choices = []
      $0.hunt = nil
      $0.sweep = nil
      $0.expectations = $0.expectationsUnderAnyFault + outages
    }
    baseline = plain.setting("cluster.server.reuse_setup", to: "true") ?? plain
    uncheckedNotice = scenario.notice(ofExpectationsMissingIn: baseline)
    shuffled = baseline.setting("cluster.server.threads", to: "random")
    context = ScenarioReader.faultContext(of: baseline)
    group = HuntGroup(baseline, exempting: plan.exemptNodes)
    window = Self.window(of: baseline)
    var digest = Digest()
    digest.fold(bytes: Array("\(scenario.huntText) \(baseline.cluster.nodes) \(window.upperBound.count)".utf8))
    rules = digest.words.low
    var faults = HuntFaults(self, environmentSeed: nil, Draws(Choices(seed: 0), trial: 0))
    kinds = plan.kinds.filter { faults.canDraw($0) }
  }

  /// Formats a custom fault action as comma-separated `key: value` pairs, the form in which a trial stores it.
  func text(of action: PlannedFault.Branch) -> String {
    action.action.fault.written(context).map { "\($0.key): \($0.value)" }.joined(separator: ", ")
  }

  /// Whether the clients can stop at this time and still perform their final reads.
  func canStopClients(at time: Nanoseconds) -> Bool {
    baseline.workload?.hasFinalReads == true && window.contains(time) && !limitsOutages
  }

  /// Returns whether a trial can be mutated. If faults must stay within a minority of the nodes, a trial that
  /// targets `leader` cannot be mutated, because a different node might then be the leader. The same
  /// applies to a `HealingPattern`, which chooses its own nodes.
  func canMutate(_ trial: HuntTrial) -> Bool {
    guard plan.targetsMinority else { return true }
    return trial.usesHealingPattern != true && trial.faults.allSatisfy { $0.subject != "leader" }
  }

  func action(of fault: HuntTrial.Fault) -> PlannedFault.Branch? {
    plan.actions.first { text(of: $0) == fault.action }
  }

  /// Returns the interval in which faults are scheduled, normally from 5 % to 90 % of the workload's duration. The
  /// interval ends earlier if needed to leave time for recovery, and never extends past `healAt`.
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

  /// Returns the scenario with a random seed and random disk and network speeds. Slow syncs widen the window in
  /// which data is not durable, and constant latencies make requests arrive together.
  private func scenario(in environmentSeed: UInt64) -> Scenario {
    var draws = Draws(Choices(seed: environmentSeed), trial: 0)
    var scenario = draws.happens(onceIn: 3) ? shuffled ?? baseline : baseline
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
    // Duplicated and reordered datagrams matter in any election or recovery, not only during link faults.
    if plan.kinds.contains(.link), hasDatagrams, !plan.targetsMinority, !draws.happens(onceIn: 4) {
      let longest = draws.time(span / 300, span / 30)
      scenario.network.base.duplication = Ratio(UInt64(draws.logarithmic(1...8)), 100)
      scenario.network.base.reordering = Ratio(UInt64(draws.logarithmic(1...8)), 100)
      scenario.network.base.reorderDelay = .uniform(longest / 100, longest)
    }
    return scenario
  }

  /// Builds the scenario for a trial, omitting faults that the scenario reader rejects for this program.
  package func scenario(of trial: HuntTrial) -> Scenario {
    var scenario = trial.environmentSeed.map(scenario(in:)) ?? baseline
    guard let lastEnd = trial.faults.map(\.ends).max() else { return scenario }
    let ordered = trial.faults.sorted { ($0.at, $0.id) < ($1.at, $1.id) }
    let faults = ordered.compactMap { fault in
      (try? ScenarioReader.fault(text: fault.text, context)).map { (drawn: fault, planned: $0) }
    }
    let delays = DelayBounds(faults.map { ($0.drawn.begins..<$0.drawn.ends, $0.planned) })
    let aftermath = max(Self.longestStretch(of: trial.faults), delays.longest)
    scenario.expectations = baseline.expectations.map { expectation in
      switch expectation {
      case .recovers(let bound, let operations): .recovers(within: bound + aftermath, of: operations)
      case .converges(let bound): .converges(within: bound + aftermath)
      default: expectation
      }
    }
    // Shorten the run, which reveals little once the cluster has had time to recover from the last fault.
    let margin = max(span / 6, baseline.workload?.timeout ?? .zero)
    let unused = max(.zero, window.upperBound - max(lastEnd, window.lowerBound) - margin)
    let needed = scenario.expectations == baseline.expectations ? .zero : aftermath
    var shift = needed - unused
    // A time limit can be exceeded only in a run that outlasts it.
    if let limit = group?.timeLimit, let workload = baseline.workload {
      let end = Instant.zero + lastEnd + delays.longest + limit + workload.timeout * 2
      shift = max(shift, min(end - workload.stop, baseline.duration))
    }
    scenario.moveEnd(by: .milliseconds(shift.count / 1_000_000))
    if let stop = trial.clientsStop { scenario.stopClients(at: .zero + stop.wrappedValue) }
    for change in trial.workloadChanges ?? [] where workloadChanges.contains(change) { change.apply(to: &scenario) }
    scenario.faults = faults.map { fault, planned in
      var planned = planned
      // Limit the trigger wait, because a later fault would leave no time for recovery and final reads.
      let wait = max(fault.begins, window.upperBound - unused - fault.length) - fault.at
      planned.trigger?.timeout = .milliseconds(wait.count / 1_000_000 + 1)
      return planned
    }
    return scenario
  }

  /// Returns the length of the longest period in which at least one fault is always active. The program is given
  /// this much extra time to recover, because delayed messages, delayed syncs, queues and TCP backoff can persist
  /// that long after the faults end.
  private static func longestStretch(of faults: [HuntTrial.Fault]) -> Nanoseconds {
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
  var maxOutage: Nanoseconds? {
    guard case .measure(let expected) = self, expected.measure == .unavailability, expected.direction == .atMost,
      case .duration(let time) = expected.bound
    else { return nil }
    return time
  }
}

extension Scenario {
  /// Moves the end of the run by `time`. Does nothing if the scenario has neither a workload nor health checks,
  /// because changing the duration could then change when the program's requests are sent.
  fileprivate mutating func moveEnd(by time: Nanoseconds) {
    guard workload != nil || cluster.program.processes?.hasHealthChecks == true else { return }
    duration = duration + time
    healAt = healAt + time
    guard let old = workload else { return }
    workload?.stop = old.stop + time
    workload?.finalReads = old.finalReads.map { $0 + time }
  }

  /// Stops the workload early, at `time`. Also removes the `recovers` expectation, because recovery cannot be
  /// measured without client operations.
  fileprivate mutating func stopClients(at time: Instant) {
    guard let stop = workload?.stop else { return }
    workload?.stop = min(stop, time)
    removeRecoveryExpectation()
  }

  mutating func removeRecoveryExpectation() {
    expectations.removeAll { if case .recovers = $0 { true } else { false } }
    if expectations.isEmpty { expectations = [.safety] }
  }

  /// Returns the scenario with `key` set to `value`; nil if the program has no such key.
  fileprivate func setting(_ key: String, to value: String) -> Scenario? {
    try? ScenarioReader.read(text: ScenarioWriter.yaml(self), file: "", settings: [(key, value)])
  }
}
