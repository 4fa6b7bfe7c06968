import FaultlinePrimitives

/// The messages between neighbors. The sender is known from the envelope.
public enum Message: Hashable, Sendable {
  /// New adverts, or all adverts of the sender in answer to a summary.
  case adverts(ContiguousArray<Advert>)
  case summary(Summary)
}

/// A short digest of all adverts that a node has. Two nodes with the same summary have the same view.
public struct Summary: Hashable, Sendable {
  /// The number of adverts.
  public var count: UInt32
  /// The sum of the adverts' fingerprints, which does not depend on the order in which they arrived.
  public var sum: UInt64
  /// Whether this is the answer to another summary. An answer is not answered with a third summary.
  public var isAnswer: Bool

  public init(count: UInt32, sum: UInt64, isAnswer: Bool) {
    self.count = count
    self.sum = sum
    self.isAnswer = isAnswer
  }
}

/// Messages as readable text.
extension Message {
  /// The content of the message. It is printed after the kind.
  public var summary: String {
    switch self {
    case .adverts(let adverts):
      adverts.map(\.summary).joined(separator: "; ")
    case .summary(let summary):
      HumanFormat.count(UInt64(summary.count), "advert") + ", sum \(Digest.hexadecimal(summary.sum))"
        + (summary.isAnswer ? ", an answer" : "")
    }
  }
}

extension Advert {
  fileprivate var summary: String {
    let reports = links.map { "\($0.neighbour.name) \($0.isDown ? "down" : "costs \($0.cost)")" }
    return "\(origin.name) no. \(sequence): " + (reports.isEmpty ? "as planned" : reports.joined(separator: ", "))
  }
}
