/// What a check had to go on. A check that finds nothing wrong passes only if its evidence is sufficient.
package struct Evidence: Hashable, Sendable, Codable {
  package enum Kind: String, Hashable, Sendable, Codable {
    /// Successful operations of any kind.
    case operations
    /// Successful reads. After a fault, only reads that could show a loss count.
    case reads
    /// Health checks and commands that passed.
    case checks
  }

  package let kind: Kind
  package let count: Int
  /// The last fault that matters to the check, such as `“power” at 5 s`; nil if there was none.
  package let fault: String?
  /// How many observations came after that fault.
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

  /// Why it is not sufficient; nil if it is.
  fileprivate var gap: String? {
    guard count > 0 else { return "not checked: none of the \(kind.rawValue) succeeded" }
    guard let fault, afterFault == 0 else { return nil }
    let reason =
      kind == .reads
      ? "it can lose data, and what was written before it was not read after it"
      : "none of the \(kind.rawValue) after it succeeded"
    return "the fault \(fault) was not judged: \(reason)"
  }
}

extension Finding {
  /// The finding with its evidence. Without sufficient evidence, a pass becomes inconclusive.
  package func supported(by evidence: Evidence?) -> Finding {
    var finding = self
    finding.evidence = evidence
    guard outcome == .held, let gap = evidence?.gap else { return finding }
    finding.outcome = .inconclusive
    finding.detail = gap
    return finding
  }
}
