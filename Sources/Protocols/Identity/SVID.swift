/// A time in whole seconds since the Unix epoch. Certificates and tokens use this resolution.
public typealias UnixTime = Int64

/// The validity period of a certificate, CRL or OCSP response. Both bounds are inclusive (RFC 5280, 4.1.2.5).
public struct Validity: Hashable, Sendable, Codable {
  public var notBefore, notAfter: UnixTime

  public init(from notBefore: UnixTime, through notAfter: UnixTime) {
    self.notBefore = notBefore
    self.notAfter = notAfter
  }

  /// The length of the period in seconds.
  public var lifetime: Int64 { notAfter - notBefore }

  /// Returns `notYetValid` or `expired` if `now` is outside the period, and nil otherwise.
  public func violatedRule(at now: UnixTime) -> VerificationError.Rule? {
    now < notBefore ? .notYetValid : now > notAfter ? .expired : nil
  }

  /// Returns true if a CRL or OCSP response with this validity is current. Allows `notBefore` to be up to five
  /// minutes in the future, because a responder uses its own clock and signs just before use.
  public func isCurrentStatement(at now: UnixTime) -> Bool {
    notBefore - Self.statementTolerance <= now && now <= notAfter
  }

  package static let statementTolerance: Int64 = 300
}

/// The certificate chain that proves a workload's ID (X509-SVID, section 2). Does not include the private key.
public struct X509SVID: Hashable, Sendable {
  public let id: SPIFFEID
  /// The validity period of the leaf certificate.
  public let validity: Validity
  /// The DER-encoded leaf, followed by any intermediate certificates.
  public let chain: [[UInt8]]

  package init(id: SPIFFEID, validity: Validity, chain: [[UInt8]]) {
    self.id = id
    self.validity = validity
    self.chain = chain
  }
}

/// The claims of a JWT-SVID (JWT-SVID, section 3).
public struct JWTSVID: Hashable, Sendable {
  public let id: SPIFFEID
  public let audience: [String]
  /// The validity period. Ends one second before `exp`, which is exclusive (RFC 7519, 4.1.4).
  public let validity: Validity

  public init(id: SPIFFEID, audience: [String], validity: Validity) {
    self.id = id
    self.audience = audience
    self.validity = validity
  }

  /// Checks the token's validity period and audience.
  ///
  /// - Throws: if the token is not valid at `now` or does not include the expected audience.
  public func check(audience expected: String, at now: UnixTime) throws(VerificationError) {
    if let rule = validity.violatedRule(at: now) {
      throw VerificationError(
        rule, "the token is valid from \(validity.notBefore) through \(validity.notAfter), but the time is \(now)")
    }
    guard audience.contains(where: { $0.utf8.elementsEqual(expected.utf8) }) else {
      throw VerificationError(.audience, "found the audience \(audience); expected \(expected)")
    }
  }
}

/// The root certificates and JWT public keys of a trust domain (SPIFFE Trust Domain and Bundle, section 4).
public struct TrustBundle: Hashable, Sendable, Codable {
  public var trustDomain: TrustDomain
  /// The DER-encoded root certificates.
  public var x509Authorities: [[UInt8]]
  /// The JWT public keys as DER-encoded SubjectPublicKeyInfo, by key ID.
  public var jwtAuthorities: [String: [UInt8]]
  /// The bundle's sequence number, which increases with every change. The value is 0 if the publisher provides
  /// none.
  public var sequence: UInt64
  /// The suggested refresh interval in seconds, or 0 if the publisher provides none.
  public var refreshHint: Int64

  public init(
    _ trustDomain: TrustDomain, x509Authorities: [[UInt8]], jwtAuthorities: [String: [UInt8]] = [:],
    sequence: UInt64 = 0,
    refreshHint: Int64 = 0
  ) {
    self.trustDomain = trustDomain
    self.x509Authorities = x509Authorities
    self.jwtAuthorities = jwtAuthorities
    self.sequence = sequence
    self.refreshHint = refreshHint
  }
}

/// The bundle endpoint of a federated trust domain (SPIFFE Federation, section 5).
public struct FederationRelationship: Hashable, Sendable, Codable {
  public var trustDomain: TrustDomain
  /// The `https` URL of the bundle endpoint.
  public var endpoint: String
  /// The endpoint's expected ID for the `https_spiffe` profile, or nil for the `https_web` profile.
  public var endpointID: SPIFFEID?

  public init(_ trustDomain: TrustDomain, endpoint: String, endpointID: SPIFFEID? = nil) {
    self.trustDomain = trustDomain
    self.endpoint = endpoint
    self.endpointID = endpointID
  }
}
