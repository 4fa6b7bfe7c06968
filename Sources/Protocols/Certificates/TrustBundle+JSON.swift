#if Certificates
import Crypto
import FaultlineIdentity
import Foundation
import X509
import _CryptoExtras

extension TrustBundle {
  /// Parses a JWK set (SPIFFE Trust Domain and Bundle, section 4). Keys with an unknown type or use are ignored.
  ///
  /// - Parameter assumedUse: the use to assume for keys without a `use` field. This is needed because the Workload
  ///   API may omit the field from `jwt-svid` keys.
  public init(_ trustDomain: TrustDomain, json: [UInt8], assumedUse: String? = nil) throws(MalformedData) {
    guard let set = try? JSONDecoder().decode(KeySet.self, from: Data(json)) else {
      throw MalformedData("expected a JWK set")
    }
    self.init(trustDomain, x509Authorities: [], sequence: set.sequence ?? 0, refreshHint: set.refreshHint ?? 0)
    for key in set.keys where key.kty == "EC" || key.kty == "RSA" {
      switch key.use ?? assumedUse {
      case "x509-svid": if let root = key.x5c?.first { x509Authorities.append(Array(root)) }
      case "jwt-svid":
        guard let name = key.kid, let der = try? key.der else {
          throw MalformedData("a JWT key in the trust bundle is invalid or has no `kid`")
        }
        jwtAuthorities[name] = Array(der)
      default: break
      }
    }
  }

  /// Serializes the bundle as a JWK set.
  ///
  /// - Throws: if an authority cannot be parsed or its key is neither EC nor RSA.
  public func json() throws(MalformedData) -> [UInt8] {
    do {
      let keys =
        try x509Authorities.map { try WebKey(ParsedCertificate($0).key, use: "x509-svid", x5c: [Data($0)]) }
        + jwtAuthorities.sorted { $0.key < $1.key }.map {
          try WebKey(.init(derEncoded: $1), use: "jwt-svid", kid: $0)
        }
      let encoder = JSONEncoder()
      encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
      return Array(
        try encoder.encode(
          KeySet(
            keys: keys, sequence: sequence > 0 ? sequence : nil, refreshHint: refreshHint > 0 ? refreshHint : nil)))
    } catch { throw MalformedData(error) }
  }
}

private struct KeySet: Codable {
  enum CodingKeys: String, CodingKey {
    case keys, sequence = "spiffe_sequence", refreshHint = "spiffe_refresh_hint"
  }

  let keys: [WebKey]
  let sequence: UInt64?
  let refreshHint: Int64?
}

/// A public JSON Web Key (RFC 7517). Replaces the library's `JWK`, which lacks `use` and `x5c`.
private struct WebKey: Codable {
  var kty, use, kid, crv, x, y, n, e: String?
  var x5c: [Data]?

  init(_ key: Certificate.PublicKey, use: String, kid: String? = nil, x5c: [Data]? = nil) throws {
    self.use = use
    self.kid = kid
    self.x5c = x5c
    if let numbers = try _RSA.Signing.PublicKey(key)?.getKeyPrimitives() {
      kty = "RSA"
      n = numbers.modulus.base64URL
      e = numbers.publicExponent.base64URL
      return
    }
    let point = Data(key.subjectPublicKeyInfoBytes.dropFirst())
    guard let curve = [64: "P-256", 96: "P-384", 132: "P-521"][point.count] else {
      throw MalformedData("a key in the trust bundle is neither EC nor RSA")
    }
    kty = "EC"
    crv = curve
    x = point.prefix(point.count / 2).base64URL
    y = point.suffix(point.count / 2).base64URL
  }

  var der: Data? {
    get throws {
      func bytes(_ text: String?) -> Data { text.flatMap(Data.init(base64URL:)) ?? Data() }
      return switch (kty, crv) {
      case ("RSA", _): try _RSA.Signing.PublicKey(n: bytes(n), e: bytes(e)).derRepresentation
      case (_, "P-256"): try P256.Signing.PublicKey(rawRepresentation: bytes(x) + bytes(y)).derRepresentation
      case (_, "P-384"): try P384.Signing.PublicKey(rawRepresentation: bytes(x) + bytes(y)).derRepresentation
      case (_, "P-521"): try P521.Signing.PublicKey(rawRepresentation: bytes(x) + bytes(y)).derRepresentation
      default: nil
      }
    }
  }
}
#endif
