#if Certificates
import FaultlineIdentity

/// A depth-first search for paths from a leaf to a root (RFC 4158). It checks names, keys and signatures, and leaves all other
/// rules to `judge`.
///
/// The verifier of swift-certificates is not used, because it is asynchronous, which a simulation cannot be, and gives its
/// reasons as text.
struct PathSearch {
  typealias Judge = ([ParsedCertificate], TrustDomain) throws(Refusal) -> ValidatedChain

  private let anchors: [Validator.Anchor]
  private let intermediates: ArraySlice<ParsedCertificate>
  private let judge: Judge
  /// Certificates that all sign each other have factorially many paths.
  private var signaturesLeft = 64
  /// The first refusal of a complete path, and the dead end that is closest to a root.
  private var refusal, deadEnd: Refusal?

  init(anchors: [Validator.Anchor], intermediates: ArraySlice<ParsedCertificate>, judge: @escaping Judge) {
    self.anchors = anchors
    self.intermediates = intermediates
    self.judge = judge
  }

  mutating func run(from leaf: ParsedCertificate) throws(Refusal) -> ValidatedChain {
    if hasAcceptedKey(leaf, 0), let chain = try extend([leaf]) { return chain }
    throw refusal ?? deadEnd ?? leaf.refusal(.unknownIssuer, 0, "there is no path to a root")
  }

  private mutating func extend(_ path: [ParsedCertificate]) throws(Refusal) -> ValidatedChain? {
    let last = path[path.count - 1]
    let depth = path.count - 1
    guard last.signed.hasAcceptedAlgorithm else {
      note(last.refusal(.algorithm, depth, "the signature algorithm \(last.signed.oid) is not accepted"))
      return nil
    }
    for (root, domain) in anchors where try isIssuer(root, of: last, depth) {
      do { return try judge(path + [root], domain) } catch {
        // No other path makes a revoked leaf good.
        if error.rule == .revoked, error.depth == 0 { throw error }
        if refusal == nil || refusal?.rule == .trustDomain { refusal = error }
      }
    }
    for issuer in intermediates
    where !path.contains(where: { $0.subject == issuer.subject && $0.keyBits == issuer.keyBits }) {
      if try isIssuer(issuer, of: last, depth), let chain = try extend(path + [issuer]) { return chain }
    }
    if refusal == nil { note(last.refusal(.unknownIssuer, depth, "neither a bundle nor the chain has its issuer")) }
    return nil
  }

  private mutating func isIssuer(_ issuer: ParsedCertificate, of certificate: ParsedCertificate, _ depth: Int)
    throws(Refusal) -> Bool
  {
    guard issuer.subject == certificate.issuer, hasAcceptedKey(issuer, depth + 1) else { return false }
    guard signaturesLeft > 0 else {
      throw certificate.refusal(.searchLimit, depth, "64 signatures have led to no valid path")
    }
    signaturesLeft -= 1
    if certificate.signed.isSigned(by: issuer.key) { return true }
    note(
      certificate.refusal(
        .signature, depth, "it is not signed by the key of the certificate that has its issuer's name"))
    return false
  }

  private mutating func hasAcceptedKey(_ certificate: ParsedCertificate, _ depth: Int) -> Bool {
    guard let bits = certificate.unacceptedKeySize else { return true }
    note(certificate.refusal(.algorithm, depth, "found an RSA key of \(bits) bits; expected 2,048 to 8,192"))
    return false
  }

  private mutating func note(_ new: Refusal) { if new.depth ?? 0 > deadEnd?.depth ?? -1 { deadEnd = new } }
}
#endif
