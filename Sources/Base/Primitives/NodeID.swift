/// Identifies a node in a cluster. IDs are consecutive from 0, so per-node state can be stored in arrays. ID 0 is
/// displayed as `n1` unless the code that builds the cluster assigns another name.
public struct NodeID: Hashable, Comparable, Sendable {
  /// The zero-based node number, consecutive within a cluster.
  public let rawValue: UInt32

  @inlinable
  public init(_ rawValue: UInt32) { self.rawValue = rawValue }

  /// The node number as an array index.
  @inlinable
  public var index: Int { Int(rawValue) }

  /// The default display name: `n1` for node 0.
  public var name: String { "n\(index + 1)" }

  @inlinable
  public static func < (left: NodeID, right: NodeID) -> Bool { left.rawValue < right.rawValue }
}
