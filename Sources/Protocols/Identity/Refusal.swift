/// Why a certificate chain or a token is not accepted.
public struct Refusal: Error, Hashable, Sendable, CustomStringConvertible {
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

    /// Where the rule is written.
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
  /// The certificate's place in the path, 0 for the leaf; nil if the refusal is not about a certificate.
  public let depth: Int?
  /// The certificate's subject; nil if it cannot be read.
  public let subject: String?
  /// What was found, and what was expected.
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

/// Whether revocation is checked, and what follows if the status of a certificate cannot be learned.
public enum RevocationMode: String, CaseIterable, Sendable, Codable {
  /// Revocation is not checked.
  case off
  /// The certificate is accepted, and the result says that its status is unknown.
  case softFail = "soft-fail"
  /// The certificate is refused.
  case hardFail = "hard-fail"
}
