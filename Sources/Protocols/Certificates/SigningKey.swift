#if Certificates
import Crypto
import Foundation
import FaultlineIdentity
import SwiftASN1
import X509

/// A private key on the curve P-256. Printing or dumping it shows nothing of it.
public struct SigningKey: Sendable, CustomStringConvertible, CustomReflectable {
  package let key: P256.Signing.PrivateKey

  /// Generates a key.
  public init() { key = P256.Signing.PrivateKey() }

  /// - Parameter der: PKCS #8 or SEC 1.
  public init(der: [UInt8]) throws(MalformedData) {
    guard let key = try? P256.Signing.PrivateKey(derRepresentation: der) else {
      throw MalformedData("expected an unencrypted key on P-256")
    }
    self.key = key
  }

  /// The secret, in PKCS #8.
  public var der: [UInt8] { Array(key.derRepresentation) }
  public var publicKey: Certificate.PublicKey { Certificate.PublicKey(key.publicKey) }
  public var description: String { "(private key)" }
  public var customMirror: Mirror { Mirror(self, children: []) }

  /// The content, the algorithm and the signature, with which a certificate, a CRL and an OCSP response begin.
  func sign(_ content: Encoded) throws -> [Encoded] {
    [
      content, Self.algorithm,
      Encoded(.bitString, content: try [0] + key.signature(for: content.bytes).derRepresentation),
    ]
  }

  static let algorithm = Encoded(of: [try! Encoded(ASN1ObjectIdentifier.ecdsaWithSHA256)])
}

/// A request for a certificate (RFC 2986).
package struct SigningRequest {
  package let key: Certificate.PublicKey
  package let ids: [SPIFFEID]
  package let dnsNames: [String]

  /// - Throws: if the request cannot be read, or is not signed by its own key.
  package init(_ der: [UInt8]) throws(MalformedData) {
    do {
      let request = try CertificateSigningRequest(derEncoded: der)
      guard request.publicKey.isValidSignature(request.signature, for: request) else {
        throw MalformedData("its signature is wrong")
      }
      let names =
        try request.attributes.extensionRequest?.extensions.subjectAlternativeNames ?? SubjectAlternativeNames()
      key = request.publicKey
      ids = try names.compactMap {
        if case .uniformResourceIdentifier(let uri) = $0 { try SPIFFEID(uri) } else { nil }
      }
      dnsNames = names.compactMap { if case .dnsName(let name) = $0 { name } else { nil } }
    } catch { throw MalformedData("the signing request cannot be used: \(MalformedData(error))") }
  }

  package static func encode(for key: SigningKey, id: SPIFFEID? = nil, dnsNames: [String] = []) throws -> [UInt8] {
    let names = try id.map { try Certificate.Extensions([.alternativeNames($0, dnsNames)]) }
    let attributes =
      try names.map { [try CertificateSigningRequest.Attribute(ExtensionRequest(extensions: $0))] } ?? []
    let request = try CertificateSigningRequest(
      version: .v1, subject: DistinguishedName(), privateKey: .init(key.key), attributes: .init(attributes),
      signatureAlgorithm: .ecdsaWithSHA256)
    return try Encoded(request).bytes
  }

  package static func check(dnsNames: [String]) throws(MalformedData) {
    if let name = dnsNames.first(where: { $0.utf8.count > 253 || !Bytes($0.utf8).isHost(allowing: "*") }) {
      throw MalformedData("found \(String(name.prefix(80)).debugDescription); expected a DNS name")
    }
    guard dnsNames.count <= 100 else { throw MalformedData("expected at most 100 DNS names") }
  }
}

extension Certificate.Extension {
  static func alternativeNames(_ id: SPIFFEID, _ dnsNames: [String] = []) throws -> Self {
    try SigningRequest.check(dnsNames: dnsNames)
    return try Self(
      SubjectAlternativeNames([.uniformResourceIdentifier("\(id)")] + dnsNames.map { .dnsName($0) }),
      critical: false)
  }
}
#endif
