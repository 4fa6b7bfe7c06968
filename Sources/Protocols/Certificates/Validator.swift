#if Certificates
import FaultlineIdentity
import X509

/// A certificate chain accepted by a `Validator`.
public struct ValidatedChain: Sendable {
  /// The leaf's SPIFFE ID, or nil with the `pkix` profile.
  public let id: SPIFFEID?
  /// The trust domain of the bundle that contains the root.
  public let trustDomain: TrustDomain
  public let revocationMode: RevocationMode
  /// The revocation status of each certificate below the root, leaf first. With soft-fail, some may be unknown.
  public let revocation: [RevocationStatus]
  let certificates: [ParsedCertificate]

  /// The DER-encoded certificates from the leaf to the root.
  public var path: [[UInt8]] { certificates.map(\.der) }
}

/// Builds and validates certification paths (RFC 5280, section 6) for X.509-SVIDs, and checks revocation with CRLs and OCSP.
/// The validator never reads the clock and accesses the network only through a `RevocationCache`.
///
///     let validator = try Validator(trusting: [bundle], revocation: .hardFail)
///     let peer = try validator.validate(chain, expecting: [api], evidence: .init(crls: [crl]), at: now)
public struct Validator: Sendable {
  public enum Profile: String, CaseIterable, Sendable, Codable {
    /// Applies RFC 5280 and the X.509-SVID rules.
    case spiffe
    /// Applies only RFC 5280. The leaf's identity is not checked.
    case pkix
  }

  /// The intended use of a certificate. Every extended key usage extension in the certification path must allow it.
  public enum Purpose: String, CaseIterable, Sendable, Codable { case any, client, server }

  typealias Anchor = (certificate: ParsedCertificate, trustDomain: TrustDomain)

  /// The maximum number of certificates that a peer may send.
  public static let chainLimit = 16

  public var profile = Profile.spiffe
  public var purpose = Purpose.any
  public var revocation: RevocationMode
  /// Whether to also check intermediate certificates for revocation.
  public var checksIntermediates = true
  let anchors: [Anchor]
  /// The roots that cannot be used, for example because of their key's algorithm. They are not trusted.
  public let skippedRoots: [(trustDomain: TrustDomain, reason: MalformedData)]

  /// Creates a validator that trusts the roots in `bundles`.
  ///
  /// - Throws: if there are roots, but none can be parsed.
  public init(trusting bundles: [TrustBundle], revocation: RevocationMode) throws(MalformedData) {
    var anchors: [Anchor] = []
    var skipped: [(trustDomain: TrustDomain, reason: MalformedData)] = []
    for bundle in bundles {
      for root in bundle.x509Authorities {
        do { anchors.append((try ParsedCertificate(root), bundle.trustDomain)) } catch {
          skipped.append((bundle.trustDomain, MalformedData(error)))
        }
      }
    }
    if anchors.isEmpty, let first = skipped.first { throw first.reason }
    self.revocation = revocation
    self.anchors = anchors
    skippedRoots = skipped
  }

  /// Builds and validates a path from a chain's leaf to a trusted root, without network access.
  ///
  /// - Parameters:
  ///   - chain: DER-encoded certificates: the leaf, then the others in any order. They are never trusted as roots.
  ///   - ids: the acceptable leaf IDs, or nil to accept any ID in a trusted domain.
  /// - Throws: the rejection of the first path that reaches a root, or the reason that no path does.
  public func validate(
    _ chain: [[UInt8]], expecting ids: [SPIFFEID]? = nil, evidence: RevocationEvidence = RevocationEvidence(),
    at now: UnixTime
  ) throws(VerificationError) -> ValidatedChain {
    try validate(Self.parse(chain), expecting: ids, evidence: evidence, at: now)
  }

  func validate(
    _ chain: [ParsedCertificate], expecting ids: [SPIFFEID]?, evidence: RevocationEvidence, at now: UnixTime
  )
    throws(VerificationError) -> ValidatedChain
  {
    var search = PathSearch(anchors: anchors, intermediates: chain.dropFirst()) {
      path, domain throws(VerificationError) in
      try check(path, at: now)
      return ValidatedChain(
        id: try id(of: path, in: domain, expecting: ids), trustDomain: domain, revocationMode: revocation,
        revocation: try statuses(of: path, evidence, at: now), certificates: path)
    }
    return try search.run(from: chain[0])
  }

  static func parse(_ chain: [[UInt8]]) throws(VerificationError) -> [ParsedCertificate] {
    guard (1...chainLimit).contains(chain.count) else {
      throw VerificationError(
        chain.isEmpty ? .malformed : .searchLimit, "found \(chain.count) certificates; expected 1 to \(chainLimit)",
        depth: 0)
    }
    return try chain.indices.map { depth throws(VerificationError) in
      do { return try ParsedCertificate(chain[depth]) } catch {
        let code = (error as? CertificateError)?.code
        let isAlgorithm =
          MalformedData(error) == .keySize || code == .unsupportedPublicKeyAlgorithm
          || code == .unsupportedSignatureAlgorithm
        throw VerificationError(
          isAlgorithm ? .algorithm : .malformed, MalformedData(error).description, depth: depth)
      }
    }
  }

  // MARK: RFC 5280

  /// Applies the RFC 5280 validation rules to a certification path whose signatures are already verified, from the
  /// root down. The root's validity period and constraints are also enforced.
  private func check(_ path: [ParsedCertificate], at now: UnixTime) throws(VerificationError) {
    var policies = PolicyState()
    for (depth, certificate) in path.enumerated().reversed() {
      if let rule = certificate.validity.violatedRule(at: now) {
        let from = certificate.validity.notBefore.text
        let through = certificate.validity.notAfter.text
        throw certificate.rejection(
          rule, depth, "the certificate is valid from \(from) through \(through), but the time is \(now.text)")
      }
      if let oid = certificate.unknownCriticalExtension {
        throw certificate.rejection(.criticalExtension, depth, "the critical extension \(oid) is not supported")
      }
      if purpose != .any,
        certificate.extendedKeyUsage?.contains(purpose == .client ? .clientAuth : .serverAuth) == false
      {
        throw certificate.rejection(
          .extendedKeyUsage, depth, "the extended key usage does not include \(purpose)Auth")
      }
      if depth > 0 { try check(authority: certificate, over: path[..<depth]) }
      if depth < path.count - 1,
        !policies.process(certificate.policies, isSelfIssued: certificate.isSelfIssued, isLeaf: depth == 0)
      {
        throw certificate.rejection(
          .policy, depth, "an explicit policy is required, but the path has no common policy")
      }
    }
    if purpose != .any, path[0].keyUsage?.digitalSignature == false {
      throw path[0].rejection(.keyUsage, 0, "the key usage does not include digitalSignature")
    }
  }

  private func check(authority: ParsedCertificate, over below: ArraySlice<ParsedCertificate>)
    throws(VerificationError)
  {
    let depth = below.count
    guard case .isCertificateAuthority(let limit)? = authority.basicConstraints else {
      throw authority.rejection(.basicConstraints, depth, "the issuer is not a CA")
    }
    guard authority.keyUsage?.keyCertSign ?? (profile == .pkix) else {
      throw authority.rejection(.keyUsage, depth, "the key usage does not include keyCertSign")
    }
    let length = below.dropFirst().count { !$0.isSelfIssued }
    if let limit, length > limit {
      throw authority.rejection(
        .pathLength, depth, "found \(length) intermediate certificates below this CA; expected at most \(limit)")
    }
    guard let constraints = authority.nameConstraints else { return }
    for (position, certificate) in below.enumerated() where position == 0 || !certificate.isSelfIssued {
      let names = certificate.constrainedNames
      guard names.count * constraints.count <= 10_000 else {
        throw certificate.rejection(
          .searchLimit, position, "checking name constraints requires more than 10,000 comparisons")
      }
      if let name = names.first(where: { !constraints.allow($0) }) {
        throw certificate.rejection(
          .nameConstraints, position, "the certificate at depth \(depth) does not allow \(name.summary)")
      }
    }
  }

  // MARK: SPIFFE

  private func id(of path: [ParsedCertificate], in domain: TrustDomain, expecting ids: [SPIFFEID]?)
    throws(VerificationError)
    -> SPIFFEID?
  {
    guard profile == .spiffe || ids != nil else { return nil }
    let id = try path[0].spiffeID()
    guard id.trustDomain == domain else {
      throw path[0].rejection(.trustDomain, 0, "found \(id), but the root belongs to \(domain)")
    }
    if let ids, !ids.contains(id) {
      throw path[0].rejection(
        .unexpectedID, 0, "found \(id); expected \(ids.map(\.description).joined(separator: " or "))")
    }
    return id
  }

  // MARK: Revocation

  private func statuses(of path: [ParsedCertificate], _ evidence: RevocationEvidence, at now: UnixTime)
    throws(VerificationError) -> [RevocationStatus]
  {
    let statuses = path.indices.dropLast().map { depth in
      revocation != .off && (depth == 0 || checksIntermediates)
        ? evidence.status(of: path[depth], issuer: path[depth + 1], above: path.dropFirst(depth + 2), at: now)
        : .notChecked
    }
    for case (let depth, .revoked) in statuses.enumerated() {
      throw path[depth].rejection(.revoked, depth, "\(statuses[depth])")
    }
    for case (let depth, .unknown(let reason)) in statuses.enumerated() where revocation == .hardFail {
      throw path[depth].rejection(.revocationUnknown, depth, reason)
    }
    return statuses
  }
}
#endif
