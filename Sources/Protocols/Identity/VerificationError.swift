/// The reason a certificate chain or token was rejected.
public struct VerificationError: Error, Hashable, Sendable, CustomStringConvertible {
  public enum Rule: String, CaseIterable, Sendable {
    case malformed, signature, algorithm, expired, policy, revoked, audience
    case unknownIssuer = "unknown_issuer"
    case searchLimit = "search_limit"
    case notYetValid = "not_yet_valid"
    case criticalExtension = "critical_extension"
    case basicConstraints = "basic_constraints"
    case pathLength = "path_length"
    case keyUsage = "key_usage"
    case extendedKeyUsage = "extended_key_usage"
    case nameConstraints = "name_constraints"
    case spiffeProfile = "spiffe_profile"
    case trustDomain = "trust_domain"
    case unexpectedID = "unexpected_id"
    case revocationUnknown = "revocation_unknown"

    /// The specification and section that define the rule.
    public var source: String {
      switch self {
      case .malformed: "RFC 5280, 4.1"
      case .signature, .unknownIssuer, .expired, .notYetValid, .revoked: "RFC 5280, 6.1.3 (a)"
      case .nameConstraints: "RFC 5280, 6.1.3 (b), (c)"
      case .policy: "RFC 5280, 6.1.3 (f)"
      case .basicConstraints: "RFC 5280, 4.2.1.9"
      case .pathLength: "RFC 5280, 6.1.4 (l)"
      case .keyUsage: "RFC 5280, 4.2.1.3"
      case .extendedKeyUsage: "RFC 5280, 4.2.1.12"
      case .criticalExtension: "RFC 5280, 4.2"
      case .spiffeProfile: "X509-SVID, 5.2"
      case .trustDomain: "SPIFFE Federation, 7.3"
      case .audience: "JWT-SVID, 3.2"
      case .algorithm, .searchLimit, .unexpectedID, .revocationUnknown: "local policy"
      }
    }
  }

  public let rule: Rule
  /// The certificate's position in the path, where 0 is the leaf, or nil if the error does not concern a
  /// certificate.
  public let depth: Int?
  /// The certificate's subject, or nil if it cannot be parsed.
  public let subject: String?
  /// A human-readable explanation of the failure.
  public let detail: String

  package init(_ rule: Rule, _ detail: String, depth: Int? = nil, subject: String? = nil) {
    self.rule = rule
    self.detail = detail
    self.depth = depth
    self.subject = subject
  }

  public var description: String {
    guard let depth else { return "\(rule.rawValue): \(detail)" }
    return "\(rule.rawValue) at depth \(depth)\(subject.map { " (\($0))" } ?? ""): \(detail) [\(rule.source)]"
  }
}

/// Controls whether revocation is checked and how an unknown status is handled.
public enum RevocationMode: String, CaseIterable, Sendable, Codable {
  /// Revocation is not checked.
  case off
  /// Accepts a certificate with an unknown status, and reports that status in the result.
  case softFail = "soft-fail"
  /// Rejects a certificate with an unknown status.
  case hardFail = "hard-fail"
}
