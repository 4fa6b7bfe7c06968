#if Certificates
import Crypto
import FaultlineIdentity
import Foundation
import SwiftASN1
import X509

/// A P-256 private key. The key material is redacted when printed or dumped.
public struct SigningKey: Sendable, CustomStringConvertible, CustomReflectable {
  package let key: P256.Signing.PrivateKey

  /// Generates a random P-256 private key.
  public init() { key = P256.Signing.PrivateKey() }

  /// Parses a DER-encoded key in PKCS #8 or SEC 1 format.
  public init(der: [UInt8]) throws(MalformedData) {
    guard let key = try? P256.Signing.PrivateKey(derRepresentation: der) else {
      throw MalformedData("expected an unencrypted P-256 key")
    }
    self.key = key
  }

  /// The private key in PKCS #8 format.
  public var der: [UInt8] { Array(key.derRepresentation) }
  public var publicKey: Certificate.PublicKey { Certificate.PublicKey(key.publicKey) }
  public var description: String { "(private key)" }
  public var customMirror: Mirror { Mirror(self, children: []) }

  /// Signs `content` and returns the content, algorithm and signature fields that begin a certificate, CRL or OCSP
  /// response.
  func sign(_ content: DERValue) throws -> [DERValue] {
    [
      content, Self.algorithm,
      DERValue(.bitString, content: try [0] + key.signature(for: content.bytes).derRepresentation),
    ]
  }

  static let algorithm = DERValue(of: [try! DERValue(ASN1ObjectIdentifier.ecdsaWithSHA256)])
}

/// A certificate signing request (RFC 2986).
package struct SigningRequest {
  package let key: Certificate.PublicKey
  package let ids: [SPIFFEID]
  package let dnsNames: [String]

  /// Parses and verifies a DER-encoded signing request.
  ///
  /// - Throws: if the request cannot be parsed or is not signed by its own key.
  package init(_ der: [UInt8]) throws(MalformedData) {
    do {
      let request = try CertificateSigningRequest(derEncoded: der)
      guard request.publicKey.isValidSignature(request.signature, for: request) else {
        throw MalformedData("the signature is invalid")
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
    return try DERValue(request).bytes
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
