import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// What a host tells the `ValueMonitor` in one step.
package enum ValueEvent {
  /// A server has started. `keepsData` is false if its disk was emptied or damaged.
  case started([String: ValueSource], keepsData: Bool)
  case reported(ValueReport)
}

/// Checks the invariants across nodes. All hosts of a run share it.
package final class ValueMonitor {
  /// The rules of one expectation.
  private struct Rules {
    let invariant: NodeInvariant
    var checks: [any ValueCheck] = []
    /// The rules of a preset that apply only if the nodes report their values.
    var optionalChecks: [any ValueCheck] = []
    /// The first one must be checked, and the others only if the nodes report their values.
    var catchUps: [CatchUpCheck] = []
    var violation: ValueViolation?
  }

  private var rules: [Rules]
  /// The values that each node's output has reported since its server started.
  private var logged: [Int: [String: String]] = [:]
  package var missing = MissingValues()

  package init(_ invariants: [NodeInvariant], isSingleNode: Bool) {
    rules = invariants.map { Self.rules(of: $0, isSingleNode: isSingleNode) }
  }

  private static func rules(of invariant: NodeInvariant, isSingleNode: Bool) -> Rules {
    var rules = Rules(invariant: invariant)
    func monotonic(_ name: String) -> MonotonicCheck {
      // A run with one election reports only one term.
      MonotonicCheck(
        name, isDurable: invariant.isDurable || invariant.durableValues.contains(name),
        needsComparison: name != ValueName.term || invariant.kind != .consensus)
    }
    switch invariant.kind {
    case .agree: rules.checks = [AgreementCheck(invariant.value, keys: invariant.keys, isSingleNode: isSingleNode)]
    case .monotonic: rules.checks = [monotonic(invariant.value)]
    case .converges: rules.catchUps = [CatchUpCheck(invariant.value, work: invariant.work)]
    case .consensus:
      rules.checks = [OneLeaderCheck(), monotonic(ValueName.term), monotonic(ValueName.commit)]
      rules.optionalChecks = [
        AgreementCheck(ValueName.checksum, keys: [ValueName.applied], isSingleNode: isSingleNode),
        monotonic(ValueName.applied),
      ]
      if invariant.durableValues.contains(ValueName.applied) {
        rules.checks.append(rules.optionalChecks.removeLast())
      }
      rules.catchUps = [
        CatchUpCheck(ValueName.commit, work: [ValueName.term, ValueName.installs]),
        CatchUpCheck(ValueName.applied, work: []),
      ]
    }
    return rules
  }

  /// Checks an event, and returns the first violation of each expectation that it violates.
  package func observe(_ event: ValueEvent, on node: Int, named name: String, at now: Instant) -> [ValueViolation] {
    switch event {
    case .started(let sources, let keepsData):
      observeStart(of: node, named: name, sources, keepsData: keepsData)
      return []
    case .reported(let report):
      missing.observe(report)
      guard !rules.isEmpty else { return [] }
      if !report.isPolled { logged[node, default: [:]].merge(report.values) { $1 } }
      let observation = ValueObservation(
        node: node, name: name, at: now, report: report, logged: logged[node] ?? [:])
      return rules.indices.compactMap { Self.check(observation, against: &rules[$0]) }
    }
  }

  private func observeStart(of node: Int, named name: String, _ sources: [String: ValueSource], keepsData: Bool) {
    missing.declare(sources)
    logged[node] = nil
    for index in rules.indices {
      rules[index].checks.changeEach { $0.observeStart(of: node, keepsData: keepsData) }
      rules[index].optionalChecks.changeEach { $0.observeStart(of: node, keepsData: keepsData) }
      rules[index].catchUps.changeEach {
        $0.observeStart(of: node, named: name, isDeclared: sources[$0.value] != nil)
      }
    }
  }

  private static func check(_ observation: ValueObservation, against rules: inout Rules) -> ValueViolation? {
    guard rules.violation == nil else { return nil }
    var violation: ValueViolation?
    rules.checks.changeEach { violation = violation ?? $0.observe(observation) }
    rules.optionalChecks.changeEach { violation = violation ?? $0.observe(observation) }
    rules.catchUps.changeEach { $0.observe(observation) }
    rules.violation = violation
    return violation
  }

  /// Called after each event during which a fault is active or an action is unfinished.
  package func observeFault() {
    for index in rules.indices { rules[index].catchUps.changeEach { $0.observeFault() } }
  }

  package func isLagging(_ node: Int) -> Bool { rules.contains { $0.catchUps.contains { $0.isLagging(node) } } }

  /// Returns false while a node may still catch up.
  ///
  /// - Parameter limit: returns the length of a wait that begins at a time, unless an expectation has its own.
  package func haveNodesCaughtUp(_ nodes: [Int], at now: Instant, limit: (Instant) -> Nanoseconds) -> Bool {
    for index in rules.indices {
      let within = rules[index].invariant.within
      rules[index].catchUps.changeEach { check in check.poll(nodes, at: now) { within ?? limit($0) } }
    }
    let results = rules.flatMap(\.catchUps).map(\.result)
    return results.allSatisfy { $0 != nil } || results.contains { if case .failed = $0 { true } else { false } }
  }

  // MARK: Results

  package var results: [NodeInvariant: CheckResult] {
    Dictionary(uniqueKeysWithValues: rules.map { ($0.invariant, result(of: $0)) })
  }

  private func result(of rules: Rules) -> CheckResult {
    if let violation = rules.violation { return .violatedInvariant(violation.invariant, clues: violation.clues) }
    for case .failed(let detail, let clues) in rules.catchUps.compactMap(\.result) {
      return .violated(detail, clues: clues)
    }
    var details: [String] = []
    var evidence: [Evidence] = []
    for each in self.evidence(of: rules) {
      switch each {
      case .lacking(let reason): return .inconclusive("not checked: \(reason)")
      case .shown(let detail, let observations):
        details.append(detail)
        evidence.append(observations)
      }
    }
    return .held(details.joined(separator: "; "), evidence[0], more: Array(evidence.dropFirst()))
  }

  private func evidence(of rules: Rules) -> [ValueEvidence] {
    let checks = rules.checks + rules.optionalChecks.filter { missing.isReported($0.names[0]) }
    let catchUps = rules.catchUps.prefix(1) + rules.catchUps.dropFirst().filter { missing.isReported($0.value) }
    // A value that is not declared can only come from JSON lines, where a misspelled name would go unnoticed.
    let work = rules.invariant.work.filter { !missing.isDeclared($0) }
    let absent = (checks.flatMap(\.names) + catchUps.map(\.value) + work).compactMap(missing.explanation)
    return absent.map(ValueEvidence.lacking) + checks.map(\.evidence)
      + catchUps.map { check in
        switch check.result {
        case .caughtUp(let text, let evidence): .shown(text, evidence)
        case .unknown(let reason), .failed(let reason, _): .lacking(reason)
        case nil: .lacking("the cluster did not recover, so its nodes were not compared")
        }
      }
  }
}

extension Array {
  fileprivate mutating func changeEach(_ change: (inout Element) -> Void) {
    for index in indices { change(&self[index]) }
  }
}
