#if Certificates
import FaultlineIdentity
import SwiftASN1
import X509

/// A root or intermediate CA with its key. It keeps no record of what it issues.
///
///     let root = try CertificateAuthority(rootOf: domain, name: "root", validity: year)
///     let issuer = try root.intermediate(name: "issuer", validity: day)
///     let svid = try issuer.issue(id, for: SigningKey().publicKey, validity: hour)
public struct CertificateAuthority: Sendable {
  /// The URLs at which the status of certificates is published.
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
  /// In DER, from this CA's certificate to the root.
  public let chain: [[UInt8]]
  /// Written into the certificates that are issued from now on.
  public var publication = Publication()
  let own: ParsedCertificate
  /// The authority key identifier for what it signs.
  let keyIdentifier: Certificate.Extension

  /// Restores a CA.
  ///
  /// - Throws: if the first certificate is not that of a CA with this key.
  public init(_ trustDomain: TrustDomain, chain: [[UInt8]], key: SigningKey) throws {
    (self.trustDomain, self.chain, self.key, own) = (
      trustDomain, chain, key, try ParsedCertificate(chain.first ?? [])
    )
    guard own.isAuthority, own.key == key.publicKey else {
      throw MalformedData("expected the certificate of a CA with this key")
    }
    let identifier = try own.certificate.extensions.subjectKeyIdentifier ?? SubjectKeyIdentifier(hash: own.key)
    keyIdentifier = try .init(AuthorityKeyIdentifier(keyIdentifier: identifier.keyIdentifier), critical: false)
  }

  /// Creates a root with a new key.
  public init(rootOf trustDomain: TrustDomain, name: String, validity: Validity) throws {
    let key = SigningKey()
    let name = try DistinguishedName { CommonName(name) }
    let extensions = try Self.authorityExtensions(trustDomain, key.publicKey, pathLength: nil)
    try self.init(
      trustDomain, chain: [key.certify(key.publicKey, name, issuer: name, Self.newSerial(), validity, extensions)],
      key: key)
  }

  /// A bundle with this CA's root alone.
  public var bundle: TrustBundle { TrustBundle(trustDomain, x509Authorities: chain.suffix(1)) }

  /// A random serial number.
  public static func newSerial() -> UInt64 { .random(in: 1 ... .max) }

  /// Creates a CA below this one, with a new key.
  ///
  /// - Parameter pathLength: how many CAs may follow below the new one; nil for any number.
  public func intermediate(name: String, serial: UInt64 = newSerial(), validity: Validity, pathLength: Int? = 0)
    throws -> CertificateAuthority
  {
    let key = SigningKey()
    let extensions = try Self.authorityExtensions(trustDomain, key.publicKey, pathLength: pathLength)
    let certificate = try certify(
      key.publicKey, DistinguishedName { CommonName(name) }, serial, validity, extensions)
    return try CertificateAuthority(trustDomain, chain: [certificate] + chain, key: key)
  }

  /// Signs the name and key of the root that replaces this one. With that certificate in a chain, peers that know only this root
  /// accept SVIDs of the new one (RFC 4210, 4.4).
  public func crossSign(_ successor: CertificateAuthority, serial: UInt64 = newSerial(), validity: Validity) throws
    -> [UInt8]
  {
    let extensions = try Self.authorityExtensions(trustDomain, successor.own.key, pathLength: nil)
    return try certify(successor.own.key, successor.own.certificate.subject, serial, validity, extensions)
  }

  /// - Throws: if the ID has no path or is in another trust domain, or a DNS name is invalid.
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

  /// Signs a CRL, and returns it in DER.
  ///
  /// - Parameters:
  ///   - revoked: the time of each revocation, by serial number.
  ///   - number: has to grow from one CRL to the next, whether full or delta.
  ///   - base: makes it a delta CRL, with the changes since the full CRL with this number.
  ///   - point: restricts it to the certificates that have this URL as a distribution point.
  public func revocationList(
    _ revoked: [UInt64: UnixTime], number: UInt64, validity: Validity, base: UInt64? = nil, point: String? = nil
  ) throws -> [UInt8] {
    let entries = try revoked.sorted(by: <).map {
      Encoded(of: [try Encoded($0), Encoded(time: $1, isShort: true)])
    }
    let extensions = try [
      keyIdentifier, Encoded(number).asExtension(.crlNumber),
      base.map { try Encoded($0).asExtension(.deltaCRLIndicator, critical: true) },
      point.map { Self.point($0).asExtension(.issuingDistributionPoint, critical: true) },
    ]
    let content = try Encoded(of: [
      Encoded(1), SigningKey.algorithm, Encoded(raw: own.encodedSubject),
      Encoded(time: validity.notBefore, isShort: true),
      Encoded(time: validity.notAfter, isShort: true), entries.isEmpty ? nil : Encoded(of: entries),
      Encoded(of: extensions.map { try $0.map { try Encoded($0) } }).tagged(0),
    ])
    return Encoded(of: try key.sign(content)).bytes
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
      extensions.append(Encoded(of: urls.map(Self.point)).asExtension(oid))
    }
    return try key.certify(subjectKey, name, issuer: own.certificate.subject, serial, validity, extensions)
  }

  private static func point(_ url: String) -> Encoded {
    Encoded(of: [Encoded(.context(6), content: url.utf8).tagged(0).tagged(0)])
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
      throw MalformedData("expected times from 1970 to 9999")
    }
    let certificate = try Certificate(
      version: .v3, serialNumber: .init(serial), publicKey: subjectKey, notValidBefore: validity.notBefore.date,
      notValidAfter: validity.notAfter.date, issuer: issuer, subject: subject, signatureAlgorithm: .ecdsaWithSHA256,
      extensions: .init(extensions), issuerPrivateKey: .init(key))
    return try Encoded(certificate).bytes
  }
}
#endif
