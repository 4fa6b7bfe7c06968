import FaultlineConsistency
import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorkloads

/// Evaluates a scenario's expectations for a finished run.
struct ExpectationEvaluator {
  let clients: ClientMeasures
  /// The self-healing report; nil if the program does not repair faults.
  let healing: HealingReport?
  /// The evaluation of the group; nil if the scenario does not ask for one.
  let group: GroupStudy?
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
  /// The reason why the cluster made no progress; nil unless client operations took too long to succeed again after
  /// the faults.
  let stall: Stall?
  let marks: [MarkCount]
  let evaluation: HistoryEvaluation
  private var history: History { evaluation.history }
  /// The result of the linearizability check; nil if the scenario does not expect linearizability.
  let linearizability: Linearizability.Verdict?
  /// The report on real processes; nil for simulated programs.
  let processes: ProcessReport?
  var health: [HealthRecord] { processes?.health ?? [] }

  func findings() -> [Finding] {
    let evidence = EvidenceCollector(clients: clients, history: history, processes: processes)
    return clients.scenario.expectations.map { finding($0).supported(by: evidence.collect(for: $0)) }
  }

  /// The findings for a run that stopped early. Only safety can be evaluated; all other expectations are listed as
  /// inconclusive.
  func findings(stoppedAt end: Instant) -> [Finding] {
    clients.scenario.expectations.map { expectation in
      if case .safety = expectation, !hitLimit || !violations.isEmpty { return safety }
      if case .invariant = expectation, !violations.isEmpty, finding(expectation).outcome == .violated {
        return finding(expectation)
      }
      return Finding(
        name: expectation.name, outcome: .inconclusive, detail: "not checked: the run ended at \(text(end - .zero))"
      )
    }
  }

  private func finding(_ expectation: Scenario.Expectation) -> Finding {
    switch expectation {
    case .safety: safety
    case .linearizable: linearizable
    case .readYourWrites: session(.readYourWrites)
    case .monotonicReads: session(.monotonicReads)
    case .monotonicWrites: session(.monotonicWrites)
    case .committedReads: session(.committedReads)
    case .isolation(let isolationCriterion): evaluation.finding(on: isolationCriterion)
    case .equalReplicas:
      Finding(
        expectation.name,
        clients.scenario.workload?.operations.base.compareReplicas(
          in: clients.recording.history, from: processes?.settling?.lastRound ?? RequestID.firstFinal)
          ?? .inconclusive(""))
    case .recovers(let bound, let operations): recovers(within: bound, operations)
    case .converges(let bound): converges(within: bound)
    case .heals(let kinds, let bound) where healing != nil: heals(kinds, within: bound)
    case .heals(let kinds, let bound):
      group?.redundancy?.finding(healing: kinds, within: bound) ?? unknownMembers(expectation)
    case .available(let grace, _): group?.availability.finding(grace: grace) ?? unknownMembers(expectation)
    case .redundancy(let bound):
      group?.redundancy?.finding(within: bound, hasRandomFaults: hasRandomFaults) ?? unknownMembers(expectation)
    case .measure(let bound): measure(bound)
    case .eventually(let check): eventually(check)
    case .noLeaks: noLeaks
    case .invariant(let invariant):
      processes?.invariants[invariant]
        ?? Finding(name: expectation.name, outcome: .inconclusive, detail: "not checked: no server started")
    case .sometimes(let awaited): sometimes(awaited)
    }
  }

  private var noLeaks: Finding {
    let name = Scenario.Expectation.noLeaks.name
    let report = processes?.settling?.leaks ?? LeakReport()
    if let leak = report.leaks.first {
      return Finding(violated: name, detail: leak.sentence, clues: [.node(leak.host), .name(leak.resource)])
    }
    guard !report.checkedHosts.isEmpty else {
      let detail = "not checked: no program kept running through \(LeakReport.minFaults) faults"
      return Finding(name: name, outcome: .inconclusive, detail: detail)
    }
    return Finding(name: name, outcome: .passed, detail: "nothing kept growing on \(report.checkedHosts.listed)")
  }

  private func unknownMembers(_ expectation: Scenario.Expectation) -> Finding {
    Finding(name: expectation.name, outcome: .inconclusive, detail: "not checked: the members were not recorded")
  }

  /// Reports how many of the expected rare events occurred in this run. The expectation as a whole spans many runs,
  /// so it is evaluated separately, by `SeedTally`.
  private func sometimes(_ awaited: [Scenario.Mark]) -> Finding {
    let met = awaited.count { mark in marks.contains { $0.name == mark.name && $0.count > 0 } }
    return Finding(
      name: "sometimes", outcome: .passed,
      detail:
        "\(met) of \(awaited.count) events happened in this run; a verdict needs at least "
        + "\(HumanFormat.count(UInt64(SeedTally.minRunsForRareEvents))) seeds"
    )
  }

  private var safety: Finding {
    guard let first = violations.first else {
      let checked = evaluation.remark.isEmpty ? "" : "; \(evaluation.remark)"
      return Finding(name: "safety", outcome: .passed, detail: "no invariant was violated\(checked)")
    }
    return Finding(name: "safety", outcome: .violated, detail: "\(first.invariant) was violated")
  }

  private var linearizable: Finding {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
      Finding(name: "linearizable", outcome: outcome, detail: detail)
    }
    switch linearizability {
    case .linearizable?:
      let left = history.operations.count {
        $0.function == .read && $0.outcome == .ok && $0.consistency != .linearizable
      }
      guard Linearizability.canFail(history) else {
        return found(
          .inconclusive,
          !Linearizability.isWritten(history)
            ? "not checked: nothing was written, so all reads saw an empty store"
            : left > 0
              ? "not checked: all \(HumanFormat.count(UInt64(left), "read")) used a mode that does not guarantee "
                + "current values, such as `stale`"
              : "not checked: no read succeeded, and writes alone are always linearizable")
      }
      let caveat =
        left > 0 ? "; not checked: \(HumanFormat.count(UInt64(left), "read")) in weaker modes such as `stale`" : ""
      return found(.passed, "the history is linearizable\(caveat)")
    case .violated(let explanation)?: return found(.violated, explanation.sentence)
    case .unexplained(let call)?: return found(.violated, call.unexplained)
    case .inconclusive?, nil: return found(.inconclusive, "the linearizability check exhausted its budget")
    }
  }

  private func eventually(_ check: EventualCheck) -> Finding {
    let (outcome, detail): (Finding.Outcome, String) =
      switch processes?.settling?.commands[check] {
      case .passed(let time): (.passed, "the command succeeded after \(text(time))")
      case .failed(let reason): (.violated, "no success within \(text(check.within)): \(reason)")
      case .couldNotRun(let reason): (.inconclusive, "not checked: \(reason)")
      case nil: (.inconclusive, "not checked: the run ended before the settle phase")
      }
    var finding = Finding(name: "eventually", outcome: outcome, detail: detail)
    finding.symptom = Symptom(finding.name, [.name(check.shortName)])
    return finding
  }

  private func session(_ guarantee: SessionGuarantee) -> Finding {
    let name = guarantee.rawValue.map { $0 == "-" ? "_" : $0 }
    switch guarantee.check(history) {
    case .passed: return Finding(name: String(name), outcome: .passed, detail: "satisfied for every client")
    case .violated(let sentence): return Finding(name: String(name), outcome: .violated, detail: sentence)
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
      return Finding(name: String(name), outcome: .inconclusive, detail: "not checked: \(reason)")
    }
  }

  func text(_ duration: Nanoseconds) -> String { HumanFormat.duration(duration.count) }

  private func converges(within bound: Nanoseconds) -> Finding {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
      Finding(name: "converges", outcome: outcome, detail: detail)
    }
    guard let heal = clients.lastHeal else {
      return found(.inconclusive, "a fault was still active when the run ended")
    }
    guard heal < clients.end else { return found(.inconclusive, "not checked: the last fault ended with the run") }
    guard !liveNodes.isEmpty else { return found(.inconclusive, "not checked: no node was up when the run ended") }
    guard !spreads.isEmpty else {
      return spreadTerms.nothing.map { found(.passed, $0) }
        ?? found(.inconclusive, "there was no \(spreadTerms.item) to spread")
    }
    if let lost = figures.first(where: { $0.measure == spreadTerms.lost })?.value(.max), lost > 0 {
      let gone = "lost: no node has \(lost == 1 ? "it" : "them") anymore"
      return found(
        .violated,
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
            return found(
              .violated,
              "no node has \(what), which was acknowledged \(text(clients.end - spread.begunAt)) before the end")
          }
          let what = reached == nil ? "needed more than" : "needed"
          let name = clients.recording.processes[node]
          var finding = found(
            .violated,
            "\(name) \(what) \(text(time)) to learn \(spreadTerms.name(spread, clients.recording.processes)), "
              + "expected within \(text(bound))")
          finding.node = name
          return finding
        }
        if reached == nil { undecided += 1 } else { slowest = max(slowest, time) }
      }
    }
    guard undecided == 0 else {
      return found(.inconclusive, "the run ended while some \(spreadTerms.item)s were still spreading")
    }
    return found(.passed, "every live node knew \(spreadTerms.everything) within \(text(slowest))")
  }

  private func measure(_ bound: Scenario.MeasureBound) -> Finding {
    let name = bound.measure.name + bound.operations.nameSuffix
    let limit = bound.bound.number
    let figures = bound.operations == .all ? figures : clients.clientFigures(of: bound.operations)
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
      Finding(name: name, outcome: outcome, detail: detail)
    }
    let observed = figures.first { $0.measure == bound.measure }
    let isWithinLimit = observed?.range(bound.statistic).map { $0.upperBound <= limit } ?? true
    if bound.measure == .unavailability, bound.direction == .atMost, isWithinLimit,
      let pause = unobserved(beyond: bound)
    {
      return found(
        .inconclusive,
        "not checked: clients paused for \(text(pause)) during a fault, expected at most \(bound.text(limit))")
    }
    guard let observed, let range = observed.range(bound.statistic) else {
      // The service was used and had no outage of `minOutage` or longer, so any limit of at least that length
      // is satisfied.
      let shortest = ClientMeasures.minOutage
      if bound.measure == .unavailability, bound.direction == .atMost, limit >= Double(shortest.count),
        figures.contains(where: { $0.measure == .availability && $0.count > 0 })
      {
        let seen =
          observed?.resolution.map { "no outage was seen, and clients paused for up to \(bound.text($0))" }
          ?? "always below \(text(shortest))"
        return found(.passed, "\(seen), expected at most \(bound.text(limit))")
      }
      return found(.inconclusive, "nothing was observed")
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
    return found(
      outcome,
      "\(statistic)\(value)\(qualifier), expected \(isUpperBound ? "at most" : "at least") \(bound.text(limit))")
  }

  /// Returns the length of the longest period in which real clients were idle, if it exceeds `bound`, and otherwise
  /// nil. An outage that violates the bound could go unnoticed during such a period.
  private func unobserved(beyond bound: Scenario.MeasureBound) -> Nanoseconds? {
    guard clients.scenario.cluster.program.kind.usesRealProcesses else { return nil }
    let pause = clients.longestUnobserved(
      clients.operations.filter { bound.operations.contains($0.name.description) })
    return Double(pause.count) > bound.bound.number ? pause : nil
  }

  private func hasOpenOutage(of kinds: Scenario.Operations) -> Bool {
    clients.outages(of: clients.operations.filter { kinds.contains($0.name.description) }).contains(where: \.isOpen)
  }
}

extension Scenario.Expectation {
  /// The expectation's key in a scenario's `expect`.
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
    case .recovers: "recovers"
    case .converges: "converges"
    case .heals: "heals"
    case .available: "available"
    case .redundancy: "redundancy"
    case .measure(let bound): bound.measure.name
    case .eventually: "eventually"
    case .noLeaks: "no_leaks"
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

// MARK: - Recovery

extension ExpectationEvaluator {
  func recovers(within bound: Nanoseconds, _ kinds: Scenario.Operations) -> Finding {
    guard clients.scenario.operationWindow != nil else { return healthRecovers(within: bound) }
    let findings = [serviceRecovers(within: bound, kinds)] + (health.isEmpty ? [] : [healthRecovers(within: bound)])
    return findings.first { $0.outcome == .violated } ?? findings.first { $0.outcome != .passed } ?? findings[0]
  }

  /// Checks that, during fault-free periods, no health check goes longer than `bound` without passing.
  private func healthRecovers(within bound: Nanoseconds) -> Finding {
    var periods = [Range<Instant>]()
    var heal = clients.recording.readyAt
    for fault in clients.recording.faults.flatMap(\.occurrences).sorted(by: { $0.from < $1.from }) {
      if heal < fault.from { periods.append(heal..<fault.from) }
      heal = max(heal, fault.until ?? .never)
    }
    if heal < clients.end { periods.append(heal..<clients.end) }
    for record in health {
      for period in periods {
        let passes = record.results.filter { $0.failure == nil && period.contains($0.at) }.map(\.at)
        let gaps = zip([period.lowerBound] + passes, passes + [period.upperBound])
        guard let (from, to) = gaps.first(where: { $1 - $0 > bound + record.delay }) else { continue }
        let reason =
          record.results.last { $0.at < to }?.failure
          ?? FailureReason("its server was not running", [.kind("its-server-was-not-running")])
        let name = clients.recording.processes[record.process]
        let detail =
          "\(name) was not healthy for \(text(to - from)) without a fault, from "
          + "\(HumanFormat.moment(from.nanoseconds)) on, expected at most \(text(bound)): \(reason)"
        let hasRecovered = record.results.contains { $0.failure == nil && $0.at >= to }
        let clues: [Clue] = hasRecovered ? [.kind("late")] : reason.clues
        return Finding(violated: "recovers", detail: detail, clues: [.node(name)] + clues)
      }
    }
    let open = health.filter { record in record.results.last.map { $0.failure != nil || $0.at < heal } ?? true }
    guard open.isEmpty, !health.isEmpty else {
      let names = open.isEmpty ? "any node" : open.map { clients.recording.processes[$0.process] }.listed
      return Self.recovers(
        .inconclusive, "not checked: the run ended before the health check of \(names) passed again")
    }
    return Self.recovers(
      .passed,
      "\(HumanFormat.count(UInt64(health.count), "health check")) passed within \(text(bound)) after \(clients.hadFaults ? "each heal" : healed)"
    )
  }

  /// Checks that the cluster serves reads and writes after the last heal. For real programs, also checks each
  /// server and key.
  private func serviceRecovers(within bound: Nanoseconds, _ kinds: Scenario.Operations) -> Finding {
    guard let heal = clients.recoveryStart else {
      return Self.recovers(.inconclusive, "a fault was still active when the run ended")
    }
    let whole = groupRecovers(within: bound, kinds, after: heal)
    guard let audit = ServiceAudit(clients) else { return whole }
    let finding = partsRecover(audit, within: bound, kinds, after: heal, whole)
    guard finding.outcome == .violated, let reason = audit.notServing else { return finding }
    return Self.recovers(.inconclusive, "not checked: \(reason)")
  }

  private static func recovers(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
    Finding(name: "recovers", outcome: outcome, detail: detail)
  }

  /// A slow recovery is another bug than an outage that does not end, and so are outages with different errors.
  private func violation(_ detail: String, _ wait: ClientMeasures.RecoveryTime) -> Finding {
    let error = clients.scenario.cluster.program.kind.usesRealProcesses ? wait.lastError : nil
    let clues: [Clue] = wait.hasRecovered ? [.kind("late")] : error?.clues ?? []
    var finding = Finding(violated: "recovers", detail: detail, clues: clues)
    if let heal = clients.lastHeal, let (bound, _) = clients.scenario.recovery,
      !clients.operations.contains(where: { heal <= $0.invoked && $0.invoked <= heal + bound })
    {
      finding.symptom?.variant = "no request in time"
    }
    return finding
  }

  private func groupRecovers(within bound: Nanoseconds, _ kinds: Scenario.Operations, after heal: Instant)
    -> Finding
  {
    let waits = clients.recovery(of: kinds)
    let noOperation = "no operation" + (kinds == .all ? "" : " (\(kinds.rawValue))")
    func subject(_ name: StaticText) -> String {
      waits.contains(where: \.wait.hasRecovered) ? "no \(name)" : noOperation
    }
    if let (name, wait) = waits.filter({ $0.wait.lower > bound }).max(by: { $0.wait.time < $1.wait.time }) {
      let detail =
        wait.hasRecovered
        ? "\(formatted(wait, after: heal)), expected within \(text(bound))"
        : "\(subject(name)) succeeded in the \(formatted(wait, after: heal))" + lastError(of: wait)
      guard let stall else { return violation(detail, wait) }
      let explained = "\(detail): \(stall.sentence)"
      return stall.isUnavoidable ? Self.recovers(.inconclusive, explained) : violation(explained, wait)
    }
    if let (name, wait) = waits.first(where: { !$0.wait.hasRecovered }) {
      return Self.recovers(
        .inconclusive,
        "not checked: \(subject(name)) succeeded, but clients tried for only \(formatted(wait, after: heal))"
      )
    }
    if let wait = waits.map(\.wait).first(where: { $0.upper > bound }) {
      return Self.recovers(
        .inconclusive,
        "not checked: recovery took between \(text(wait.lower)) and \(text(wait.upper)) after \(healed), "
          + "and requests were too infrequent to tell whether that was within \(text(bound))")
    }
    guard let slowest = waits.map(\.wait).max(by: { $0.time < $1.time }) else {
      return Self.recovers(.inconclusive, "\(noOperation) other than a local read was invoked after \(healed)")
    }
    return Self.recovers(.passed, "\(formatted(slowest, after: heal)), within \(text(bound))")
  }

  private func partsRecover(
    _ audit: ServiceAudit, within bound: Nanoseconds, _ kinds: Scenario.Operations, after heal: Instant,
    _ whole: Finding
  ) -> Finding {
    guard whole.outcome != .violated else { return whole }
    let targets = audit.recoveryTargets(kinds, after: heal)
    let late = audit.late(targets, beyond: bound)
    if let part = late.first, let wait = part.wait {
      let others = late.count { $0.isServer == part.isServer } - 1
      let more = others > 0 ? " (and \(others) similar)" : ""
      let detail =
        wait.hasRecovered
        ? "the first operation \(part.phrase)\(more) succeeded \(formatted(wait, after: heal)), expected within \(text(bound))"
        : "no operation \(part.phrase)\(more) succeeded in the \(formatted(wait, after: heal))"
      return violation(detail + lastError(of: wait), wait)
    }
    // A recurring outage counts even if it ends during the settle phase.
    let untilSettled = Array(clients.operations.prefix { clients.isPlanned($0) || !$0.isServed })
    let failureStreaks =
      audit.failureStreaks(kinds) + (ServiceAudit(clients, untilSettled)?.failureStreaks(kinds) ?? [])
    if let streak = failureStreaks.first(where: { $0.hasServed && $0.length > bound }) {
      return Finding(violated: "recovers", detail: streak.sentence, clues: streak.lastError?.clues ?? [])
    }
    guard whole.outcome == .passed else { return whole }
    for part in targets where part.isServer {
      guard let wait = part.wait, wait.hasRecovered, wait.failures > 0, wait.upper > bound else { continue }
      return Self.recovers(
        .inconclusive,
        "not checked: operations \(part.phrase) succeeded again between \(text(wait.lower)) and \(text(wait.upper)) after "
          + "\(healed), and requests were too infrequent to tell whether that was within \(text(bound))")
    }
    let open = targets.filter { $0.wait?.hasRecovered != true }
    // With many keys, it is normal that some get no further request, or fail once while a server starts.
    if let part = open.first(where: { $0.isServer || $0.wait?.failures ?? 0 >= ServiceAudit.minSignificantFailures }
    ) {
      let detail =
        part.wait.map { "succeeded, but clients tried for only \(formatted($0, after: heal))" + lastError(of: $0) }
        ?? "was invoked after \(healed)"
      return Self.recovers(.inconclusive, "not checked: no operation \(part.phrase) \(detail)")
    }
    guard !open.isEmpty else { return whole }
    return Self.recovers(.passed, whole.detail + "; not checked: some keys that got too few requests")
  }

  /// Formats a recovery time, such as `2.10 s after the last heal`.
  private func formatted(_ wait: ClientMeasures.RecoveryTime, after heal: Instant) -> String {
    guard wait.since == heal else {
      return "\(text(wait.time)) after the first request, which came \(text(wait.since - heal)) after \(healed)"
    }
    let precision = wait.lower < wait.time ? " (at least \(text(wait.lower)) at this rate of operations)" : ""
    return "\(text(wait.time)) after \(healed)\(precision)"
  }

  private func lastError(of wait: ClientMeasures.RecoveryTime) -> String {
    guard clients.scenario.cluster.program.kind.usesRealProcesses, let error = wait.lastError else { return "" }
    return "; the last error was: \(error)"
  }

  private var healed: String {
    guard let core else { return clients.hadFaults ? "the last heal" : "the start (no fault was injected)" }
    let names = core.map { clients.recording.processes[$0] }
    return core.count <= 8 ? "the core, \(names.listed), healed" : "a core of \(core.count) nodes healed"
  }
}

// MARK: - Healing

extension ExpectationEvaluator {
  func heals(_ kinds: [String], within bound: Nanoseconds) -> Finding {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
      Finding(name: "heals", outcome: outcome, detail: detail)
    }
    if let harm = healing?.harm { return found(.violated, harm) }
    let injections = healing?.injections.filter { kinds.contains($0.kind) } ?? []
    if let miss = injections.lazy.compactMap({ self.miss(of: $0, bound) }).first { return found(.violated, miss) }
    let restored = injections.filter { $0.restored != nil }
    // Each kind needs at least one evaluated fault, because recovery from one kind proves nothing about another.
    for kind in kinds where !restored.contains(where: { $0.kind == kind }) {
      if let short = injections.first(where: { $0.kind == kind && $0.until - $0.from < bound }) {
        return found(
          .inconclusive, "the \(kind) ended after \(text(short.until - short.from)), before the healing deadline")
      }
      return found(.inconclusive, "there were too few requests for the nodes that '\(kind)' affected")
    }
    let slowest = restored.compactMap(\.restored).max() ?? .zero
    guard slowest <= bound else {
      return found(
        .inconclusive,
        "no request failed after \(text(bound)), but the next request came only after \(text(slowest))")
    }
    let baseline = restored.map(\.baselineFailureRate).max() ?? 0
    let caveat =
      baseline > 0 ? ", except the \(HumanFormat.percent(100 * baseline)) that also fail without faults" : ""
    return found(.passed, "service was restored after at most \(text(slowest)), within \(text(bound))\(caveat)")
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
