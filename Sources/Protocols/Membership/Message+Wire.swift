import FaultlinePrimitives

/// The wire format: fixed-width fields in declaration order, a one-byte update count, and nine bytes per update. If
/// the high bit of an update's status is set, a four-byte accuser follows. The program that embeds the protocol
/// encodes the message kind separately, together with its own kinds.
extension Membership.Message {
  public static let kinds: [StaticString] = ["Ping", "Ack", "PingRequest"]

  public var kind: UInt8 { form.rawValue }

  /// The exact number of bytes that `encode` writes.
  public var wireSize: Int { updates.reduce(13) { $0 + ($1.accuser == nil ? 9 : 13) } }

  /// Serializes the message.
  ///
  /// - Precondition: the message has at most 255 updates.
  public func encode(into writer: inout WireWriter) {
    writer.write(sequence)
    writer.write(initiator.rawValue)
    writer.write(target.rawValue)
    writer.write(UInt8(updates.count))
    for update in updates {
      writer.write(update.node.rawValue)
      writer.write(update.incarnation)
      writer.write(update.status.rawValue | (update.accuser == nil ? 0 : 0x80))
      if let accuser = update.accuser { writer.write(accuser.rawValue) }
    }
  }

  public static func decode(kind: UInt8, from reader: inout WireReader) throws(WireError) -> Membership.Message {
    guard let form = Form(rawValue: kind) else {
      throw WireError(position: reader.position, expected: "a membership message kind")
    }
    let sequence = try reader.word32()
    let initiator = NodeID(try reader.word32())
    let target = NodeID(try reader.word32())
    var updates: [Membership.Update] = []
    for _ in 0..<(try reader.byte()) {
      let node = NodeID(try reader.word32())
      let incarnation = try reader.word32()
      let position = reader.position
      let byte = try reader.byte()
      guard let status = byte == 0x81 ? .suspect : Membership.Status(rawValue: byte) else {
        throw WireError(position: position, expected: "alive, suspect or dead")
      }
      let accuser = byte == 0x81 ? NodeID(try reader.word32()) : nil
      let update = Membership.Update(node, status, incarnation: incarnation).accused(by: accuser)
      guard update.accuser == accuser else {
        throw WireError(position: position, expected: "an accuser below 65,535")
      }
      updates.append(update)
    }
    return Membership.Message(form, sequence: sequence, initiator: initiator, target: target, updates: updates)
  }

  public func fold(into digest: inout Digest) {
    digest.fold(UInt64(sequence) << 8 | UInt64(kind), UInt64(initiator.rawValue) << 32 | UInt64(target.rawValue))
    digest.fold(UInt64(updates.count))
    for update in updates { update.fold(into: &digest) }
  }

  /// A human-readable description of the payload, printed after the message kind.
  public var summary: String {
    let probe = "\(sequence) of \(initiator.name) for \(target.name)"
    return updates.isEmpty ? probe : probe + ": " + updates.map(\.summary).joined(separator: ", ")
  }
}

extension Membership.Update {
  public func fold(into digest: inout Digest) {
    digest.fold(
      UInt64(node.rawValue) | UInt64(accuser.map { $0.rawValue + 1 } ?? 0) << 32,
      UInt64(incarnation) << 8 | UInt64(status.rawValue))
  }

  /// A description of the member, its status and its incarnation, such as `n3 suspect in 4`.
  public var summary: String { "\(node.name) \(status) in \(incarnation)" }
}
