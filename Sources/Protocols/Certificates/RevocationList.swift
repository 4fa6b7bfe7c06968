#if Certificates
import FaultlineIdentity
import SwiftASN1
import X509

/// A CRL distribution point: its location and the revocation reasons it covers (RFC 5280, 4.2.1.13).
struct DistributionPoint: Hashable, Sendable {
  /// A mask of all revocation reasons, laid out as ReasonFlags without the `unused` bit.
  static let allReasons: UInt16 = 0x7F80

  /// The names of the distribution point, or nil if it is unnamed.
  var names: [Name]?
  var reasons = allReasons

  /// Parses a distribution points extension. Skips points with a different CRL issuer, because indirect CRLs are
  /// not supported.
  static func list(_ node: ASN1Node?, issuer: DirectoryName) throws -> [DistributionPoint] {
    try node?.children(.sequence).compactMap { point in
      var fields = try DERFieldReader(point)
      let point = try DistributionPoint(
        name: fields.explicit(0), reasons: fields.optional(.context(1)), issuer: issuer)
      let issuers = try fields.optional(.context(2))?.children().map(Name.init)
      try fields.end()
      return issuers?.contains(.directory(issuer)) == false ? nil : point
    } ?? []
  }

  var urls: [String] { names?.compactMap(\.uri) ?? [] }
}

extension DistributionPoint {
  fileprivate init(name: ASN1Node?, reasons: ASN1Node?, issuer: DirectoryName) throws {
    if let name, name.identifier == .context(1) {
      var full = issuer
      try full.append(name)
      names = [.directory(full)]
    } else {
      names = try name?.children(.context(0)).map(Name.init)
    }
    guard let flags: ASN1BitString = try reasons?.implicit() else { return }
    self.reasons &= (flags.bytes + [0, 0]).prefix(2).reduce(0) { $0 << 8 | UInt16($1) }
  }
}

/// A certificate's entry in a CRL, or its status in an OCSP response.
struct RevocationEntry: Sendable {
  let time: UnixTime
  /// The encoded reason for the revocation (CRLReason in RFC 5280, 5.3.1), or nil if none is given.
  let reason: Bytes?

  /// True if the entry releases a certificate hold (removeFromCRL), which only a delta CRL can do.
  var isRemoval: Bool { reason == [8] }
  /// True if the certificate is permanently revoked, rather than placed on hold or released from a hold.
  var isFinal: Bool { reason != [6] && !isRemoval }
}

/// A parsed but unverified full or delta CRL (RFC 5280, section 5).
struct RevocationList: Sendable {
  /// The scope of a CRL, from its issuing distribution point extension (RFC 5280, 5.2.5).
  struct Scope: Hashable {
    var point = DistributionPoint()
    var hasOnlyLeaves = false, hasOnlyAuthorities = false
  }

  /// A CRL number of up to 20 bytes.
  struct Number: Comparable {
    let digits: Bytes

    init(_ node: ASN1Node?) throws { digits = try node?.bytes(.integer).drop { $0 == 0 } ?? [] }

    static func < (left: Self, right: Self) -> Bool {
      left.digits.count == right.digits.count
        ? left.digits.lexicographicallyPrecedes(right.digits) : left.digits.count < right.digits.count
    }
  }

  let signed: SignedEnvelope
  let issuer: DirectoryName
  let validity: Validity
  /// The revocation entries, keyed by serial number.
  private(set) var entries: [Bytes: RevocationEntry] = [:]
  private(set) var scope = Scope()
  let number: Number
  /// The number of the oldest full CRL that a delta CRL can be applied to; nil for a full CRL.
  let base: Number?
  let deltaPoints: [DistributionPoint]

  init(_ der: [UInt8]) throws {
    var fields = try DERFieldReader(DER.parse(der))
    signed = try SignedEnvelope(&fields)
    try fields.end()
    fields = try DERFieldReader(signed.content)
    guard try fields.optional(.integer)?.bytes() ?? [1] == [1] else {
      throw MalformedData("expected CRL version 1 or 2")
    }
    try signed.check(repeated: fields.next())
    issuer = try DirectoryName(fields.next())
    let thisUpdate = try fields.next().time()
    guard let nextUpdate = fields.optional(.utcTime) ?? fields.optional(.generalizedTime) else {
      throw MalformedData("the CRL's nextUpdate is missing")
    }
    validity = Validity(from: thisUpdate, through: try nextUpdate.time())
    for entry in try fields.optional(.sequence)?.children() ?? [] {
      var fields = try DERFieldReader(entry)
      let serial = try fields.next().bytes(.integer)
      let time = try fields.next().time()
      let extensions = try Certificate.Extensions(reading: fields.optional(.sequence))
      try extensions.rejectCritical(besides: .reasonCode)
      if entries[serial]?.isFinal == true { continue }
      entries[serial] = RevocationEntry(time: time, reason: try extensions.node(.reasonCode)?.bytes(.enumerated))
    }
    let extensions = try Certificate.Extensions(reading: fields.explicit(0))
    try fields.end()
    try extensions.rejectCritical(besides: .issuingDistributionPoint, .deltaCRLIndicator)
    number = try Number(extensions.node(.crlNumber))
    base = try extensions.node(.deltaCRLIndicator).map(Number.init)
    deltaPoints = try DistributionPoint.list(extensions.node(.freshestCRL), issuer: issuer)
    if let point = try extensions.node(.issuingDistributionPoint) { try readScope(point) }
  }

  private mutating func readScope(_ node: ASN1Node) throws {
    var fields = try DERFieldReader(node)
    func flag(_ number: UInt) throws -> Bool { try fields.optional(.context(number))?.implicit() ?? false }
    let name = try fields.explicit(0)
    scope.hasOnlyLeaves = try flag(1)
    scope.hasOnlyAuthorities = try flag(2)
    scope.point = try DistributionPoint(name: name, reasons: fields.optional(.context(3)), issuer: issuer)
    if try flag(4) { throw MalformedData("indirect CRLs are not supported") }
    if try flag(5) { throw MalformedData("CRLs for attribute certificates are not supported") }
    try fields.end()
  }

  /// Returns the revocation reasons that this CRL covers for a certificate, or 0 if the certificate is out of scope
  /// (RFC 5280, 6.3.3 (b) and (d)).
  ///
  /// All of the certificate's distribution points are considered. Checking only the first caused RUSTSEC-2026-0049.
  func reasons(for certificate: ParsedCertificate) -> UInt16 {
    guard issuer == certificate.issuer, !(certificate.isAuthority ? scope.hasOnlyLeaves : scope.hasOnlyAuthorities)
    else { return 0 }
    guard let names = scope.point.names.map(Set.init) else { return scope.point.reasons }
    let points = certificate.distributionPoints + [DistributionPoint(names: [.directory(issuer)])]
    return points.filter { $0.names?.contains(where: names.contains) ?? false }.reduce(0) {
      $0 | $1.reasons & scope.point.reasons
    }
  }

  /// Checks that `authority` signed this CRL and is allowed to sign CRLs. Returns an error message, or nil on
  /// success.
  func signatureProblem(signer authority: ParsedCertificate) -> String? {
    guard authority.keyUsage?.cRLSign ?? true else { return "the issuer's key usage does not include cRLSign" }
    return signed.isSigned(by: authority.key) ? nil : "a CRL is not signed by the issuer's key"
  }
}
#endif
