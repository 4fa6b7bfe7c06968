import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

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
