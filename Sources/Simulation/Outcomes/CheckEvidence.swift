/// The observations that a check is based on. A check that finds no violation passes only with sufficient evidence.
package struct CheckEvidence: Hashable, Sendable, Codable {
  package enum Kind: String, Hashable, Sendable, Codable {
    /// Successful operations of any kind.
    case operations
    /// Successful reads. After a fault, only reads that could reveal data loss count.
    case reads
    /// Health checks and commands that passed.
    case checks
  }

  package let kind: Kind
  package let count: Int
  /// The last fault relevant to the check, such as `“power” at 5 s`; nil if there was none.
  package let fault: String?
  /// The number of observations after `fault`.
  package let afterFault: Int

  private enum CodingKeys: String, CodingKey {
    case kind, count, fault
    case afterFault = "after_fault"
  }

  package init(_ kind: Kind, count: Int, fault: String? = nil, afterFault: Int = 0) {
    self.kind = kind
    self.count = count
    self.fault = fault
    self.afterFault = afterFault
  }

  /// The reason why the evidence is insufficient; nil if it is sufficient.
  fileprivate var insufficiencyReason: String? {
    guard count > 0 else { return "not checked: none of the \(kind.rawValue) succeeded" }
    guard let fault, afterFault == 0 else { return nil }
    let reason =
      kind == .reads
      ? "it can lose data, and earlier writes were not read back after it"
      : "none of the \(kind.rawValue) after it succeeded"
    return "the fault \(fault) was not checked: \(reason)"
  }
}

extension Finding {
  /// Returns the finding with its evidence attached. Without sufficient evidence, a pass becomes inconclusive.
  package func supported(by evidence: CheckEvidence?) -> Finding {
    var finding = self
    finding.evidence = evidence
    guard outcome == .passed, let reason = evidence?.insufficiencyReason else { return finding }
    finding.outcome = .inconclusive
    finding.detail = reason
    return finding
  }
}
