/// A message or stored value with a binary format of its own, such as the one that your service uses.
///
/// With it, values have the same size in the simulation as in reality, and a damaged message looks the same. Other values
/// are encoded as CBOR, from what `Codable` tells about them.
///
/// ```swift
/// struct Heartbeat: BinaryCodable {
///   var term: UInt8
///
///   init(term: UInt8) { self.term = term }
///
///   init(binary bytes: [UInt8]) throws {
///     guard bytes.count == 1 else { throw DamagedMessage() }
///     term = bytes[0]
///   }
///   func binary() -> [UInt8] { [term] }
/// }
/// ```
public protocol BinaryCodable: Codable {
  /// Decodes a value. The network can damage messages, so this must throw an error for bytes that are no value.
  init(binary bytes: [UInt8]) throws
  /// The encoded value. Equal values must have equal bytes.
  func binary() throws -> [UInt8]
  /// The kind of this message, which is one of `Node.messageKinds`; nil if there are no kinds.
  var messageKind: String? { get }
}

extension BinaryCodable {
  /// None, so that all messages are of one kind.
  public var messageKind: String? { nil }

  /// Decodes a value that is a part of another one.
  public init(from decoder: any Decoder) throws {
    try self.init(binary: try decoder.singleValueContainer().decode([UInt8].self))
  }
  /// Encodes a value that is a part of another one.
  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(try binary())
  }
}
