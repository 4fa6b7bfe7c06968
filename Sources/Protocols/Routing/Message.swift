import FaultlinePrimitives

/// A routing message between neighbors. The envelope identifies the sender.
public enum Message: Hashable, Sendable {
  /// Link-state advertisements. Carries new advertisements during flooding, and the sender's whole database in
  /// response to a `Summary`.
  case adverts(ContiguousArray<Advert>)
  case summary(Summary)
}

/// A compact digest of a node's link-state database. Nodes with equal summaries have the same view of the network.
public struct Summary: Hashable, Sendable {
  /// The number of advertisements in the sender's link-state database.
  public var count: UInt32
  /// The sum of the advertisements' fingerprints, which does not depend on the order in which they arrived.
  public var sum: UInt64
  /// Whether this summary is a response to another summary. A response never triggers a third summary.
  public var isResponse: Bool

  public init(count: UInt32, sum: UInt64, isResponse: Bool) {
    self.count = count
    self.sum = sum
    self.isResponse = isResponse
  }
}

/// Human-readable message descriptions.
extension Message {
  /// A description of the payload, printed after the message kind.
  public var summary: String {
    switch self {
    case .adverts(let adverts):
      adverts.map(\.summary).joined(separator: "; ")
    case .summary(let summary):
      HumanFormat.count(UInt64(summary.count), "advert") + ", sum \(Digest.hexadecimal(summary.sum))"
        + (summary.isResponse ? ", response" : "")
    }
  }
}

extension Advert {
  fileprivate var summary: String {
    let reports = links.map { "\($0.neighbor.name) \($0.isDown ? "down" : "costs \($0.cost)")" }
    return "\(origin.name) no. \(sequence): " + (reports.isEmpty ? "as planned" : reports.joined(separator: ", "))
  }
}
