import FaultlineNode
import FaultlinePrimitives
import FaultlineReplication

/// A message between two replicas.
public struct ReplicaMessage: WireMessage, Hashable {
  /// The message content, boxed because the runtime moves each message many times.
  private let boxed: Boxed<SyncMessage<SharedObjects>>
  private let bytes: [UInt8]

  package init(_ content: SyncMessage<SharedObjects>) {
    self.init(content, bytes: content.encoded(compressed: false))
  }

  private init(_ content: SyncMessage<SharedObjects>, bytes: [UInt8]) {
    boxed = Boxed(content)
    self.bytes = bytes
  }

  package var content: SyncMessage<SharedObjects> { boxed.value }

  public static let kinds: [StaticString] = ["Delta", "State", "Acknowledgement", "DigestRequest", "Digest"]

  public var kind: UInt8 { content.kind }
  public var wireSize: Int { 5 + bytes.count }

  public func encode(into writer: inout WireWriter) {
    writer.write(kind)
    writer.write(bytes)
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> ReplicaMessage {
    let kind = try reader.byte()
    let bytes = try reader.string()
    try reader.end()
    let message = ReplicaMessage(try SyncMessage(decoding: bytes), bytes: bytes)
    guard message.kind == kind else {
      throw WireError(position: 0, expected: "a message kind that matches the content")
    }
    return message
  }

  public func fold(into digest: inout Digest) { digest.fold(bytes: bytes) }

  public var summary: String {
    switch content.content {
    case .parcel(let parcel):
      let known = parcel.state.known.entries.map { "\($0.replica.node.name) to \($0.count)" }
      let values = parcel.state.state.details(of: SharedObject.allCases).filter {
        !["0", "", "empty"].contains($0.value)
      }
      return
        (["up to \(parcel.number) of incarnation \(parcel.incarnation)"]
        + ["version \(known.isEmpty ? "empty" : known.joined(separator: ", "))"]
        + values.map { "\($0.name) \($0.value)" }).joined(separator: ", ")
    case .acknowledgement(let number, let incarnation): return "\(number) of incarnation \(incarnation)"
    case .digestRequest: return ""
    case .digest(let digest): return "\(digest.count) bytes"
    }
  }
}

/// An on-disk record that contains a delta or a full snapshot.
public struct ReplicaRecord: StoredRecord, Hashable {
  /// The record content, boxed because storing it inline would increase the size of every effect.
  private let boxed: Boxed<Versioned<SharedObjects>>

  package init(_ content: Versioned<SharedObjects>) { boxed = Boxed(content) }

  package var content: Versioned<SharedObjects> { boxed.value }

  public var storedSize: Int { content.wireSize }

  public func fold(into digest: inout Digest) { content.fold(into: &digest) }
}
