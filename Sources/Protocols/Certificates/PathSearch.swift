#if Certificates
import FaultlineIdentity

/// A depth-first search for certification paths from a leaf to a root (RFC 4158). Checks names, keys and
/// signatures, and delegates all other rules to `validatePath`.
///
/// The swift-certificates verifier is unsuitable because it is asynchronous, which simulations do not support, and
/// reports failures only as strings.
struct PathSearch {
  typealias PathValidator = ([ParsedCertificate], TrustDomain) throws(VerificationError) -> ValidatedChain

  private let anchors: [Validator.Anchor]
  private let intermediates: ArraySlice<ParsedCertificate>
  private let validatePath: PathValidator
  /// The number of signature checks that the search may still perform. A limit is needed because certificates that
  /// sign each other can form a factorial number of paths.
  private var signaturesLeft = 64
  /// The errors to report if no valid path is found. `rejection` comes from the first path that reached a root.
  /// `deadEnd` comes from the incomplete path that got closest to a root.
  private var rejection, deadEnd: VerificationError?

  init(
    anchors: [Validator.Anchor], intermediates: ArraySlice<ParsedCertificate>, validatePath: @escaping PathValidator
  ) {
    self.anchors = anchors
    self.intermediates = intermediates
    self.validatePath = validatePath
  }

  mutating func run(from leaf: ParsedCertificate) throws(VerificationError) -> ValidatedChain {
    if hasAcceptedKey(leaf, 0), let chain = try extend([leaf]) { return chain }
    throw rejection ?? deadEnd ?? leaf.rejection(.unknownIssuer, 0, "no path to a trusted root")
  }

  private mutating func extend(_ path: [ParsedCertificate]) throws(VerificationError) -> ValidatedChain? {
    let last = path[path.count - 1]
    let depth = path.count - 1
    guard last.signed.hasAcceptedAlgorithm else {
      recordDeadEnd(last.rejection(.algorithm, depth, "the signature algorithm \(last.signed.oid) is not accepted"))
      return nil
    }
    for (root, domain) in anchors where try isIssuer(root, of: last, depth) {
      do { return try validatePath(path + [root], domain) } catch {
        // A revoked leaf is invalid on every path.
        if error.rule == .revoked, error.depth == 0 { throw error }
        if rejection == nil || rejection?.rule == .trustDomain { rejection = error }
      }
    }
    for issuer in intermediates
    where !path.contains(where: { $0.subject == issuer.subject && $0.keyBits == issuer.keyBits }) {
      if try isIssuer(issuer, of: last, depth), let chain = try extend(path + [issuer]) { return chain }
    }
    if rejection == nil {
      recordDeadEnd(last.rejection(.unknownIssuer, depth, "the issuer is not in a trust bundle or the chain"))
    }
    return nil
  }

  private mutating func isIssuer(_ issuer: ParsedCertificate, of certificate: ParsedCertificate, _ depth: Int)
    throws(VerificationError) -> Bool
  {
    guard issuer.subject == certificate.issuer, hasAcceptedKey(issuer, depth + 1) else { return false }
    guard signaturesLeft > 0 else {
      throw certificate.rejection(.searchLimit, depth, "no valid path found after 64 signature checks")
    }
    signaturesLeft -= 1
    if certificate.signed.isSigned(by: issuer.key) { return true }
    recordDeadEnd(
      certificate.rejection(
        .signature, depth, "the signature does not match the key of the named issuer"))
    return false
  }

  private mutating func hasAcceptedKey(_ certificate: ParsedCertificate, _ depth: Int) -> Bool {
    guard let bits = certificate.unacceptedKeySize else { return true }
    recordDeadEnd(
      certificate.rejection(.algorithm, depth, "found an RSA key of \(bits) bits; expected 2,048 to 8,192"))
    return false
  }

  private mutating func recordDeadEnd(_ new: VerificationError) {
    if new.depth ?? 0 > deadEnd?.depth ?? -1 { deadEnd = new }
  }
}
#endif
