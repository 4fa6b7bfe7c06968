import FaultlinePrimitives

/// The address of a process on a host. Hosts are numbered densely from 0, and so are the processes of each host.
public struct Endpoint: Hashable, Comparable, Sendable {
  public let host: NodeID
  public let process: UInt16

  @inlinable
  public init(_ host: NodeID, _ process: UInt16 = 0) {
    self.host = host
    self.process = process
  }

  /// The endpoint packed into 48 bits, for digests and choice keys: the process in the low 16 bits and the host
  /// above them.
  @inlinable
  public var word: UInt64 { UInt64(host.rawValue) << 16 | UInt64(process) }

  @inlinable
  public static func < (left: Endpoint, right: Endpoint) -> Bool { left.word < right.word }
}
