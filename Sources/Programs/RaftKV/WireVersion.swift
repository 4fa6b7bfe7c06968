import FaultlinePrimitives
import FaultlineRaft

/// A version of the protocol between servers. The protocol between clients and servers has only one version.
public struct WireVersion: RawRepresentable, Hashable, Comparable, Sendable {
  public let rawValue: UInt8

  @inlinable
  public init(rawValue: UInt8) { self.rawValue = rawValue }

  /// The rejection of an AppendEntries names the missing entry, and the leader goes back by one entry at a time.
  public static let lowest = WireVersion(rawValue: 1)
  /// In version 2, rejections also say where the logs may agree. Version 3 adds snapshots, and version 4 adds
  /// membership changes and leadership transfer.
  public static let newest = WireVersion(rawValue: 4)

  /// Whether rejections say where the logs may agree.
  var hints: Bool { rawValue > 1 }

  /// Whether snapshots can be sent.
  var hasSnapshots: Bool { rawValue > 2 }

  /// Whether configurations and the request to take over the leadership can be sent.
  var hasMembership: Bool { rawValue > 3 }

  @inlinable
  public static func < (left: WireVersion, right: WireVersion) -> Bool { left.rawValue < right.rawValue }
}

/// The header of each message between servers. It is the same in all versions, and tells the receiver whether it can
/// read the rest of the message.
public struct WireHeader: Hashable, Sendable {
  static let wireSize = 2

  /// The version in which the message is written.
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

  /// - Throws: if the message has a version that this program does not know, even if the server is configured for a
  ///   lower one. The sender may support versions that are not known here.
  static func decode(from reader: inout WireReader) throws(WireError) -> WireHeader {
    let position = reader.position
    let version = WireVersion(rawValue: try reader.byte())
    guard version >= .lowest, version <= .newest else {
      throw WireError(position: position, expected: "a wire version from 1 to 4")
    }
    let highest = WireVersion(rawValue: try reader.byte())
    guard highest >= version else {
      throw WireError(position: position + 1, expected: "a highest wire version not below the message's")
    }
    return WireHeader(version: version, highest: highest)
  }

  func fold(into digest: inout Digest) {
    // Nearly all messages have the newest version. Their headers are skipped to save time.
    guard self != .newest else { return }
    digest.fold(UInt64(version.rawValue), UInt64(highest.rawValue))
  }
}

/// The versions that a server's peers support, and therefore the version in which it writes to each of them.
///
/// The latest header from a peer counts, not the highest version, because the peer may have returned to an older
/// program. If messages are reordered, an outdated header may arrive last. The server then writes in a version that the
/// peer no longer supports, the peer refuses the message, and the refusal corrects the version. This ends, because only
/// a limited number of messages of an earlier incarnation can still arrive.
package struct WireVersions: Sendable {
  package let own: WireVersion
  /// The highest version in the latest header from each member; nil if there was none. All members support the lowest
  /// version.
  private var heard: ContiguousArray<WireVersion?>

  /// - Parameter own: the highest version that this server supports.
  package init(own: WireVersion, members: Int) {
    self.own = own
    heard = ContiguousArray(repeating: nil, count: members)
  }

  /// - Parameter daring: whether a peer of unknown version is assumed to support membership changes, if this server
  ///   does. The peer may refuse the message.
  package func header(to peer: NodeID, daring: Bool = false) -> WireHeader {
    WireHeader(
      version: min(own, heard[peer.index] ?? (daring && own.hasMembership ? own : .lowest)), highest: own)
  }

  /// The answer to a message that cannot be read, in the version that all servers support.
  package var refusal: WireHeader { WireHeader(version: .lowest, highest: own) }

  /// Whether the message with this header can be read. Records in any case which version its sender supports.
  package mutating func understands(_ header: WireHeader, from peer: NodeID) -> Bool {
    _ = learns(header, from: peer)
    return header.version <= own
  }

  /// Records which version the peer supports. Returns whether this is new information.
  package mutating func learns(_ header: WireHeader, from peer: NodeID) -> Bool {
    guard heard.indices.contains(peer.index), heard[peer.index] != header.highest else { return false }
    heard[peer.index] = header.highest
    return true
  }

  /// The connection was closed. The peer may run a different version of the program when it connects again.
  package mutating func forget(_ peer: NodeID) {
    if heard.indices.contains(peer.index) { heard[peer.index] = nil }
  }
}

extension Message {
  /// Whether the message would lose its purpose in an older version. A server that hears from a leader rejects a vote
  /// request unless the request says that this leader has asked for the election. A server that cannot read this
  /// refuses the message, and is asked again in an older version.
  @inline(__always)
  var isDaring: Bool {
    if case .requestVote(let request) = self { request.isLeadershipTransfer } else { false }
  }

  /// The message in the form that this version supports.
  @inline(__always)
  package consuming func written(in version: WireVersion) -> Message {
    // Without this flag the message is an ordinary vote request.
    if case .requestVote(var request) = self, request.isLeadershipTransfer, !version.hasMembership {
      request.isLeadershipTransfer = false
      return .requestVote(request)
    }
    return version.hints ? self : withoutHint()
  }

  /// Whether this version has such a message.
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
