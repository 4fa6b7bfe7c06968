import FaultlineCRDT
import FaultlineCompression

/// A message from one `Replicator` to another. It may be lost, duplicated, delayed and reordered.
public struct SyncMessage<State: CRDT>: Hashable, Sendable {
  @usableFromInline package enum Content: Hashable, Sendable {
    /// Changes that the receiver may lack, or the full state.
    case parcel(DeltaSync<Versioned<State>>.Parcel)
    /// Acknowledges that all deltas up to the sequence number `number` were stored. `of` identifies the incarnation
    /// of the peer that produced the deltas.
    case acknowledgement(number: UInt64, of: UInt32)
    /// Requests a digest of the receiver's state. A replica sends this if it does not know which deltas the
    /// receiver is missing, or if it has already discarded those deltas.
    case digestRequest
    case digest([UInt8])
  }

  /// The replica that sent the message.
  public let sender: ReplicaID
  /// The destination node. Other nodes ignore the message, because they may lack the preceding deltas.
  public let receiver: NodeID
  /// The version vector of all changes that the sender has persisted.
  @usableFromInline package let known: VersionVector
  @usableFromInline package let content: Content

  @inlinable package init(from sender: ReplicaID, to receiver: NodeID, known: VersionVector, _ content: Content) {
    self.sender = sender
    self.receiver = receiver
    self.known = known
    self.content = content
  }

  /// The wire tag: 0 for deltas, 1 for a full state, 2 for an acknowledgment, 3 for a digest request, and 4 for a
  /// digest.
  @inlinable package var kind: UInt8 {
    switch content {
    case .parcel(let parcel): parcel.receiver == nil ? 1 : 0
    case .acknowledgement: 2
    case .digestRequest: 3
    case .digest: 4
    }
  }

  /// Encodes the message.
  ///
  /// - Parameter compressed: whether a message of more than 256 bytes is compressed with zlib.
  @inlinable public func encoded(compressed: Bool = true) -> [UInt8] {
    var writer = WireWriter(capacity: 256)
    writer.write(kind)
    sender.encode(into: &writer)
    writer.write(receiver.rawValue)
    known.encode(into: &writer)
    switch content {
    case .parcel(let parcel): parcel.encode(into: &writer)
    case .acknowledgement(let number, let incarnation):
      writer.write(number)
      writer.write(incarnation)
    case .digestRequest: break
    case .digest(let digest): writer.write(digest)
    }
    let plain = writer.bytes
    return compressed && plain.count > 256 ? Self.compress(plain) : plain
  }

  @usableFromInline static func compress(_ plain: [UInt8]) -> [UInt8] {
    [plain, Frame.wrap(plain, as: "SYNC", level: 6)].min { $0.count < $1.count } ?? plain
  }

  /// Decodes a message, whether it is compressed or not.
  ///
  /// - Parameter limit: the maximum decompressed size in bytes.
  /// - Throws: if the bytes are not a valid message. Corruption inside a value can go undetected, so the transport
  ///   needs a checksum.
  public init(decoding bytes: [UInt8], limit: Int = 1 << 28) throws(WireError) {
    guard let plain = bytes.first == UInt8(ascii: "S") ? try? Frame.unwrap(bytes, as: "SYNC", limit: limit) : bytes
    else { throw WireError(position: 0, expected: "a valid compressed message within the size limit") }
    var reader = WireReader(plain)
    let kind = try reader.byte()
    sender = try ReplicaID.decode(from: &reader)
    receiver = NodeID(try reader.word32())
    known = try VersionVector.decode(from: &reader)
    switch kind {
    case 0, 1: content = .parcel(try .decode(isFullState: kind == 1, from: &reader))
    case 2: content = .acknowledgement(number: try reader.word64(), of: try reader.word32())
    case 3: content = .digestRequest
    case 4: content = .digest(try reader.string())
    default: throw WireError(position: 0, expected: "a replica message kind")
    }
    try reader.end()
  }
}
