#if Certificates
import FaultlineIdentity
import SwiftASN1
import X509

/// A root or intermediate CA and its private key. Issued certificates are not tracked.
///
///     let root = try CertificateAuthority(rootOf: domain, name: "root", validity: year)
///     let issuer = try root.intermediate(name: "issuer", validity: day)
///     let svid = try issuer.issue(id, for: SigningKey().publicKey, validity: hour)
public struct CertificateAuthority: Sendable {
  /// The URLs of the OCSP responders and CRLs that publish revocation status.
  public struct Publication: Hashable, Sendable {
    public var responders: [String], crls: [String], deltaCRLs: [String]

    public init(responders: [String] = [], crls: [String] = [], deltaCRLs: [String] = []) {
      self.responders = responders
      self.crls = crls
      self.deltaCRLs = deltaCRLs
    }
  }

  private static let leafName = try! DistinguishedName { OrganizationName("SPIFFE") }
  private static let leafExtensions: [Certificate.Extension] = try! [
    .init(BasicConstraints.notCertificateAuthority, critical: true),
    .init(KeyUsage(digitalSignature: true), critical: true),
    .init(ExtendedKeyUsage([.serverAuth, .clientAuth]), critical: false),
  ]

  public let trustDomain: TrustDomain
  public let key: SigningKey
  /// The DER-encoded chain from this CA's certificate to the root.
  public let chain: [[UInt8]]
  /// The revocation URLs to embed in subsequently issued certificates.
  public var publication = Publication()
  let parsed: ParsedCertificate
  /// The authority key identifier extension for the certificates and CRLs that this CA signs.
  let keyIdentifier: Certificate.Extension

  /// Restores a CA from its certificate chain and key.
  ///
  /// - Throws: if the first certificate is not a CA certificate for `key`.
  public init(_ trustDomain: TrustDomain, chain: [[UInt8]], key: SigningKey) throws {
    self.trustDomain = trustDomain
    self.chain = chain
    self.key = key
    parsed = try ParsedCertificate(chain.first ?? [])
    guard parsed.isAuthority, parsed.key == key.publicKey else {
      throw MalformedData("expected a CA certificate that matches the key")
    }
    let identifier =
      try parsed.certificate.extensions.subjectKeyIdentifier ?? SubjectKeyIdentifier(hash: parsed.key)
    keyIdentifier = try .init(AuthorityKeyIdentifier(keyIdentifier: identifier.keyIdentifier), critical: false)
  }

  /// Creates a self-signed root CA with a new key.
  public init(rootOf trustDomain: TrustDomain, name: String, validity: Validity) throws {
    let key = SigningKey()
    let name = try DistinguishedName { CommonName(name) }
    let extensions = try Self.authorityExtensions(trustDomain, key.publicKey, pathLength: nil)
    try self.init(
      trustDomain, chain: [key.certify(key.publicKey, name, issuer: name, Self.newSerial(), validity, extensions)],
      key: key)
  }

  /// A trust bundle that contains only this CA's root.
  public var bundle: TrustBundle { TrustBundle(trustDomain, x509Authorities: chain.suffix(1)) }

  /// Returns a random, nonzero certificate serial number.
  public static func newSerial() -> UInt64 { .random(in: 1 ... .max) }

  /// Creates an intermediate CA with a new key, signed by this CA.
  ///
  /// - Parameter pathLength: the maximum number of CAs below the new one, or nil for no limit.
  public func intermediate(name: String, serial: UInt64 = newSerial(), validity: Validity, pathLength: Int? = 0)
    throws -> CertificateAuthority
  {
    let key = SigningKey()
    let extensions = try Self.authorityExtensions(trustDomain, key.publicKey, pathLength: pathLength)
    let certificate = try certify(
      key.publicKey, DistinguishedName { CommonName(name) }, serial, validity, extensions)
    return try CertificateAuthority(trustDomain, chain: [certificate] + chain, key: key)
  }

  /// Cross-signs the root that replaces this one. With the returned certificate in a chain, peers that trust only
  /// this root accept SVIDs issued under the new one (RFC 4210, 4.4).
  public func crossSign(_ successor: CertificateAuthority, serial: UInt64 = newSerial(), validity: Validity) throws
    -> [UInt8]
  {
    let extensions = try Self.authorityExtensions(trustDomain, successor.parsed.key, pathLength: nil)
    return try certify(successor.parsed.key, successor.parsed.certificate.subject, serial, validity, extensions)
  }

  /// Issues an X.509-SVID. Throws if the ID has no path or is in another trust domain, or if a DNS name is invalid.
  public func issue(
    _ id: SPIFFEID, for key: Certificate.PublicKey, serial: UInt64 = newSerial(), validity: Validity,
    dnsNames: [String] = []
  ) throws -> X509SVID {
    guard id.trustDomain == trustDomain, !id.path.isEmpty else {
      throw MalformedData("found \(id); expected an ID in \(trustDomain) with a path")
    }
    let leaf = try certify(
      key, Self.leafName, serial, validity, Self.leafExtensions + [.alternativeNames(id, dnsNames)])
    return X509SVID(id: id, validity: validity, chain: [leaf] + chain.dropLast())
  }

  /// Creates a signed, DER-encoded CRL.
  ///
  /// - Parameters:
  ///   - revoked: the time of each revocation, by serial number.
  ///   - number: the CRL number, which must increase with every full or delta CRL.
  ///   - base: for a delta CRL, the number of the full CRL that it updates.
  ///   - point: restricts the CRL to certificates with this distribution point URL.
  public func revocationList(
    _ revoked: [UInt64: UnixTime], number: UInt64, validity: Validity, base: UInt64? = nil, point: String? = nil
  ) throws -> [UInt8] {
    let entries = try revoked.sorted(by: <).map {
      DERValue(of: [try DERValue($0), DERValue(time: $1, isShort: true)])
    }
    let extensions = try [
      keyIdentifier, DERValue(number).asExtension(.crlNumber),
      base.map { try DERValue($0).asExtension(.deltaCRLIndicator, critical: true) },
      point.map { Self.point($0).asExtension(.issuingDistributionPoint, critical: true) },
    ]
    let content = try DERValue(of: [
      DERValue(1), SigningKey.algorithm, DERValue(raw: parsed.encodedSubject),
      DERValue(time: validity.notBefore, isShort: true),
      DERValue(time: validity.notAfter, isShort: true), entries.isEmpty ? nil : DERValue(of: entries),
      DERValue(of: extensions.map { try $0.map { try DERValue($0) } }).tagged(0),
    ])
    return DERValue(of: try key.sign(content)).bytes
  }

  func certify(
    _ subjectKey: Certificate.PublicKey, _ name: DistinguishedName, _ serial: UInt64, _ validity: Validity,
    _ extensions: [Certificate.Extension]
  ) throws -> [UInt8] {
    var extensions = extensions + [keyIdentifier]
    if !publication.responders.isEmpty {
      let access = AuthorityInformationAccess(
        publication.responders.map { .init(method: .ocspServer, location: .uniformResourceIdentifier($0)) })
      extensions.append(try .init(access, critical: false))
    }
    for (urls, oid) in [
      (publication.crls, ASN1ObjectIdentifier.distributionPoints), (publication.deltaCRLs, .freshestCRL),
    ] where !urls.isEmpty {
      extensions.append(DERValue(of: urls.map(Self.point)).asExtension(oid))
    }
    return try key.certify(subjectKey, name, issuer: parsed.certificate.subject, serial, validity, extensions)
  }

  private static func point(_ url: String) -> DERValue {
    DERValue(of: [DERValue(.context(6), content: url.utf8).tagged(0).tagged(0)])
  }

  private static func authorityExtensions(_ domain: TrustDomain, _ key: Certificate.PublicKey, pathLength: Int?)
    throws -> [Certificate.Extension]
  {
    try [
      .init(BasicConstraints.isCertificateAuthority(maxPathLength: pathLength), critical: true),
      .init(KeyUsage(digitalSignature: true, keyCertSign: true, cRLSign: true), critical: true),
      .init(SubjectKeyIdentifier(hash: key), critical: false), .alternativeNames(domain.id),
    ]
  }
}

extension SigningKey {
  fileprivate func certify(
    _ subjectKey: Certificate.PublicKey, _ subject: DistinguishedName, issuer: DistinguishedName, _ serial: UInt64,
    _ validity: Validity, _ extensions: [Certificate.Extension]
  ) throws -> [UInt8] {
    guard [validity.notBefore, validity.notAfter].allSatisfy({ $0 >= 0 && $0 < 253_402_300_800 }) else {
      throw MalformedData("the certificate's validity period must be within the years 1970 to 9999")
    }
    let certificate = try Certificate(
      version: .v3, serialNumber: .init(serial), publicKey: subjectKey, notValidBefore: validity.notBefore.date,
      notValidAfter: validity.notAfter.date, issuer: issuer, subject: subject, signatureAlgorithm: .ecdsaWithSHA256,
      extensions: .init(extensions), issuerPrivateKey: .init(key))
    return try DERValue(certificate).bytes
  }
}
#endif
