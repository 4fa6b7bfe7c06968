#if Live
import Crypto
import FaultlineCertificates
import Foundation
import SwiftASN1
import X509

/// A JSON message of SPIRE's `x509pop` attestor (pkg/common/plugin/x509pop), for P-256 keys. The node signs the
/// server's nonce followed by its own nonce.
struct ProofOfPossession: Codable {
  struct Signature: Codable {
    var nonce = Data((0..<32).map { _ in UInt8.random(in: 0...255) })
    var r, s: Data?
  }

  enum CodingKeys: String, CodingKey {
    case certificates, hash, signature = "ecdsa_signature"
  }

  /// The node's certificate chain, sent in its first message.
  var certificates: [Data]?
  /// The nonce of a challenge, or the nonce and signature of a response.
  var signature: Signature?
  /// The hash function that a challenge asks for; nil for SHA-256.
  var hash: String?

  static func decode(_ json: Data) -> Self { (try? JSONDecoder().decode(Self.self, from: json)) ?? Self() }

  func response(signedBy key: SigningKey) throws -> Self {
    guard let challenge = signature?.nonce, challenge.count == 32, [nil, "sha256", "sha384"].contains(hash) else {
      throw LiveError(.invalidArgument, "the server's x509pop challenge is invalid")
    }
    var response = Signature()
    let nonces = challenge + response.nonce
    let signed =
      try hash == "sha384" ? key.key.signature(for: SHA384.hash(data: nonces)) : key.key.signature(for: nonces)
    let numbers = signed.rawRepresentation
    response.r = numbers.prefix(32)
    response.s = numbers.suffix(32)
    return Self(signature: response)
  }

  func isValidResponse(_ challenge: [UInt8], for certificate: [UInt8]) -> Bool {
    guard let signature, signature.nonce.count == 32, let r = signature.r, let s = signature.s,
      max(r.count, s.count) <= 32,
      let key = try? P256.Signing.PublicKey(Certificate(derEncoded: certificate).publicKey)
    else { return false }
    let numbers = try? P256.Signing.ECDSASignature(
      rawRepresentation: Data([r, s].flatMap { Data(count: 32 - $0.count) + $0 }))
    return numbers.map { key.isValidSignature($0, for: challenge + Array(signature.nonce)) } ?? false
  }
}
#endif
