#if Certificates
import Crypto
import FaultlineIdentity
import SwiftASN1
import X509
import _CryptoExtras

/// A certificate whose extensions have been read. Nothing about it is verified.
final class ParsedCertificate: Sendable {
  private static let understood: [ASN1ObjectIdentifier] = [
    .X509ExtensionID.basicConstraints, .X509ExtensionID.keyUsage, .X509ExtensionID.extendedKeyUsage,
    .X509ExtensionID.subjectAlternativeName, .X509ExtensionID.nameConstraints, .distributionPoints, .policies,
    .policyMappings,
    .policyConstraints, .inhibitAnyPolicy, .ocspNoCheck,
  ]

  let der: [UInt8]
  let certificate: Certificate
  let signed: Signed
  /// The content of the INTEGER, and so with its sign.
  let serial: Bytes
  let issuer, subject: DirectoryName
  /// As they are encoded, which is what OCSP hashes.
  let encodedIssuer, encodedSubject, keyBits: Bytes
  let validity: Validity
  let basicConstraints: BasicConstraints?
  let keyUsage: KeyUsage?
  let extendedKeyUsage: ExtendedKeyUsage?
  let alternativeNames: [Name]
  let nameConstraints: Subtrees?
  let policies: PolicyExtensions
  let distributionPoints, deltaPoints: [DistributionPoint]

  init(_ der: [UInt8]) throws {
    guard der.count <= 65_536 else { throw MalformedData("the certificate is larger than 64 KiB") }
    let node = try DER.parse(der)
    (self.der, certificate) = (der, try Certificate(derEncoded: node))
    var fields = try Fields(node)
    signed = try Signed(&fields)
    fields = try Fields(signed.content)
    _ = try fields.explicit(0)
    serial = try fields.next().bytes(.integer)
    try signed.check(repeated: fields.next())
    let (issuerNode, times, subjectNode) = try (fields.next(), fields.next().children(), fields.next())
    (issuer, subject) = try (DirectoryName(issuerNode), DirectoryName(subjectNode))
    (encodedIssuer, encodedSubject) = (issuerNode.encodedBytes, subjectNode.encodedBytes)
    // `Certificate` has checked that there are two times, and that a key has two fields.
    validity = try Validity(from: times[0].time(), through: times[1].time())
    keyBits = try fields.next().children()[1].bytes().dropFirst()

    let extensions = certificate.extensions
    guard certificate.version == .v3 || extensions.isEmpty else { throw MalformedData("extensions need version 3") }
    (basicConstraints, keyUsage, extendedKeyUsage) = try (
      extensions.basicConstraints, extensions.keyUsage, extensions.extendedKeyUsage
    )
    alternativeNames =
      try extensions.node(.X509ExtensionID.subjectAlternativeName)?.children(.sequence).map(Name.init) ?? []
    nameConstraints = try extensions.node(.X509ExtensionID.nameConstraints).map(Subtrees.init)
    policies = try PolicyExtensions(extensions)
    distributionPoints = try DistributionPoint.list(extensions.node(.distributionPoints), issuer: issuer)
    deltaPoints = try DistributionPoint.list(extensions.node(.freshestCRL), issuer: issuer)
  }

  var key: Certificate.PublicKey { certificate.publicKey }
  var isAuthority: Bool { basicConstraints ?? .notCertificateAuthority != .notCertificateAuthority }
  var isSelfIssued: Bool { issuer == subject }
  var unknownCriticalExtension: ASN1ObjectIdentifier? {
    certificate.extensions.criticalOID(besides: Self.understood)
  }

  /// The size of an RSA key that is too weak, or so large that it could be used to waste time.
  var unacceptedKeySize: Int? {
    _RSA.Signing.PublicKey(key).map(\.keySizeInBits).flatMap { (2_048...8_192).contains($0) ? nil : $0 }
  }

  var responderURLs: [String] {
    (try? certificate.extensions.authorityInformationAccess)?.compactMap {
      if $0.method == .ocspServer, case .uniformResourceIdentifier(let url) = $0.location { url } else { nil }
    } ?? []
  }

  /// The names that name constraints apply to.
  var constrainedNames: [Name] {
    let addresses = certificate.subject.joined().filter { $0.type == .RDNAttributeType.emailAddress }
    return alternativeNames + (subject.parts.isEmpty ? [] : [.directory(subject)])
      + addresses.map { .email(Bytes((String($0.value) ?? "").utf8)) }
  }

  func refusal(_ rule: Refusal.Rule, _ depth: Int, _ detail: String) -> Refusal {
    // The subject comes from a peer, and goes to logs and terminals.
    let name = String("\(certificate.subject)".prefix(200)).debugDescription.dropFirst().dropLast()
    return Refusal(rule, detail, depth: depth, subject: String(name))
  }

  /// The ID of a leaf (X509-SVID, sections 2, 4 and 5.2).
  func spiffeID() throws(Refusal) -> SPIFFEID {
    let uris = alternativeNames.compactMap(\.uri)
    guard uris.count == 1 else {
      throw refusal(.spiffeProfile, 0, "found \(uris.count) URI names; expected exactly one")
    }
    let id: SPIFFEID
    do { id = try SPIFFEID(uris[0]) } catch { throw refusal(.spiffeProfile, 0, error.description) }
    guard !id.path.isEmpty else { throw refusal(.spiffeProfile, 0, "found \(id); expected an ID with a path") }
    guard !isAuthority else { throw refusal(.spiffeProfile, 0, "the leaf is a CA") }
    guard let keyUsage, keyUsage.digitalSignature, !keyUsage.keyCertSign, !keyUsage.cRLSign else {
      throw refusal(.spiffeProfile, 0, "expected the key usage digitalSignature, without keyCertSign and cRLSign")
    }
    return id
  }
}

extension X509SVID {
  /// Reads the ID and the validity from the leaf of a chain that is one's own. Use `Validator` for that of a peer.
  public init(unverified chain: [[UInt8]]) throws(Refusal) {
    let leaf = try Validator.parse(Array(chain.prefix(1)))[0]
    self.init(id: try leaf.spiffeID(), validity: leaf.validity, chain: chain)
  }
}
#endif
