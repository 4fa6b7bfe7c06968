import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// Identifies a failure across seeds and smaller scenarios: which invariant or expectation was violated, the role of
/// the process involved, and the shape of the message. Node numbers, other numbers and times do not matter.
package struct FailureFingerprint: Hashable, Sendable, CustomStringConvertible {
  /// `log-matching · follower · n# and n# differ at #`.
  package let description: String

  /// - Parameters:
  ///   - promise: the name of the violated invariant or expectation.
  ///   - role: the role of the process on which it was seen; empty if it belongs to no process.
  package init(promise: String, role: String, detail: String) {
    let parts = [promise, role, Self.shape(of: detail)]
    description = parts.filter { !$0.isEmpty }.joined(separator: " · ")
  }

  /// The message with each number replaced by `#`: `n3 voted twice in term 12` becomes `n# voted twice in term #`. A
  /// word of at least eight hexadecimal digits is a number too.
  static func shape(of detail: String) -> String {
    var shape = ""
    for word in detail.split(separator: " ") {
      if !shape.isEmpty { shape += " " }
      let isHexadecimal =
        word.utf8.count >= 8 && word.utf8.allSatisfy { (48...57).contains($0) || (97...102).contains($0) }
      guard !isHexadecimal else {
        shape += "#"
        continue
      }
      var wasDigit = false
      for character in word {
        let isDigit = character.isASCII && character.isNumber
        // The decimal point and the separators of thousands belong to the number.
        let goesOn = wasDigit && (character == "." || character == ",")
        if isDigit, !wasDigit { shape += "#" }
        if !isDigit, !goesOn { shape.append(character) }
        wasDigit = isDigit || goesOn
      }
    }
    return shape
  }
}

extension RunResult {
  /// The fingerprint of the first violation; nil if the run did not fail.
  package var fingerprint: FailureFingerprint? {
    if let first = violations.first {
      // The sentences of workloads have values and counts that change with each operation that is left out.
      return FailureFingerprint(
        promise: first.invariant.description, role: violatorRole, detail: proof == nil ? first.detail : "")
    }
    if stop == .stall { return FailureFingerprint(promise: "stall", role: "", detail: "") }
    guard let missed = findings.first(where: { $0.outcome == .violated }) else { return nil }
    if let explanation, missed.name == "linearizable" {
      return FailureFingerprint(promise: missed.name, role: "", detail: explanation.culprit.shape)
    }
    if let proof, missed.detail.hasPrefix(proof.name) {
      return FailureFingerprint(promise: missed.name, role: proof.name, detail: "")
    }
    // A system that also fails without faults has another bug.
    if DefaultCheck(rawValue: missed.name) != nil || missed.name == "eventually" {
      let hadFaults = recording.faults.contains { !$0.occurrences.isEmpty }
      return FailureFingerprint(promise: missed.name, role: "", detail: hadFaults ? "" : "without a fault")
    }
    // By how much a limit was exceeded does not identify the failure.
    return FailureFingerprint(
      promise: missed.name, role: "", detail: missed.name == "recovers" ? recoveryShape(missed) : "")
  }

  /// Whether any operation succeeded after the heal, whether clients sent any request in time (without requests there
  /// are no responses), and whether there was any fault to recover from.
  private func recoveryShape(_ missed: Finding) -> String {
    let clients = ClientMeasures(scenario: scenario, recording: recording, end: end)
    guard let heal = clients.lastHeal, let (bound, _) = scenario.recovery else { return "" }
    let last: Instant = heal + bound
    let isAsked = clients.operations.contains { heal <= $0.invoked && $0.invoked <= last }
    return (missed.detail.hasPrefix("no ") ? "never" : "late") + (isAsked ? "" : ", no request in time")
      + (clients.hadFaults ? "" : ", without a fault")
  }
}
