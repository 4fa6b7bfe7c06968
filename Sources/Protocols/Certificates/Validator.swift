#if Certificates
import FaultlineIdentity
import X509

/// A chain that a `Validator` has accepted.
public struct ValidatedChain: Sendable {
  /// The leaf's ID; nil with the profile `pkix`.
  public let id: SPIFFEID?
  /// The trust domain of the bundle that has the root.
  public let trustDomain: TrustDomain
  public let revocationMode: RevocationMode
  /// The status of each certificate below the root, beginning with the leaf. With soft-fail, some may be unknown.
  public let revocation: [RevocationStatus]
  let certificates: [ParsedCertificate]

  /// In DER, from the leaf to the root.
  public var path: [[UInt8]] { certificates.map(\.der) }
}

/// Builds and validates certification paths (RFC 5280, section 6) for X.509-SVIDs, and checks revocation with CRLs and OCSP.
/// It reads no clock, and uses the network only through a `RevocationCache`.
///
///     let validator = try Validator(trusting: [bundle], revocation: .hardFail)
///     let peer = try validator.validate(chain, expecting: [api], evidence: .init(crls: [crl]), at: now)
public struct Validator: Sendable {
  public enum Profile: String, CaseIterable, Sendable, Codable {
    /// RFC 5280, and the rules for X.509-SVIDs.
    case spiffe
    /// RFC 5280 alone. No name of the leaf is checked.
    case pkix
  }

  /// What the extended key usage of each certificate in the path must allow, if it has one.
  public enum Purpose: String, CaseIterable, Sendable, Codable { case any, client, server }

  typealias Anchor = (certificate: ParsedCertificate, trustDomain: TrustDomain)

  /// The most certificates that a peer may send.
  public static let chainLimit = 16

  public var profile = Profile.spiffe
  public var purpose = Purpose.any
  public var revocation: RevocationMode
  /// Whether the revocation of intermediate certificates is checked too.
  public var checksIntermediates = true
  let anchors: [Anchor]

  /// - Throws: if a bundle has a certificate that cannot be read.
  public init(trusting bundles: [TrustBundle], revocation: RevocationMode) throws(MalformedData) {
    self.revocation = revocation
    do {
      anchors = try bundles.flatMap { bundle in
        try bundle.x509Authorities.map { (try ParsedCertificate($0), bundle.trustDomain) }
      }
    } catch { throw MalformedData(error) }
  }

  /// - Parameters:
  ///   - chain: in DER, the leaf followed by other certificates in any order. They are never trusted as roots.
  ///   - ids: the IDs of which the leaf must have one; nil for any ID of a trusted domain.
  /// - Throws: the refusal of the first path that reaches a root, or else why none does.
  public func validate(
    _ chain: [[UInt8]], expecting ids: [SPIFFEID]? = nil, evidence: RevocationEvidence = RevocationEvidence(),
    at now: UnixTime
  ) throws(Refusal) -> ValidatedChain {
    try validate(Self.parse(chain), expecting: ids, evidence: evidence, at: now)
  }

  func validate(
    _ chain: [ParsedCertificate], expecting ids: [SPIFFEID]?, evidence: RevocationEvidence, at now: UnixTime
  )
    throws(Refusal) -> ValidatedChain
  {
    var search = PathSearch(anchors: anchors, intermediates: chain.dropFirst()) { path, domain throws(Refusal) in
      try check(path, at: now)
      return ValidatedChain(
        id: try id(of: path, in: domain, expecting: ids), trustDomain: domain, revocationMode: revocation,
        revocation: try statuses(of: path, evidence, at: now), certificates: path)
    }
    return try search.run(from: chain[0])
  }

  static func parse(_ chain: [[UInt8]]) throws(Refusal) -> [ParsedCertificate] {
    guard (1...chainLimit).contains(chain.count) else {
      throw Refusal(
        chain.isEmpty ? .malformed : .searchLimit, "found \(chain.count) certificates; expected 1 to \(chainLimit)",
        depth: 0)
    }
    return try chain.indices.map { depth throws(Refusal) in
      do { return try ParsedCertificate(chain[depth]) } catch {
        let code = (error as? CertificateError)?.code
        let isAlgorithm =
          MalformedData(error) == .keySize || code == .unsupportedPublicKeyAlgorithm
          || code == .unsupportedSignatureAlgorithm
        throw Refusal(isAlgorithm ? .algorithm : .malformed, MalformedData(error).description, depth: depth)
      }
    }
  }

  // MARK: RFC 5280

  /// Checks a path whose signatures are right, from the root down. The root's own validity and constraints count too.
  private func check(_ path: [ParsedCertificate], at now: UnixTime) throws(Refusal) {
    var policies = PolicyState()
    for (depth, certificate) in path.enumerated().reversed() {
      if let rule = certificate.validity.brokenRule(at: now) {
        let from = certificate.validity.notBefore.text
        let through = certificate.validity.notAfter.text
        throw certificate.refusal(
          rule, depth, "it is valid from \(from) through \(through), and the time is \(now.text)")
      }
      if let oid = certificate.unknownCriticalExtension {
        throw certificate.refusal(.criticalExtension, depth, "the critical extension \(oid) is not supported")
      }
      if purpose != .any,
        certificate.extendedKeyUsage?.contains(purpose == .client ? .clientAuth : .serverAuth) == false
      {
        throw certificate.refusal(
          .extendedKeyUsage, depth, "its extended key usage does not include \(purpose)Auth")
      }
      if depth > 0 { try check(authority: certificate, over: path[..<depth]) }
      if depth < path.count - 1,
        !policies.take(certificate.policies, isSelfIssued: certificate.isSelfIssued, isLeaf: depth == 0)
      {
        throw certificate.refusal(.policy, depth, "an explicit policy is required, and the path has none in common")
      }
    }
    if purpose != .any, path[0].keyUsage?.digitalSignature == false {
      throw path[0].refusal(.keyUsage, 0, "its key usage does not include digitalSignature")
    }
  }

  private func check(authority: ParsedCertificate, over below: ArraySlice<ParsedCertificate>) throws(Refusal) {
    let depth = below.count
    guard case .isCertificateAuthority(let limit)? = authority.basicConstraints else {
      throw authority.refusal(.basicConstraints, depth, "it has signed a certificate, but is no CA")
    }
    guard authority.keyUsage?.keyCertSign ?? (profile == .pkix) else {
      throw authority.refusal(.keyUsage, depth, "its key usage does not include keyCertSign")
    }
    let length = below.dropFirst().count { !$0.isSelfIssued }
    if let limit, length > limit {
      throw authority.refusal(
        .pathLength, depth, "found \(length) intermediate certificates below it; expected at most \(limit)")
    }
    guard let constraints = authority.nameConstraints else { return }
    for (place, certificate) in below.enumerated() where place == 0 || !certificate.isSelfIssued {
      let names = certificate.constrainedNames
      guard names.count * constraints.count <= 10_000 else {
        throw certificate.refusal(
          .searchLimit, place, "its names need more than 10,000 comparisons with constraints")
      }
      if let name = names.first(where: { !constraints.allow($0) }) {
        throw certificate.refusal(
          .nameConstraints, place, "the certificate at depth \(depth) does not allow \(name.summary)")
      }
    }
  }

  // MARK: SPIFFE

  private func id(of path: [ParsedCertificate], in domain: TrustDomain, expecting ids: [SPIFFEID]?) throws(Refusal)
    -> SPIFFEID?
  {
    guard profile == .spiffe || ids != nil else { return nil }
    let id = try path[0].spiffeID()
    guard id.trustDomain == domain else {
      throw path[0].refusal(.trustDomain, 0, "found \(id), but the root is one of \(domain)")
    }
    if let ids, !ids.contains(id) {
      throw path[0].refusal(
        .unexpectedID, 0, "found \(id); expected \(ids.map(\.description).joined(separator: " or "))")
    }
    return id
  }

  // MARK: Revocation

  private func statuses(of path: [ParsedCertificate], _ evidence: RevocationEvidence, at now: UnixTime)
    throws(Refusal) -> [RevocationStatus]
  {
    let statuses = path.indices.dropLast().map { depth in
      revocation != .off && (depth == 0 || checksIntermediates)
        ? evidence.status(of: path[depth], issuer: path[depth + 1], above: path.dropFirst(depth + 2), at: now)
        : .notChecked
    }
    for case (let depth, .revoked) in statuses.enumerated() {
      throw path[depth].refusal(.revoked, depth, "\(statuses[depth])")
    }
    for case (let depth, .unknown(let reason)) in statuses.enumerated() where revocation == .hardFail {
      throw path[depth].refusal(.revocationUnknown, depth, reason)
    }
    return statuses
  }
}
#endif
