#if Certificates
import FaultlineIdentity
import Foundation
import JWTKit

extension JWTSVID {
  /// Signs the claims with ES256 and returns the token.
  public func token(signedBy key: SigningKey, keyID: String) async throws -> String {
    let keys = await JWTKeyCollection().add(
      ecdsa: try ES256PrivateKey(backing: key.key), kid: JWKIdentifier(string: keyID))
    let claims = Claims(
      sub: id, aud: Audience(names: audience), exp: Double(validity.notAfter) + 1, iat: Double(validity.notBefore))
    return try await keys.sign(claims, kid: JWKIdentifier(string: keyID))
  }

  /// Validates a token (JWT-SVID, section 4). The signing key must be in the bundle of the subject's trust domain.
  public init(validating token: String, audience: String, trusting bundles: [TrustBundle], at now: UnixTime)
    async throws(VerificationError)
  {
    // The library's parser traps on a large number in the header, and takes minutes for deeply nested lists.
    let parts = token.utf8.count <= 65_536 ? token.split(separator: ".", omittingEmptySubsequences: false) : []
    let bytes = parts.compactMap { part in Data(base64URL: part).flatMap { $0.base64URL == part ? $0 : nil } }
    guard parts.count == 3, bytes.count == 3, let header = try? JSONDecoder().decode(Header.self, from: bytes[0]),
      let claims = try? JSONDecoder().decode(Claims.self, from: bytes[1]),
      abs(claims.exp) < 1e15, abs(claims.nbf ?? 0) < 1e15
    else { throw VerificationError(.malformed, "expected a JWT with `aud`, `exp`, and a SPIFFE ID as `sub`") }
    guard header.crit == nil, header.typ == nil || header.typ == "JWT" || header.typ == "JOSE"
    else {
      throw VerificationError(.malformed, "the JWT header must omit `crit`, and its `typ` must be JWT or JOSE")
    }
    let domain = claims.sub.trustDomain
    guard let bundle = bundles.first(where: { $0.trustDomain == domain }) else {
      throw VerificationError(.trustDomain, "no trust bundle for \(domain)")
    }
    guard let key = header.kid.flatMap({ bundle.jwtAuthorities[$0] }) else {
      throw VerificationError(.unknownIssuer, "the bundle of \(domain) has no key with the token's `kid`")
    }
    guard let keys = try? await Self.keys(PEM.encode([key], label: "PUBLIC KEY"), algorithm: header.alg ?? "")
    else {
      throw VerificationError(.algorithm, "the JWT must use an ES, RS or PS algorithm that matches the key")
    }
    guard (try? await keys.getKey().verify(bytes[2], signs: Array("\(parts[0]).\(parts[1])".utf8))) == true else {
      throw VerificationError(.signature, "the JWT signature is invalid")
    }
    let validity = Validity(
      from: UnixTime((claims.nbf ?? 0).rounded(.up)), through: UnixTime(claims.exp.rounded(.up)) - 1)
    self.init(id: claims.sub, audience: claims.aud.names, validity: validity)
    try check(audience: audience, at: now)
  }

  /// Returns a token's claims as JSON, without validating the token.
  package static func payload(of token: String) -> Data? {
    token.split(separator: ".").dropFirst().first.flatMap(Data.init(base64URL:))
  }

  private static func keys(_ pem: String, algorithm: String) async throws -> JWTKeyCollection? {
    let digests: [Substring: DigestAlgorithm] = ["256": .sha256, "384": .sha384, "512": .sha512]
    guard let digest = digests[algorithm.dropFirst(2)] else { return nil }
    let keys = JWTKeyCollection()
    return switch (algorithm.prefix(2), algorithm.dropFirst(2)) {
    case ("ES", "256"): try await keys.add(ecdsa: ES256PublicKey(pem: pem))
    case ("ES", "384"): try await keys.add(ecdsa: ES384PublicKey(pem: pem))
    case ("ES", "512"): try await keys.add(ecdsa: ES512PublicKey(pem: pem))
    case ("RS", _): try await keys.add(rsa: Insecure.RSA.PublicKey(pem: pem), digestAlgorithm: digest)
    case ("PS", _): try await keys.add(pss: Insecure.RSA.PublicKey(pem: pem), digestAlgorithm: digest)
    default: nil
    }
  }
}

private struct Header: Decodable {
  let alg, kid, typ: String?
  let crit: [String]?
}

private struct Claims: JWTPayload {
  var sub: SPIFFEID
  var aud: Audience
  var exp: Double
  var iat, nbf: Double?

  /// Does nothing. `JWTSVID.check` verifies the claims against a caller-supplied time.
  func verify(using algorithm: some JWTAlgorithm) {}
}

/// The `aud` claim, either a string or a list. Replaces the library's `AudienceClaim`, which traps on an empty
/// list.
private struct Audience: Codable {
  let names: [String]

  init(names: [String]) { self.names = names }
  init(from decoder: any Decoder) throws { names = try (try? [String](from: decoder)) ?? [String(from: decoder)] }
  func encode(to encoder: any Encoder) throws { try names.encode(to: encoder) }
}

extension Data {
  init?(base64URL text: some StringProtocol) {
    self.init(
      base64Encoded: String(text).replacing("-", with: "+").replacing("_", with: "/")
        + "===".prefix((4 - text.utf8.count % 4) % 4))
  }

  var base64URL: String {
    base64EncodedString().replacing("+", with: "-").replacing("/", with: "_").replacing("=", with: "")
  }
}
#endif
