import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// Tells whether a variation of a run fails in exactly the same way: which invariant or expectation was violated, the
/// role of the process involved, and the shape of the message. It is too strict for grouping failures; see `Symptom`.
package struct FailureFingerprint: Hashable, Sendable, CustomStringConvertible {
  /// The fingerprint as a string, such as `log-matching · follower · n# and n# differ at #`.
  package let description: String

  /// Creates a fingerprint from a failure message, ignoring the numbers in the message.
  ///
  /// - Parameters:
  ///   - check: the name of the violated invariant or expectation.
  ///   - role: the role of the violating process; empty if the failure is not specific to a process.
  package init(check: String, role: String, detail: String) {
    let parts = [check, role, Self.shape(of: detail)]
    description = parts.filter { !$0.isEmpty }.joined(separator: " · ")
  }

  /// Returns the failure message with each number replaced by `#`. For example, `n3 voted twice in term 12` becomes
  /// `n# voted twice in term #`. Words of eight or more hexadecimal digits are also replaced.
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
        // Decimal points and thousands separators are part of the number.
        let continuesNumber = wasDigit && (character == "." || character == ",")
        if isDigit, !wasDigit { shape += "#" }
        if !isDigit, !continuesNumber { shape.append(character) }
        wasDigit = isDigit || continuesNumber
      }
    }
    return shape
  }
}

extension RunResult {
  /// The fingerprint of the first violation; nil if the run did not fail.
  package var fingerprint: FailureFingerprint? {
    if let first = violations.first {
      // Workload messages contain values and counts that change whenever an operation is removed.
      return FailureFingerprint(
        check: first.invariant.description, role: violatorRole, detail: proof == nil ? first.detail : "")
    }
    if stop == .stall { return FailureFingerprint(check: "stall", role: "", detail: "") }
    guard let violated = findings.first(where: { $0.outcome == .violated }) else { return nil }
    if let explanation, violated.name == "linearizable" {
      return FailureFingerprint(check: violated.name, role: "", detail: explanation.culprit.shape)
    }
    if let proof, violated.detail.hasPrefix(proof.name) {
      return FailureFingerprint(check: violated.name, role: proof.name, detail: "")
    }
    // A failure that also occurs without faults is a different bug.
    if DefaultCheck(rawValue: violated.name) != nil
      || ["eventually", "available", "redundancy"].contains(violated.name)
    {
      let hadFaults = recording.faults.contains { !$0.occurrences.isEmpty }
      return FailureFingerprint(check: violated.name, role: "", detail: hadFaults ? "" : "without a fault")
    }
    // The amount by which a limit was exceeded does not identify the failure.
    return FailureFingerprint(
      check: violated.name, role: "", detail: violated.name == "recovers" ? recoveryShape(violated) : "")
  }

  /// Classifies a failure to recover by three criteria: whether any operation succeeded after the faults healed,
  /// whether clients sent a request before the recovery deadline, and whether any fault was injected.
  private func recoveryShape(_ violated: Finding) -> String {
    let clients = ClientMeasures(scenario: scenario, recording: recording, end: end)
    guard let heal = clients.lastHeal, let (bound, _) = scenario.recovery else { return "" }
    let last: Instant = heal + bound
    let hadRequest = clients.operations.contains { heal <= $0.invoked && $0.invoked <= last }
    return (violated.detail.hasPrefix("no ") ? "never" : "late") + (hadRequest ? "" : ", no request in time")
      + (clients.hadFaults ? "" : ", without a fault")
  }
}
