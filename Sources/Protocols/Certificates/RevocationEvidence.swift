#if Certificates
import FaultlineIdentity

/// The revocation status of one certificate.
public enum RevocationStatus: Hashable, Sendable, CustomStringConvertible {
  public enum Source: String, Sendable {
    case crl = "CRL", ocsp = "OCSP"
  }

  case notChecked
  case good(Source, until: UnixTime)
  case revoked(Source, at: UnixTime)
  case unknown(reason: String)

  public var description: String {
    switch self {
    case .notChecked: "not checked"
    case .good(let source, let end): "good until \(end.text), according to \(source.rawValue)"
    case .revoked(let source, let time): "revoked at \(time.text), according to \(source.rawValue)"
    case .unknown(let reason): "unknown: \(reason)"
    }
  }

  public var isUnknown: Bool { if case .unknown = self { true } else { false } }
}

/// CRLs and OCSP responses from any source, such as a peer. The validator checks their signatures, scopes and
/// times.
///
/// If any CRL or response reports a certificate as revoked, it overrides all other evidence. The revocation still
/// applies after that CRL or response expires, unless it is a temporary certificate hold.
public struct RevocationEvidence: Sendable {
  var lists: [RevocationList] = []
  var responses: [OCSPResponse] = []
  /// The errors that occurred while fetching or parsing CRLs and responses.
  var problems: [String] = []

  /// Parses CRLs and OCSP responses. Parse errors are reported later as reasons for an unknown status.
  ///
  /// - Parameters:
  ///   - crls: DER-encoded full and delta CRLs.
  ///   - ocsp: DER-encoded OCSP responses.
  ///   - nonce: the nonce that the responses must echo, or nil for stapled responses.
  public init(crls: [[UInt8]] = [], ocsp: [[UInt8]] = [], nonce: [UInt8]? = nil) {
    for der in crls {
      do { lists.append(try RevocationList(der)) } catch {
        problems.append("a CRL cannot be used: \(MalformedData(error))")
      }
    }
    for der in ocsp {
      do { responses.append(try OCSPResponse(der, nonce: nonce)) } catch {
        problems.append("an OCSP response cannot be used: \(MalformedData(error))")
      }
    }
  }

  mutating func add(_ other: RevocationEvidence) {
    lists += other.lists
    responses += other.responses
    problems += other.problems
  }

  /// Determines a certificate's revocation status from all OCSP responses and CRLs.
  ///
  /// - Parameter above: the rest of the validated path. After a key rollover, it contains other issuer keys that
  ///   may sign CRLs.
  func status(
    of certificate: ParsedCertificate, issuer: ParsedCertificate, above: ArraySlice<ParsedCertificate> = [],
    at now: UnixTime
  ) -> RevocationStatus {
    let signers = [issuer] + above.filter { $0.subject == issuer.subject }
    return status(from: ocspStatuses(certificate, signers, now) + crlStatuses(certificate, signers, now))
  }

  /// Returns the delegated OCSP responders whose own certificates must be checked for revocation. Only responders
  /// that signed a response about `certificate` are considered.
  func respondersToCheck(about certificate: ParsedCertificate, issuer: ParsedCertificate, at now: UnixTime)
    -> [ParsedCertificate]
  {
    responses.filter { !$0.singles(about: certificate, issuer: issuer).isEmpty }
      .compactMap { $0.signer(for: issuer, at: now) }.filter { Self.needsCheck($0, issuer) }
  }

  /// Returns whether the revocation status of the OCSP response's signer must be checked too. This applies to a
  /// delegated responder without the id-pkix-ocsp-nocheck extension (RFC 6960, 4.2.2.2.1).
  private static func needsCheck(_ signer: ParsedCertificate, _ issuer: ParsedCertificate) -> Bool {
    signer !== issuer && signer.certificate.extensions[oid: .ocspNoCheck] == nil
  }

  private func status(from all: [RevocationStatus]) -> RevocationStatus {
    if let known = all.first(where: { if case .revoked = $0 { true } else { false } })
      ?? all.first(where: { !$0.isUnknown })
    {
      return known
    }
    let reasons = all.compactMap { if case .unknown(let reason) = $0 { reason } else { nil } } + problems
    return .unknown(
      reason: reasons.isEmpty
        ? "no CRL or OCSP response covers the certificate" : reasons.prefix(4).joined(separator: "; "))
  }

  private func notCurrent(_ what: String, _ validity: Validity) -> RevocationStatus {
    .unknown(reason: "\(what) is only valid from \(validity.notBefore.text) through \(validity.notAfter.text)")
  }

  /// Returns the status given by each OCSP response that covers a certificate.
  ///
  /// - Parameters:
  ///   - signers: the issuer's certificate, followed by the certificates for the issuer's other keys.
  ///   - isResponder: whether `certificate` belongs to an OCSP responder. If so, a response is ignored when its
  ///     signer would need a revocation check too.
  private func ocspStatuses(
    _ certificate: ParsedCertificate, _ signers: [ParsedCertificate], _ now: UnixTime, isResponder: Bool = false
  ) -> [RevocationStatus] {
    let issuer = signers[0]
    return responses.flatMap { response -> [RevocationStatus] in
      let singles = response.singles(about: certificate, issuer: issuer)
      guard !singles.isEmpty else { return [] }
      guard let signer = response.signer(for: issuer, at: now) else {
        return [.unknown(reason: "an OCSP response is not signed by the issuer or a valid responder")]
      }
      var responderProblem: String?
      if Self.needsCheck(signer, issuer) {
        guard !isResponder else { return [] }
        switch status(
          from: ocspStatuses(signer, signers, now, isResponder: true) + crlStatuses(signer, signers, now))
        {
        case .good: break
        case .revoked: return [.unknown(reason: "an OCSP response is signed by a revoked responder")]
        case .unknown, .notChecked:
          responderProblem =
            "an OCSP response is signed by a responder that has no id-pkix-ocsp-nocheck, and whose status is unknown"
        }
      }
      return singles.map { single in
        let isCurrent = single.validity.isCurrentStatement(at: now)
        if let entry = single.revocation, isCurrent || entry.isFinal { return .revoked(.ocsp, at: entry.time) }
        guard isCurrent else { return notCurrent("an OCSP response", single.validity) }
        if let responderProblem { return .unknown(reason: responderProblem) }
        guard response.hasNonce else {
          return .unknown(reason: "an OCSP response does not echo the request's nonce")
        }
        return single.isGood
          ? .good(.ocsp, until: single.validity.notAfter)
          : .unknown(reason: "the OCSP responder does not know the certificate")
      }
    }
  }

  /// Evaluates the CRLs for a certificate (RFC 5280, 6.3.3). A good status requires that together they cover all
  /// revocation reasons.
  private func crlStatuses(_ certificate: ParsedCertificate, _ signers: [ParsedCertificate], _ now: UnixTime)
    -> [RevocationStatus]
  {
    var statuses: [RevocationStatus] = []
    var verified: [RevocationList] = []
    for list in lists where list.reasons(for: certificate) != 0 {
      if let signatureProblem = list.signatureProblem(signer: signers[0]),
        signers.dropFirst().allSatisfy({ list.signatureProblem(signer: $0) != nil })
      {
        statuses.append(.unknown(reason: signatureProblem))
      } else {
        verified.append(list)
      }
    }
    verified.sort { ($0.number, $0.validity.notBefore) > ($1.number, $1.validity.notBefore) }
    if let entry = verified.compactMap({ $0.entries[certificate.serial] }).first(where: \.isFinal) {
      return [.revoked(.crl, at: entry.time)]
    }

    var covered: UInt16 = 0
    var until = UnixTime.max
    var scopes: [RevocationList.Scope] = []
    for full in verified where full.base == nil && !scopes.contains(full.scope) {
      let delta = verified.first { delta in
        delta.scope == full.scope && delta.base.map { $0 <= full.number && full.number < delta.number } == true
          && delta.validity.isCurrentStatement(at: now)
      }
      let validity = (delta ?? full).validity
      guard validity.isCurrentStatement(at: now) else {
        statuses.append(notCurrent("a CRL", validity))
        continue
      }
      // A newer delta CRL based on a different full CRL can report a hold but cannot release one.
      let newest = verified.first { $0.scope == full.scope && $0.validity.isCurrentStatement(at: now) }
      if let hold = newest?.entries[certificate.serial], !hold.isRemoval { return [.revoked(.crl, at: hold.time)] }
      if let hold = delta?.entries[certificate.serial] ?? full.entries[certificate.serial], !hold.isRemoval {
        return [.revoked(.crl, at: hold.time)]
      }
      // RFC 5280, 6.3.3 (a): an announced delta CRL is required, because it may list the certificate. A current
      // delta with the same number as the full CRL satisfies this.
      let isAnnounced = !certificate.deltaPoints.isEmpty || !full.deltaPoints.isEmpty
      let hasDelta =
        delta != nil
        || verified.contains {
          $0.scope == full.scope && $0.base != nil && $0.number == full.number
            && $0.validity.isCurrentStatement(at: now)
        }
      guard hasDelta || !isAnnounced else {
        statuses.append(.unknown(reason: "a delta CRL is announced, but no current one is available"))
        continue
      }
      scopes.append(full.scope)
      covered |= full.reasons(for: certificate)
      until = min(until, validity.notAfter)
    }
    if covered == DistributionPoint.allReasons { return [.good(.crl, until: until)] }
    return statuses.isEmpty && !verified.isEmpty
      ? [.unknown(reason: "the full CRLs do not cover all revocation reasons")] : statuses
  }
}
#endif
