/// A message or stored value with a custom binary format, such as your service's wire format.
///
/// Conforming values have their real size in the simulation, and message corruption affects their real encoding.
/// All other values are encoded as CBOR through `Codable`.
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
  /// Decodes a value. Must throw for invalid bytes, because the network can corrupt messages.
  init(binary bytes: [UInt8]) throws
  /// The encoded value. Equal values must have equal bytes.
  func binary() throws -> [UInt8]
  /// The kind of this message, which is one of `Node.messageKinds`; nil if there are no kinds.
  var messageKind: String? { get }
}

extension BinaryCodable {
  /// Returns nil by default, so that all messages have the same kind.
  public var messageKind: String? { nil }

  /// Decodes a value that is nested in another `Codable` value.
  public init(from decoder: any Decoder) throws {
    try self.init(binary: try decoder.singleValueContainer().decode([UInt8].self))
  }
  /// Encodes a value that is nested in another `Codable` value.
  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(try binary())
  }
}
