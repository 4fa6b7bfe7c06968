import FaultlinePrimitives
import FaultlineRaft

/// A version of the protocol between servers. The protocol between clients and servers has only one version.
public struct WireVersion: RawRepresentable, Hashable, Comparable, Sendable {
  public let rawValue: UInt8

  @inlinable
  public init(rawValue: UInt8) { self.rawValue = rawValue }

  /// Version 1, in which an AppendEntries rejection names only the missing entry, and the leader steps back one
  /// entry at a time.
  public static let lowest = WireVersion(rawValue: 1)
  /// The latest version. Version 2 added conflict hints to rejections, version 3 added snapshots, and version 4
  /// added membership changes and leadership transfer.
  public static let newest = WireVersion(rawValue: 4)

  /// Whether rejections include a conflict hint that tells the leader where the logs may agree.
  var hints: Bool { rawValue > 1 }

  /// Whether this wire version supports sending snapshots.
  var hasSnapshots: Bool { rawValue > 2 }

  /// Whether this wire version supports configuration entries and leadership transfer requests.
  var hasMembership: Bool { rawValue > 3 }

  @inlinable
  public static func < (left: WireVersion, right: WireVersion) -> Bool { left.rawValue < right.rawValue }
}

/// The header of each message between servers. It is the same in all versions, and tells the receiver whether it can
/// read the rest of the message.
public struct WireHeader: Hashable, Sendable {
  static let wireSize = 2

  /// The wire protocol version in which the message is encoded.
  public let version: WireVersion
  /// The highest version that the sender supports.
  public let highest: WireVersion

  @inlinable
  public init(version: WireVersion, highest: WireVersion) {
    self.version = version
    self.highest = highest
  }

  public static let newest = WireHeader(version: .newest, highest: .newest)

  func encode(into writer: inout WireWriter) {
    writer.write(version.rawValue)
    writer.write(highest.rawValue)
  }

  /// Decodes a message header.
  ///
  /// - Throws: if this build does not know the version in which the message is encoded. The server's configured
  ///   version is not checked here. It is not an error for the sender to advertise a version newer than this build
  ///   knows.
  static func decode(from reader: inout WireReader) throws(WireError) -> WireHeader {
    let position = reader.position
    let version = WireVersion(rawValue: try reader.byte())
    guard version >= .lowest, version <= .newest else {
      throw WireError(position: position, expected: "a wire version from 1 to 4")
    }
    let highest = WireVersion(rawValue: try reader.byte())
    guard highest >= version else {
      throw WireError(position: position + 1, expected: "a maximum wire version no lower than the version in use")
    }
    return WireHeader(version: version, highest: highest)
  }

  func fold(into digest: inout Digest) {
    // Nearly all messages have the newest version. Their headers are skipped to save time.
    guard self != .newest else { return }
    digest.fold(UInt64(version.rawValue), UInt64(highest.rawValue))
  }
}

/// Tracks the wire versions that a server's peers support, to choose the version for each outgoing message.
///
/// The server uses the version from the last message header that it received from a peer, not the highest version
/// seen, because the peer may have been downgraded. If messages are reordered, a stale header may arrive last. The
/// server then uses a version that the peer no longer supports, and learns the correct one from the peer's
/// rejection. This converges, because only a finite number of messages from an earlier incarnation can still
/// arrive.
package struct WireVersions: Sendable {
  package let own: WireVersion
  /// The highest wire version that each member advertised in its latest message, or nil if no message was received
  /// from that member. Every member is known to support at least the lowest version.
  private var heard: ContiguousArray<WireVersion?>

  /// Creates a tracker in which the versions of all peers are unknown.
  ///
  /// - Parameter own: the highest version that this server supports.
  package init(own: WireVersion, members: Int) {
    self.own = own
    heard = ContiguousArray(repeating: nil, count: members)
  }

  /// Returns the header for a message to `peer`, with the highest version that both servers are known to support.
  ///
  /// - Parameter optimistic: if true and this server supports membership changes, a peer whose version is unknown
  ///   is assumed to support them too. If the assumption is wrong, the peer rejects the message.
  package func header(to peer: NodeID, optimistic: Bool = false) -> WireHeader {
    WireHeader(
      version: min(own, heard[peer.index] ?? (optimistic && own.hasMembership ? own : .lowest)), highest: own)
  }

  /// The header for rejecting an unsupported message. Uses the version that all servers support.
  package var refusal: WireHeader { WireHeader(version: .lowest, highest: own) }

  /// Records the sender's highest version, and returns whether this server supports the message's version.
  package mutating func supports(_ header: WireHeader, from peer: NodeID) -> Bool {
    _ = recordVersion(header, from: peer)
    return header.version <= own
  }

  /// Records which version the peer supports. Returns whether this is new information.
  package mutating func recordVersion(_ header: WireHeader, from peer: NodeID) -> Bool {
    guard heard.indices.contains(peer.index), heard[peer.index] != header.highest else { return false }
    heard[peer.index] = header.highest
    return true
  }

  /// Clears a peer's version after its connection closes, because it may reconnect with a different version.
  package mutating func forget(_ peer: NodeID) {
    if heard.indices.contains(peer.index) { heard[peer.index] = nil }
  }
}

extension Message {
  /// Whether to try a newer wire version first, because an older version would drop an essential field. This is
  /// true for the vote request of a leadership transfer: without its transfer flag, voters that still have a leader
  /// would reject it. If the peer cannot decode the request, it is resent in an older version.
  @inline(__always)
  var needsOptimisticVersion: Bool {
    if case .requestVote(let request) = self { request.isLeadershipTransfer } else { false }
  }

  /// Returns the message without the fields that `version` does not support.
  @inline(__always)
  package consuming func written(in version: WireVersion) -> Message {
    // Without this flag the message is an ordinary vote request.
    if case .requestVote(var request) = self, request.isLeadershipTransfer, !version.hasMembership {
      request.isLeadershipTransfer = false
      return .requestVote(request)
    }
    return version.hints ? self : withoutHint()
  }

  /// Whether `version` supports this message.
  package func exists(in version: WireVersion) -> Bool {
    switch self {
    case .installSnapshot(let message):
      version.hasSnapshots && (version.hasMembership || message.name.configuration == nil)
    case .snapshotReply: version.hasSnapshots
    case .timeoutNow: version.hasMembership
    case .appendEntries(let message): version.hasMembership || !message.entries.contains { $0.isConfiguration }
    default: true
    }
  }
}
