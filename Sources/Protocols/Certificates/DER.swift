#if Certificates
import Crypto
import FaultlineIdentity
import Foundation
import SwiftASN1
import X509

/// An error thrown for a certificate, key, CRL, OCSP message or trust bundle that is invalid or cannot be parsed.
public struct MalformedData: Error, Hashable, Sendable, CustomStringConvertible {
  public let description: String

  static let keySize = MalformedData("unsupported key size")

  init(_ description: String) { self.description = description }

  /// Wraps a library error, removing the source location from its description.
  init(_ error: any Error) {
    if let own = error as? MalformedData {
      self = own
    } else if case CryptoKitError.incorrectParameterSize = error {
      self = .keySize
    } else {
      self.init(String("\(error)".replacing(/\s\S+\.swift:\d+/, with: "").prefix(200)))
    }
  }
}

typealias Bytes = ArraySlice<UInt8>

/// Reads the fields of a constructed ASN.1 value in order.
struct DERFieldReader {
  private var rest: ArraySlice<ASN1Node>

  init(_ node: ASN1Node) throws { rest = try node.children(.sequence)[...] }

  mutating func next() throws -> ASN1Node {
    guard let node = rest.popFirst() else { throw MalformedData("a required ASN.1 field is missing") }
    return node
  }

  mutating func optional(_ tag: ASN1Identifier) -> ASN1Node? {
    rest.first?.identifier == tag ? rest.popFirst() : nil
  }

  /// Reads an optional, explicitly tagged field and returns its inner value.
  mutating func explicit(_ number: UInt) throws -> ASN1Node? { try optional(.context(number))?.onlyChild() }

  func end() throws {
    if !rest.isEmpty { throw MalformedData("an ASN.1 sequence has an unexpected trailing field") }
  }
}

extension ASN1Identifier {
  static func context(_ number: UInt) -> Self { Self(tagWithNumber: number, tagClass: .contextSpecific) }
}

extension ASN1Node {
  func children(_ tag: ASN1Identifier? = nil) throws -> [ASN1Node] {
    guard case .constructed(let nodes) = content, tag ?? identifier == identifier else { throw unexpected }
    return Array(nodes)
  }

  func onlyChild() throws -> ASN1Node {
    let nodes = try children()
    guard nodes.count == 1 else { throw unexpected }
    return nodes[0]
  }

  func bytes(_ tag: ASN1Identifier? = nil) throws -> Bytes {
    guard case .primitive(let bytes) = content, tag ?? identifier == identifier else { throw unexpected }
    return bytes
  }

  /// Decodes an implicitly tagged value, accepting any tag.
  func implicit<Value: DERImplicitlyTaggable>() throws -> Value {
    try Value(derEncoded: self, withIdentifier: identifier)
  }

  func time() throws -> UnixTime {
    var parts = tm()
    let fields: [Int]
    if identifier == .utcTime {
      let time = try UTCTime(derEncoded: self)
      fields = [time.year, time.month, time.day, time.hours, time.minutes, time.seconds]
    } else {
      let time = try GeneralizedTime(derEncoded: self)
      fields = [time.year, time.month, time.day, time.hours, time.minutes, time.seconds]
    }
    parts.tm_year = Int32(fields[0] - 1_900)
    parts.tm_mon = Int32(fields[1] - 1)
    parts.tm_mday = Int32(fields[2])
    parts.tm_hour = Int32(fields[3])
    parts.tm_min = Int32(fields[4])
    parts.tm_sec = Int32(fields[5])
    return UnixTime(timegm(&parts))
  }

  private var unexpected: MalformedData {
    MalformedData("an ASN.1 field with the tag \(identifier.tagNumber) has an unexpected type")
  }
}

extension Certificate.Extensions {
  /// Parses a sequence of extensions. The result is empty if `node` is nil.
  init(reading node: ASN1Node?) throws {
    try self.init(node?.children(.sequence).map(Certificate.Extension.init(derEncoded:)) ?? [])
  }

  func node(_ oid: ASN1ObjectIdentifier) throws -> ASN1Node? { try self[oid: oid].map { try DER.parse($0.value) } }

  func criticalOID(besides known: [ASN1ObjectIdentifier]) -> ASN1ObjectIdentifier? {
    first { $0.critical && !known.contains($0.oid) }?.oid
  }

  func rejectCritical(besides known: ASN1ObjectIdentifier...) throws {
    if let oid = criticalOID(besides: known) {
      throw MalformedData("the critical extension \(oid) is not supported")
    }
  }
}

/// A DER-encoded ASN.1 value.
struct DERValue {
  let bytes: [UInt8]

  init(raw bytes: some Sequence<UInt8>) { self.bytes = Array(bytes) }

  init(_ value: some DERSerializable) throws {
    var serializer = DER.Serializer()
    try serializer.serialize(value)
    bytes = serializer.serializedBytes
  }

  init(_ tag: ASN1Identifier, content: some Sequence<UInt8>) {
    var serializer = DER.Serializer()
    serializer.appendPrimitiveNode(identifier: tag) { $0 += content }
    bytes = serializer.serializedBytes
  }

  /// Encodes a constructed value, omitting nil fields.
  init(_ tag: ASN1Identifier = .sequence, of fields: [DERValue?]) {
    var serializer = DER.Serializer()
    serializer.appendConstructedNode(identifier: tag) {
      for case let field? in fields { $0.serializeRawBytes(field.bytes) }
    }
    bytes = serializer.serializedBytes
  }

  /// Encodes a time as GeneralizedTime or UTCTime.
  ///
  /// - Parameter isShort: whether years before 2050 have two digits, as in CRLs (RFC 5280, 5.1.2.4).
  init(time: UnixTime, isShort: Bool = false) {
    let digits = time.text.utf8.filter { !"-:T".utf8.contains($0) }
    let isShort = isShort && time < 2_524_608_000
    self.init(isShort ? .utcTime : .generalizedTime, content: digits.dropFirst(isShort ? 2 : 0))
  }

  func tagged(_ number: UInt) -> DERValue { DERValue(.context(number), of: [self]) }

  func asExtension(_ oid: ASN1ObjectIdentifier, critical: Bool = false) -> Certificate.Extension {
    Certificate.Extension(oid: oid, critical: critical, value: bytes[...])
  }
}

/// The signed content, algorithm and signature that begin a certificate, CRL or OCSP response.
struct SignedEnvelope {
  private static let algorithms: [ASN1ObjectIdentifier: Certificate.SignatureAlgorithm] = [
    .ecdsaWithSHA256: .ecdsaWithSHA256, "1.2.840.10045.4.3.3": .ecdsaWithSHA384,
    "1.2.840.10045.4.3.4": .ecdsaWithSHA512,
    "1.2.840.113549.1.1.11": .sha256WithRSAEncryption, "1.2.840.113549.1.1.12": .sha384WithRSAEncryption,
    "1.2.840.113549.1.1.13": .sha512WithRSAEncryption, "1.3.101.112": .ed25519,
  ]

  let content: ASN1Node
  let oid: ASN1ObjectIdentifier
  private let identifier: Bytes
  private let signature: ASN1BitString

  init(_ fields: inout DERFieldReader) throws {
    content = try fields.next()
    let algorithm = try fields.next()
    var parts = try DERFieldReader(algorithm)
    oid = try ASN1ObjectIdentifier(derEncoded: parts.next())
    identifier = algorithm.encodedBytes
    signature = try ASN1BitString(derEncoded: fields.next())
  }

  /// True if the signature algorithm is allowed. SHA-1 and MD5 are not allowed.
  var hasAcceptedAlgorithm: Bool { Self.algorithms[oid] != nil }

  /// Checks that the algorithm inside the signed content matches the outer one (RFC 5280, 4.1.1.2).
  func check(repeated algorithm: ASN1Node) throws {
    if algorithm.encodedBytes != identifier {
      throw MalformedData("the inner and outer signature algorithms differ")
    }
  }

  func isSigned(by key: Certificate.PublicKey) -> Bool {
    guard let algorithm = Self.algorithms[oid], signature.paddingBits == 0 else { return false }
    return key.isValidSignature(signature.bytes, for: content.encodedBytes, signatureAlgorithm: algorithm)
  }
}

extension ASN1ObjectIdentifier {
  static let ecdsaWithSHA256: Self = "1.2.840.10045.4.3.2", sha1: Self = "1.3.14.3.2.26",
    sha256: Self = "2.16.840.1.101.3.4.2.1"
  static let crlNumber: Self = "2.5.29.20", reasonCode: Self = "2.5.29.21", deltaCRLIndicator: Self = "2.5.29.27"
  static let issuingDistributionPoint: Self = "2.5.29.28", distributionPoints: Self = "2.5.29.31",
    freshestCRL: Self = "2.5.29.46"
  static let policies: Self = "2.5.29.32", anyPolicy: Self = "2.5.29.32.0", policyMappings: Self = "2.5.29.33"
  static let policyConstraints: Self = "2.5.29.36", inhibitAnyPolicy: Self = "2.5.29.54"
  static let ocspBasic: Self = "1.3.6.1.5.5.7.48.1.1", ocspNonce: Self = "1.3.6.1.5.5.7.48.1.2",
    ocspNoCheck: Self = "1.3.6.1.5.5.7.48.1.5"
}

extension UnixTime {
  var date: Date { Date(timeIntervalSince1970: Double(self)) }
  /// The time in ISO 8601 format, such as `2030-01-01T00:00:00Z`.
  package var text: String { date.formatted(.iso8601) }
}

/// The PEM text encoding of certificates, CRLs and keys (RFC 7468).
public enum PEM {
  /// Parses PEM blocks or concatenated DER values, and returns the DER bytes of each.
  public static func decode(_ bytes: [UInt8]) throws(MalformedData) -> [[UInt8]] {
    guard bytes.first != 0x30 else { return try split(bytes) }
    let blocks = try? PEMDocument.parseMultiple(pemString: String(decoding: bytes, as: UTF8.self))
    guard let blocks, !blocks.isEmpty else { throw MalformedData("expected PEM or DER data") }
    return blocks.map(\.derBytes)
  }

  public static func encode(_ values: [[UInt8]], label: String = "CERTIFICATE") -> String {
    values.map { PEMDocument(type: label, derBytes: $0).pemString + "\n" }.joined()
  }

  private static func split(_ bytes: [UInt8]) throws(MalformedData) -> [[UInt8]] {
    do {
      return try DER.parse(DERValue(of: [DERValue(raw: bytes)]).bytes).children().map { Array($0.encodedBytes) }
    } catch {
      throw MalformedData(error)
    }
  }
}
#endif
