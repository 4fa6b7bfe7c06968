/// The identity of a node in a cluster. Numbers are dense from 0, so that state about nodes is kept in arrays. Output
/// shows number 0 as `n1`; other names are assigned by the code that builds the cluster.
public struct NodeID: Hashable, Comparable, Sendable {
  /// From 0 to 4,294,967,295; dense within one cluster.
  public let rawValue: UInt32

  @inlinable
  public init(_ rawValue: UInt32) { self.rawValue = rawValue }

  /// The same number as an array index.
  @inlinable
  public var index: Int { Int(rawValue) }

  /// `n1` for number 0.
  public var name: String { "n\(index + 1)" }

  @inlinable
  public static func < (left: NodeID, right: NodeID) -> Bool { left.rawValue < right.rawValue }
}
