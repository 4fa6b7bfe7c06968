import FaultlineConsistency
import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTimeline
import FaultlineWorkloads

/// Evaluates a scenario's expectations for a finished run.
struct ExpectationEvaluator {
  let clients: ClientMeasures
  /// The self-healing report; nil if the program does not repair faults.
  let healing: HealingReport?
  /// The evaluation of the group; nil if the scenario does not ask for one.
  let group: GroupStudy?
  let comparison: ServiceComparison?
  /// Whether a search generated the faults.
  let hasRandomFaults: Bool
  let violations: [Violation]
  /// Whether a process was stopped because it exceeded one of Faultline's own limits.
  let hitLimit: Bool
  let figures: [Figures]
  /// The items, such as rumors or changes, whose propagation was tracked.
  let spreads: [Spread]
  /// The subset of `spreads` that every node in `liveNodes` must have received.
  let requiredSpreads: [Spread]
  let spreadTerms: SpreadTerms
  /// The nodes that are up at the end of the run. If `core` is set, only nodes in `core` are included.
  let liveNodes: [Int]
  /// The nodes that were healed while the others remained faulty; nil if all nodes heal.
  let core: [Int]?
  /// Why the cluster had no quorum while `recovers` waited for it; nil if it had one, or has recovered in time.
  let quorumLoss: String?
  let marks: [MarkCount]
  let evaluation: HistoryEvaluation
  private var history: History { evaluation.history }
  /// The result of the linearizability check; nil if the scenario does not expect linearizability.
  let linearizability: Linearizability.Verdict?
  /// The report on real processes; nil for simulated programs.
  let processes: ProcessReport?
  let faults: FaultsToCover

  func findings() -> [Finding] { clients.scenario.expectations.map(finding) }

  /// The findings for a run that stopped early. Only safety can be evaluated; all other expectations are listed as
  /// inconclusive.
  func findings(stoppedAt end: Instant) -> [Finding] {
    clients.scenario.expectations.map { expectation in
      if case .safety = expectation, !hitLimit || !violations.isEmpty { return finding(expectation) }
      if case .invariant = expectation, !violations.isEmpty, finding(expectation).outcome == .violated {
        return finding(expectation)
      }
      return Finding(inconclusive: expectation.name, "not checked: the run ended at \(text(end - .zero))")
    }
  }

  private func finding(_ expectation: Scenario.Expectation) -> Finding {
    var finding = Finding(expectation.name, result(of: expectation), covering: faults)
    switch expectation {
    case .measure(let bound):
      finding.name += bound.operations.nameSuffix
      if finding.outcome == .violated { finding.symptom = Symptom(finding.name) }
    // Otherwise the shrinker could remove all early requests, and make any recovery look late.
    case .recovers(let bound, _):
      let heal = clients.lastHeal ?? .zero
      let isTried = clients.operations.contains { heal <= $0.invoked && $0.invoked <= heal + bound }
      if !isTried { finding.symptom?.variant = "idle" }
    default: break
    }
    return finding
  }

  private func result(of expectation: Scenario.Expectation) -> CheckResult {
    let unknownMembers = CheckResult.inconclusive("not checked: the members were not recorded")
    return switch expectation {
    case .safety: safety
    case .linearizable: linearizable
    case .readYourWrites: session(.readYourWrites)
    case .monotonicReads: session(.monotonicReads)
    case .monotonicWrites: session(.monotonicWrites)
    case .committedReads: session(.committedReads)
    case .isolation(let criterion): evaluation.result(of: criterion, reads)
    case .equalReplicas: equalReplicas
    case .recovers(let bound, let kinds):
      RecoveryCheck(clients: clients, bound: bound, kinds: kinds, core: core).result(quorumLoss: quorumLoss)
    case .converges(let bound): converges(within: bound)
    case .recoversDuring(let kinds, let bound): recovers(during: kinds, within: bound)
    case .available(let grace, _): group?.availability.result(grace: grace) ?? unknownMembers
    case .redundancy(let bound):
      group?.redundancy?.result(within: bound, hasRandomFaults: hasRandomFaults) ?? unknownMembers
    case .measure(let bound): measure(bound)
    case .eventually(let check): eventually(check)
    case .noLeaks: noLeaks
    case .noHarm: noHarm
    case .invariant(let invariant):
      processes?.invariants[invariant] ?? .inconclusive("not checked: no server started")
    case .sometimes(let awaited): sometimes(awaited)
    }
  }

  /// The evidence of a check that sees every step or exit of the nodes.
  private var watchedNodes: Evidence {
    Evidence(.nodes, clients.scenario.cluster.nodes.indices.map { .init(of: $0, at: clients.end) })
  }

  /// The successful reads. Those of real programs must show the data after a loss, because no checker sees their disks.
  private var reads: Evidence {
    let reads = clients.operations.filter { $0.outcome == .ok && ($0.isRead || $0.name == "txn") }
    guard processes != nil else { return Evidence(.reads, at: reads.map(\.invoked)) }
    let loss = clients.dataLosses.endingLast.map { $0.from..<($0.until ?? $0.from) }
    return Evidence(.reads, at: reads.map(\.invoked).filter { loss?.contains($0) != true }, after: [.lastDataLoss])
  }

  /// The reads of a key-value store. After a fault that may have destroyed data, only those count that could reveal it.
  private var readsOfOldData: Evidence {
    let allReads = history.operations.filter {
      [.read, .cas].contains($0.function) && $0.consistency == .linearizable
    }
    let answered = allReads.filter { $0.outcome == .ok || $0.outcome == .mismatch }
    let losses = clients.dataLosses
    let begin = losses.map(\.from).max()?.nanoseconds ?? 0
    let writes = history.operations.filter { $0.function != .read && $0.outcome == .ok }
    // `LossWitness` can keep a key from being overwritten only once its write has been acknowledged.
    let hasOldData = writes.contains { (processes == nil ? $0.call : $0.end) < begin }
    guard let last = losses.endingLast, hasOldData else {
      return Evidence(.reads, at: answered.map { Instant(nanoseconds: $0.call) })
    }
    // The reads of the settle phase do not replace final reads that the scenario disabled.
    let lacksFinalReads =
      processes != nil && clients.scenario.workload.map { $0.isGenerated && !$0.hasFinalReads } == true
    let end = lacksFinalReads ? clients.scenario.duration.count : .max
    var restartedAt = (last.until ?? .never).nanoseconds
    // An action can continue after restarting its last server.
    if let start = processes?.serverStarts.values.max()?.nanoseconds, start >= begin {
      restartedAt = min(restartedAt, start)
    }
    let written = Set(writes.lazy.filter { $0.call < (processes == nil ? begin : restartedAt) }.map(\.key))
    let reads = allReads.filter { $0.call >= begin && $0.call < end && written.contains($0.key) }
    // Simulated nodes have disk invariants. On real nodes, overwriting a key hides an earlier data loss.
    let overwrites = history.operations.filter {
      processes != nil && $0.call >= restartedAt && $0.outcome == .ok && [.write, .delete].contains($0.function)
    }
    let overwrittenAt = Dictionary(overwrites.map { ($0.key, $0.end) }, uniquingKeysWith: min)
    let revealing = reads.filter {
      ($0.outcome == .ok || $0.outcome == .mismatch) && $0.call < overwrittenAt[$0.key] ?? .max
    }
    // A node's data loss is visible once it restarts. Earlier reads count only if the other nodes served all
    // requested keys.
    let requestedMeanwhile = reads.filter { $0.call < restartedAt }.map(\.key)
    let isReadMeanwhile = Set(revealing.map(\.key)).isSuperset(of: requestedMeanwhile)
    let counted =
      answered.filter { $0.call < begin } + revealing.filter { isReadMeanwhile || $0.call >= restartedAt }
    let times = counted.isEmpty ? [Instant.zero] : counted.map { Instant(nanoseconds: $0.call) }
    return Evidence(.reads, at: answered.isEmpty ? [] : times, after: [.lastDataLoss])
  }

  private var noLeaks: CheckResult {
    let report = processes?.settling?.leaks ?? LeakReport()
    if let leak = report.leaks.first {
      return .violated(leak.sentence, clues: [.node(leak.host), .name(leak.resource)])
    }
    guard !report.checkedHosts.isEmpty else {
      return .inconclusive("not checked: no program kept running through \(LeakReport.minFaults) faults")
    }
    let hosts = report.checkedHosts.map {
      Evidence.Observation(of: clients.recording.processes.firstIndex(of: $0), at: clients.end)
    }
    return .held("nothing kept growing on \(report.checkedHosts.listed)", Evidence(.nodes, hosts))
  }

  /// Reports how many of the expected rare events occurred in this run. The expectation as a whole spans many runs,
  /// so it is evaluated separately, by `SeedTally`.
  private func sometimes(_ awaited: [Scenario.Mark]) -> CheckResult {
    let met = awaited.count { mark in marks.contains { $0.name == mark.name && $0.count > 0 } }
    let seeds = HumanFormat.count(UInt64(SeedTally.minRunsForRareEvents))
    return .held(
      "\(met) of \(awaited.count) events happened in this run; a verdict needs at least \(seeds) seeds",
      watchedNodes)
  }

  private var safety: CheckResult {
    if let first = violations.first { return .violated("\(first.invariant) was violated") }
    return .held(
      "no invariant was violated" + (evaluation.remark.isEmpty ? "" : "; \(evaluation.remark)"), watchedNodes)
  }

  private var equalReplicas: CheckResult {
    let firstRead = processes?.settling?.lastRound ?? RequestID.firstFinal
    switch clients.scenario.workload?.operations.base.compareReplicas(
      in: clients.recording.history, from: firstRead)
    {
    case .passed(let detail)?:
      let reads = clients.operations.filter { $0.origin == .probe && $0.outcome == .ok }
      return .held(detail, Evidence(.reads, at: reads.map(\.invoked), after: [.lastDataLoss]))
    case .violated(let detail)?: return .violated(detail)
    case .inconclusive(let reason)?: return .inconclusive(reason)
    case nil: return .inconclusive("not checked: there is no workload")
    }
  }

  private var linearizable: CheckResult {
    switch linearizability {
    case .linearizable?:
      let left = history.operations.count {
        $0.function == .read && $0.outcome == .ok && $0.consistency != .linearizable
      }
      guard Linearizability.canFail(history) else {
        return .inconclusive(
          !Linearizability.isWritten(history)
            ? "not checked: nothing was written, so all reads saw an empty store"
            : left > 0
              ? "not checked: all \(HumanFormat.count(UInt64(left), "read")) used a mode that does not guarantee "
                + "current values, such as `stale`"
              : "not checked: no read succeeded, and writes alone are always linearizable")
      }
      let caveat =
        left > 0 ? "; not checked: \(HumanFormat.count(UInt64(left), "read")) in weaker modes such as `stale`" : ""
      return .held("the history is linearizable\(caveat)", readsOfOldData)
    case .violated(let explanation)?: return .violated(explanation.sentence)
    case .unexplained(let call)?: return .violated(call.unexplained)
    case .inconclusive?, nil: return .inconclusive("the linearizability check exhausted its budget")
    }
  }

  private func eventually(_ check: EventualCheck) -> CheckResult {
    switch processes?.settling?.commands[check] {
    case .passed(let time, let end):
      .held("the command succeeded after \(text(time))", Evidence(.checks, at: [end], after: [.lastFault]))
    case .failed(let reason):
      .violated("no success within \(text(check.within)): \(reason)", clues: [.name(check.shortName)])
    case .couldNotRun(let reason): .inconclusive("not checked: \(reason)")
    case nil: .inconclusive("not checked: the run ended before the settle phase")
    }
  }

  private func session(_ guarantee: SessionGuarantee) -> CheckResult {
    switch guarantee.check(history) {
    case .passed where guarantee == .monotonicWrites:
      let writes = clients.operations.filter { $0.outcome == .ok && !$0.isRead }
      return .held("satisfied for every client", Evidence(.operations, at: writes.map(\.invoked)))
    case .passed: return .held("satisfied for every client", reads)
    case .violated(let sentence): return .violated(sentence)
    case .unchecked:
      let reads = history.operations.filter { $0.function == .read && $0.outcome == .ok }
      let reason =
        reads.isEmpty
        ? "no read succeeded"
        : reads.allSatisfy { $0.consistency == .stale }
          ? "all reads were stale reads, which this guarantee does not cover"
          : guarantee == .committedReads
            && history.operations.contains { $0.function == .append || $0.function == .add }
            ? "this guarantee applies to single values, and the workload writes lists or sets"
            : reads.contains { $0.index > 0 } ? guarantee.uncheckedReason : "no response has a log index"
      return .inconclusive("not checked: \(reason)")
    }
  }

  func text(_ duration: Nanoseconds) -> String { HumanFormat.duration(duration.count) }

  private func converges(within bound: Nanoseconds) -> CheckResult {
    guard let heal = clients.lastHeal else {
      return .inconclusive("a fault was still active when the run ended")
    }
    guard heal < clients.end else { return .inconclusive("not checked: the last fault ended with the run") }
    guard !liveNodes.isEmpty else { return .inconclusive("not checked: no node was up when the run ended") }
    guard !spreads.isEmpty else {
      return spreadTerms.nothing.map { .held($0, watchedNodes) }
        ?? .inconclusive("there was no \(spreadTerms.item) to spread")
    }
    if let lost = figures.first(where: { $0.measure == spreadTerms.lost })?.value(.max), lost > 0 {
      let gone = "lost: no node has \(lost == 1 ? "it" : "them") anymore"
      return .violated(
        "\(HumanFormat.count(UInt64(lost), "acknowledged \(spreadTerms.item)")) \(lost == 1 ? "is" : "are") \(gone)"
      )
    }
    var slowest = Nanoseconds.zero
    var undecided = 0
    for spread in requiredSpreads {
      for node in liveNodes {
        let reached = spread.knownAt[node]
        // A node can also restart without a fault, such as after a failed write, and must then relearn the item.
        let start = clients.recording.lastStarts[node]
        let from = max(heal, spread.begunAt, reached ?? .never < start ? .zero : start)
        let time = (reached ?? clients.end) - from
        if time > bound {
          if spread.isAcknowledged, spread.knownAt.allSatisfy({ $0 == nil }) {
            let what = spreadTerms.name(spread, clients.recording.processes)
            return .violated(
              "no node has \(what), which was acknowledged \(text(clients.end - spread.begunAt)) before the end")
          }
          let what = reached == nil ? "needed more than" : "needed"
          let name = clients.recording.processes[node]
          return .violated(
            "\(name) \(what) \(text(time)) to learn \(spreadTerms.name(spread, clients.recording.processes)), "
              + "expected within \(text(bound))", clues: [.node(name)])
        }
        if reached == nil { undecided += 1 } else { slowest = max(slowest, time) }
      }
    }
    guard undecided == 0 else {
      return .inconclusive("the run ended while some \(spreadTerms.item)s were still spreading")
    }
    let known = liveNodes.map { node in
      Evidence.Observation(of: node, at: requiredSpreads.compactMap { $0.knownAt[node] }.max() ?? clients.end)
    }
    return .held("every live node knew \(spreadTerms.everything) within \(text(slowest))", Evidence(.nodes, known))
  }

  private func measure(_ bound: Scenario.MeasureBound) -> CheckResult {
    let limit = bound.bound.number
    let figures = bound.operations == .all ? figures : clients.clientFigures(of: bound.operations)
    let observed = figures.first { $0.measure == bound.measure }
    let isWithinLimit = observed?.range(bound.statistic).map { $0.upperBound <= limit } ?? true
    if bound.measure == .unavailability, bound.direction == .atMost, isWithinLimit,
      let pause = unobserved(beyond: bound)
    {
      return .inconclusive(
        "not checked: clients paused for \(text(pause)) during a fault, expected at most \(bound.text(limit))")
    }
    guard let observed, let range = observed.range(bound.statistic) else {
      // The service was used and had no outage of `minOutage` or longer, so any limit of at least that length
      // is satisfied.
      let shortest = Timeline.minOutage
      if bound.measure == .unavailability, bound.direction == .atMost, limit >= Double(shortest.count),
        figures.contains(where: { $0.measure == .availability && $0.count > 0 })
      {
        let seen =
          observed?.resolution.map { "no outage was seen, and clients paused for up to \(bound.text($0))" }
          ?? "always below \(text(shortest))"
        let operations = clients.timeline(of: bound.operations).attempts.map(\.invoked)
        return .held("\(seen), expected at most \(bound.text(limit))", Evidence(.operations, at: operations))
      }
      return .inconclusive("nothing was observed")
    }
    let least = range.lowerBound
    let greatest = range.upperBound
    let isUpperBound = bound.direction == .atMost
    var outcome: Finding.Outcome =
      if isUpperBound ? greatest <= limit : least >= limit {
        .passed
      } else if isUpperBound ? least > limit : greatest < limit {
        .violated
      } else { .inconclusive }
    let statistic = bound.measure.unit == .duration ? "\(bound.statistic.rawValue) " : ""
    let shown = observed.unfinished.isEmpty ? greatest : least
    let value = HumanFormat.figure(shown, unit: bound.measure.unit.rawValue, besides: limit)
    var qualifier = ""
    if !observed.unfinished.isEmpty, least < greatest {
      let left = HumanFormat.count(UInt64(observed.unfinished.count))
      qualifier =
        " or more (\(left) of \(observed.count + observed.unfinished.count) were unfinished at the end of the run)"
    } else if least < greatest {
      qualifier = " (at least \(bound.text(least)) at this rate of operations)"
    }
    if bound.measure == .unavailability, isUpperBound, outcome == .passed, hasOpenOutage(of: bound.operations) {
      outcome = .inconclusive
      qualifier = " or more (the last outage had not ended when the clients stopped)"
    }
    let detail =
      "\(statistic)\(value)\(qualifier), expected \(isUpperBound ? "at most" : "at least") \(bound.text(limit))"
    let values = repeatElement(clients.end, count: observed.count + observed.unfinished.count)
    return switch outcome {
    case .passed: .held(detail, Evidence(.values, at: values))
    case .violated: .violated(detail)
    case .inconclusive: .inconclusive(detail)
    }
  }

  /// Returns the length of the longest period in which real clients were idle, if it exceeds `bound`, and otherwise
  /// nil. An outage that violates the bound could go unnoticed during such a period.
  private func unobserved(beyond bound: Scenario.MeasureBound) -> Nanoseconds? {
    guard clients.isReal else { return nil }
    let pause = clients.longestUnobserved(of: bound.operations)
    return Double(pause.count) > bound.bound.number ? pause : nil
  }

  private func hasOpenOutage(of kinds: Scenario.Operations) -> Bool {
    clients.timeline(of: kinds).outages.contains(where: \.isOpen)
  }
}

extension Scenario.Expectation {
  /// The key in a scenario's `expect` that says what is checked.
  package var name: String {
    switch self {
    case .safety: "safety"
    case .linearizable: "linearizable"
    case .readYourWrites: "read_your_writes"
    case .monotonicReads: "monotonic_reads"
    case .monotonicWrites: "monotonic_writes"
    case .committedReads: "committed_reads"
    case .isolation(let isolationCriterion): isolationCriterion.name
    case .equalReplicas: "equal_replicas"
    case .recovers, .recoversDuring: "recovers"
    case .converges: "converges"
    case .available: "available"
    case .redundancy: "redundancy"
    case .measure(let bound): bound.measure.name
    case .eventually: "eventually"
    case .noLeaks: "no_leaks"
    case .noHarm: "no_harm"
    case .invariant(let invariant): invariant.kind.rawValue
    case .sometimes: "sometimes"
    }
  }
}

extension Scenario.Bound {
  /// The limit in the measure's unit: a count, nanoseconds, or percent.
  fileprivate var number: Double {
    switch self {
    case .count(let count): Double(count)
    case .duration(let duration): Double(duration.count)
    case .share(let share): 100 * share.double
    }
  }
}

extension Scenario.MeasureBound {
  fileprivate func text(_ value: Double) -> String {
    switch measure.unit {
    case .count: HumanFormat.count(UInt64(value))
    case .duration: HumanFormat.duration(Int64(value))
    case .share: HumanFormat.percent(value)
    }
  }
}

extension EventualCheck {
  /// The program that the command starts, and a hash that tells the command from others.
  fileprivate var shortName: String {
    let text =
      switch command {
      case .shell(let line): line
      case .words(let words): words.joined(separator: " ")
      }
    let program = text.split(separator: " ").first?.split(separator: "/").last ?? ""
    return "\(program) \(Symptom.hash(of: text))"
  }
}

// MARK: - Healing

extension ExpectationEvaluator {
  private var noHarm: CheckResult {
    guard let healing else { return comparison?.harm ?? .inconclusive("not checked: there is no control loop") }
    let served = clients.operations.filter(\.isServed).map(\.invoked)
    return healing.harm.map { .violated($0) }
      ?? .held("the clients fared no worse than without the loop", Evidence(.operations, at: served))
  }

  func recovers(during kinds: [String], within bound: Nanoseconds) -> CheckResult {
    if let harm = healing?.harm { return .violated(harm) }
    let injections = healing?.injections.filter { kinds.contains($0.kind) } ?? []
    if let miss = injections.lazy.compactMap({ self.miss(of: $0, bound) }).first { return .violated(miss) }
    let restored = injections.filter { $0.restored != nil }
    // Each kind needs at least one evaluated fault, because recovery from one kind proves nothing about another.
    for kind in kinds where !restored.contains(where: { $0.kind == kind }) {
      if let short = injections.first(where: { $0.kind == kind && $0.until - $0.from < bound }) {
        return .inconclusive(
          "the \(kind) ended after \(text(short.until - short.from)), before the healing deadline")
      }
      return .inconclusive("there were too few requests for the nodes that '\(kind)' affected")
    }
    let slowest = restored.compactMap(\.restored).max() ?? .zero
    guard slowest <= bound else {
      return .inconclusive(
        "no request failed after \(text(bound)), but the next request came only after \(text(slowest))")
    }
    let baseline = restored.map(\.baselineFailureRate).max() ?? 0
    let caveat =
      baseline > 0 ? ", except the \(HumanFormat.percent(100 * baseline)) that also fail without faults" : ""
    let evidence = Evidence(.operations, at: restored.map { $0.from + ($0.restored ?? .zero) })
    return .held("service was restored after at most \(text(slowest)), within \(text(bound))\(caveat)", evidence)
  }

  /// Describes how a fault missed its healing deadline. Returns nil if the fault was healed in time, or if the run
  /// does not prove otherwise.
  private func miss(of injection: HealingReport.Injection, _ bound: Nanoseconds) -> String? {
    let hostNames = injection.hosts.prefix(4).map { clients.recording.processes[$0.index] }.listed
    let what = "the \(injection.kind) of \(hostNames)\(injection.hosts.count > 4 ? " and others" : "")"
    switch injection.service {
    case .lost where injection.until - injection.from < bound: return nil
    case .lost(let degraded):
      let share = HumanFormat.percent(100 * degraded)
      return "\(what) was not healed in the \(text(injection.until - injection.from)) that it lasted"
        + (degraded > 0
          ? ": \(share) of the affected requests got degraded responses (data missing or not recorded)" : "")
    case .restored(let time) where time.lowerBound > bound:
      return "\(what) was healed after \(text(time.upperBound)), expected within \(text(bound))"
    case .unknown(let lastFailure) where lastFailure > bound:
      return
        "\(what) still caused requests to fail after \(text(lastFailure)); expected it to be healed within \(text(bound))"
    case .restored, .unknown: return nil
    }
  }
}
