/// Whole seconds since 1970 in UTC, the resolution of certificates and tokens.
public typealias UnixTime = Int64

/// The time in which a certificate or a statement about revocation may be used. Both ends belong to it (RFC 5280, 4.1.2.5).
public struct Validity: Hashable, Sendable, Codable {
  public var notBefore, notAfter: UnixTime

  public init(from notBefore: UnixTime, through notAfter: UnixTime) {
    self.notBefore = notBefore
    self.notAfter = notAfter
  }

  /// In seconds.
  public var lifetime: Int64 { notAfter - notBefore }

  /// The rule that use at this time breaks; nil if there is none.
  public func brokenRule(at now: UnixTime) -> Refusal.Rule? {
    now < notBefore ? .notYetValid : now > notAfter ? .expired : nil
  }

  /// Whether a CRL or an OCSP response with these times is current. It may be up to five minutes early, because a responder
  /// signs it with its own clock just before it is used.
  public func isCurrentStatement(at now: UnixTime) -> Bool {
    notBefore - Self.statementTolerance <= now && now <= notAfter
  }

  package static let statementTolerance: Int64 = 300
}

/// The certificates with which a workload proves its ID (X509-SVID, section 2). The private key is not part of it.
public struct X509SVID: Hashable, Sendable {
  public let id: SPIFFEID
  /// As the leaf states it.
  public let validity: Validity
  /// In DER: the leaf, followed by intermediate certificates.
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
  /// Ends one second before `exp`, at which a token is no longer valid (RFC 7519, 4.1.4).
  public let validity: Validity

  public init(id: SPIFFEID, audience: [String], validity: Validity) {
    self.id = id
    self.audience = audience
    self.validity = validity
  }

  /// - Throws: if the token is not valid at this time, or is meant for others.
  public func check(audience expected: String, at now: UnixTime) throws(Refusal) {
    if let rule = validity.brokenRule(at: now) {
      throw Refusal(
        rule, "the token is valid from \(validity.notBefore) through \(validity.notAfter), and the time is \(now)")
    }
    guard audience.contains(where: { $0.utf8.elementsEqual(expected.utf8) }) else {
      throw Refusal(.audience, "found the audience \(audience); expected \(expected)")
    }
  }
}

/// The keys that a trust domain signs with (SPIFFE Trust Domain and Bundle, section 4).
public struct TrustBundle: Hashable, Sendable, Codable {
  public var trustDomain: TrustDomain
  /// Root certificates in DER.
  public var x509Authorities: [[UInt8]]
  /// Public keys as SubjectPublicKeyInfo in DER, by key ID.
  public var jwtAuthorities: [String: [UInt8]]
  /// Grows with each change; 0 if the publisher does not count.
  public var sequence: UInt64
  /// The seconds after which a consumer should fetch the bundle again; 0 if the publisher does not say.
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

/// Where the bundle of another trust domain is published (SPIFFE Federation, section 5).
public struct FederationRelationship: Hashable, Sendable, Codable {
  public var trustDomain: TrustDomain
  /// An `https` URL.
  public var endpoint: String
  /// The ID that the endpoint must prove (the profile `https_spiffe`); nil for the profile `https_web`.
  public var endpointID: SPIFFEID?

  public init(_ trustDomain: TrustDomain, endpoint: String, endpointID: SPIFFEID? = nil) {
    self.trustDomain = trustDomain
    self.endpoint = endpoint
    self.endpointID = endpointID
  }
}
