#if Certificates
import Crypto
import FaultlineIdentity
import SwiftASN1
import X509
import _CryptoExtras

/// An unverified certificate with parsed extensions.
final class ParsedCertificate: Sendable {
  private static let supportedExtensions: [ASN1ObjectIdentifier] = [
    .X509ExtensionID.basicConstraints, .X509ExtensionID.keyUsage, .X509ExtensionID.extendedKeyUsage,
    .X509ExtensionID.subjectAlternativeName, .X509ExtensionID.nameConstraints, .distributionPoints, .policies,
    .policyMappings,
    .policyConstraints, .inhibitAnyPolicy, .ocspNoCheck,
  ]

  let der: [UInt8]
  let certificate: Certificate
  let signed: SignedEnvelope
  /// The serial number as the content bytes of its ASN.1 INTEGER, including the sign.
  let serial: Bytes
  let issuer, subject: DirectoryName
  /// The issuer, subject and public key in their original encoding, used to compute the hashes in OCSP messages.
  let encodedIssuer, encodedSubject, keyBits: Bytes
  let validity: Validity
  let basicConstraints: BasicConstraints?
  let keyUsage: KeyUsage?
  let extendedKeyUsage: ExtendedKeyUsage?
  let alternativeNames: [Name]
  let nameConstraints: NameSubtrees?
  let policies: PolicyExtensions
  let distributionPoints, deltaPoints: [DistributionPoint]

  init(_ der: [UInt8]) throws {
    guard der.count <= 65_536 else { throw MalformedData("the certificate is larger than 64 KiB") }
    let node = try DER.parse(der)
    self.der = der
    certificate = try Certificate(derEncoded: node)
    var fields = try DERFieldReader(node)
    signed = try SignedEnvelope(&fields)
    fields = try DERFieldReader(signed.content)
    _ = try fields.explicit(0)
    serial = try fields.next().bytes(.integer)
    try signed.check(repeated: fields.next())
    let issuerNode = try fields.next()
    let times = try fields.next().children()
    let subjectNode = try fields.next()
    issuer = try DirectoryName(issuerNode)
    subject = try DirectoryName(subjectNode)
    encodedIssuer = issuerNode.encodedBytes
    encodedSubject = subjectNode.encodedBytes
    // `Certificate` already checked that the validity has two times and the key has two fields.
    validity = try Validity(from: times[0].time(), through: times[1].time())
    keyBits = try fields.next().children()[1].bytes().dropFirst()

    let extensions = certificate.extensions
    guard certificate.version == .v3 || extensions.isEmpty else {
      throw MalformedData("certificate extensions require X.509 version 3")
    }
    basicConstraints = try extensions.basicConstraints
    keyUsage = try extensions.keyUsage
    extendedKeyUsage = try extensions.extendedKeyUsage
    alternativeNames =
      try extensions.node(.X509ExtensionID.subjectAlternativeName)?.children(.sequence).map(Name.init) ?? []
    nameConstraints = try extensions.node(.X509ExtensionID.nameConstraints).map(NameSubtrees.init)
    policies = try PolicyExtensions(extensions)
    distributionPoints = try DistributionPoint.list(extensions.node(.distributionPoints), issuer: issuer)
    deltaPoints = try DistributionPoint.list(extensions.node(.freshestCRL), issuer: issuer)
  }

  var key: Certificate.PublicKey { certificate.publicKey }
  var isAuthority: Bool { basicConstraints ?? .notCertificateAuthority != .notCertificateAuthority }
  var isSelfIssued: Bool { issuer == subject }
  var unknownCriticalExtension: ASN1ObjectIdentifier? {
    certificate.extensions.criticalOID(besides: Self.supportedExtensions)
  }

  /// The size in bits of the certificate's RSA key if it is outside the accepted range, or nil if the key is
  /// acceptable. Smaller keys are too weak, and larger keys enable denial of service.
  var unacceptedKeySize: Int? {
    _RSA.Signing.PublicKey(key).map(\.keySizeInBits).flatMap { (2_048...8_192).contains($0) ? nil : $0 }
  }

  var responderURLs: [String] {
    (try? certificate.extensions.authorityInformationAccess)?.compactMap {
      if $0.method == .ocspServer, case .uniformResourceIdentifier(let url) = $0.location { url } else { nil }
    } ?? []
  }

  /// The names in this certificate that must satisfy the name constraints of its issuers.
  var constrainedNames: [Name] {
    let addresses = certificate.subject.joined().filter { $0.type == .RDNAttributeType.emailAddress }
    return alternativeNames + (subject.parts.isEmpty ? [] : [.directory(subject)])
      + addresses.map { .email(Bytes((String($0.value) ?? "").utf8)) }
  }

  func rejection(_ rule: VerificationError.Rule, _ depth: Int, _ detail: String) -> VerificationError {
    // Escape the subject: it is untrusted input that ends up in logs and terminals.
    let name = String("\(certificate.subject)".prefix(200)).debugDescription.dropFirst().dropLast()
    return VerificationError(rule, detail, depth: depth, subject: String(name))
  }

  /// Checks that this leaf certificate is a well-formed X.509-SVID and returns its SPIFFE ID (X509-SVID, sections
  /// 2, 4 and 5.2).
  func spiffeID() throws(VerificationError) -> SPIFFEID {
    let uris = alternativeNames.compactMap(\.uri)
    guard uris.count == 1 else {
      throw rejection(.spiffeProfile, 0, "found \(uris.count) URI names; expected exactly one")
    }
    let id: SPIFFEID
    do { id = try SPIFFEID(uris[0]) } catch { throw rejection(.spiffeProfile, 0, error.description) }
    guard !id.path.isEmpty else { throw rejection(.spiffeProfile, 0, "found \(id); expected an ID with a path") }
    guard !isAuthority else { throw rejection(.spiffeProfile, 0, "the leaf certificate is a CA") }
    guard let keyUsage, keyUsage.digitalSignature, !keyUsage.keyCertSign, !keyUsage.cRLSign else {
      throw rejection(.spiffeProfile, 0, "expected the key usage digitalSignature, without keyCertSign and cRLSign")
    }
    return id
  }
}

extension X509SVID {
  /// Extracts the ID and validity from a chain's leaf without verifying the chain. Use `Validator` for a peer's
  /// chain.
  public init(unverified chain: [[UInt8]]) throws(VerificationError) {
    let leaf = try Validator.parse(Array(chain.prefix(1)))[0]
    self.init(id: try leaf.spiffeID(), validity: leaf.validity, chain: chain)
  }
}
#endif
