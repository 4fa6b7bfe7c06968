#if Certificates
import FaultlineIdentity

/// What is known about the revocation of one certificate.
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
    case .good(let source, let end): "good until \(end.text), by \(source.rawValue)"
    case .revoked(let source, let time): "revoked at \(time.text), by \(source.rawValue)"
    case .unknown(let reason): "unknown: \(reason)"
    }
  }

  public var isUnknown: Bool { if case .unknown = self { true } else { false } }
}

/// CRLs and OCSP responses from any source, such as a peer. The validator checks their signatures, scopes and times.
///
/// One statement that a certificate is revoked outweighs all others, and counts even if it is outdated, unless it is a hold.
public struct RevocationEvidence: Sendable {
  var lists: [RevocationList] = []
  var responses: [OCSPResponse] = []
  /// Why statements could not be fetched or read.
  var problems: [String] = []

  /// - Parameters:
  ///   - crls: full and delta CRLs in DER.
  ///   - ocsp: responses in DER.
  ///   - nonce: the nonce that the responses must repeat; nil for stapled responses.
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

  /// - Parameter above: the rest of the validated path. After a rollover it has other keys of the issuer, which may sign CRLs.
  func status(
    of certificate: ParsedCertificate, issuer: ParsedCertificate, above: ArraySlice<ParsedCertificate> = [],
    at now: UnixTime
  ) -> RevocationStatus {
    let signers = [issuer] + above.filter { $0.subject == issuer.subject }
    return status(from: ocspStatuses(certificate, signers, now) + crlStatuses(certificate, signers, now))
  }

  /// The delegated responders that have answered about a certificate, and whose own revocation has to be checked.
  func respondersToCheck(about certificate: ParsedCertificate, issuer: ParsedCertificate, at now: UnixTime)
    -> [ParsedCertificate]
  {
    responses.filter { !$0.singles(about: certificate, issuer: issuer).isEmpty }
      .compactMap { $0.signer(for: issuer, at: now) }.filter { Self.needsCheck($0, issuer) }
  }

  /// RFC 6960, 4.2.2.2.1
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
      reason: reasons.isEmpty ? "no CRL or OCSP response is about it" : reasons.prefix(4).joined(separator: "; "))
  }

  private func outdated(_ what: String, _ validity: Validity) -> RevocationStatus {
    .unknown(reason: "\(what) is only valid from \(validity.notBefore.text) through \(validity.notAfter.text)")
  }

  /// - Parameters:
  ///   - signers: the issuer, followed by its other keys.
  ///   - isResponder: whether the certificate is that of a responder. No responder that needs a check itself can vouch for it.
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
      var doubt: String?
      if Self.needsCheck(signer, issuer) {
        guard !isResponder else { return [] }
        switch status(
          from: ocspStatuses(signer, signers, now, isResponder: true) + crlStatuses(signer, signers, now))
        {
        case .good: break
        case .revoked: return [.unknown(reason: "an OCSP response is signed by a responder that is revoked")]
        case .unknown, .notChecked:
          doubt =
            "an OCSP response is signed by a responder that has no id-pkix-ocsp-nocheck, and whose status is unknown"
        }
      }
      return singles.map { single in
        let isCurrent = single.validity.isCurrentStatement(at: now)
        if let entry = single.revocation, isCurrent || entry.isFinal { return .revoked(.ocsp, at: entry.time) }
        guard isCurrent else { return outdated("an OCSP response", single.validity) }
        if let doubt { return .unknown(reason: doubt) }
        guard response.hasNonce else {
          return .unknown(reason: "an OCSP response does not have the nonce of its request")
        }
        return single.isGood
          ? .good(.ocsp, until: single.validity.notAfter) : .unknown(reason: "the OCSP responder does not know it")
      }
    }
  }

  /// RFC 5280, 6.3.3. The CRLs together have to cover all reasons.
  private func crlStatuses(_ certificate: ParsedCertificate, _ signers: [ParsedCertificate], _ now: UnixTime)
    -> [RevocationStatus]
  {
    var (statuses, genuine): ([RevocationStatus], [RevocationList]) = ([], [])
    for list in lists where list.reasons(for: certificate) != 0 {
      if let flaw = list.flaw(asFrom: signers[0]), signers.dropFirst().allSatisfy({ list.flaw(asFrom: $0) != nil })
      {
        statuses.append(.unknown(reason: flaw))
      } else {
        genuine.append(list)
      }
    }
    genuine.sort { ($0.number, $0.validity.notBefore) > ($1.number, $1.validity.notBefore) }
    if let entry = genuine.compactMap({ $0.entries[certificate.serial] }).first(where: \.isFinal) {
      return [.revoked(.crl, at: entry.time)]
    }

    var (covered, until, scopes): (UInt16, UnixTime, [RevocationList.Scope]) = (0, .max, [])
    for full in genuine where full.base == nil && !scopes.contains(full.scope) {
      let delta = genuine.first { delta in
        delta.scope == full.scope && delta.base.map { $0 <= full.number && full.number < delta.number } == true
          && delta.validity.isCurrentStatement(at: now)
      }
      let validity = (delta ?? full).validity
      guard validity.isCurrentStatement(at: now) else {
        statuses.append(outdated("a CRL", validity))
        continue
      }
      // A newer delta CRL that needs another full CRL cannot end a hold, but it can report one.
      let newest = genuine.first { $0.scope == full.scope && $0.validity.isCurrentStatement(at: now) }
      if let hold = newest?.entries[certificate.serial], !hold.isRemoval { return [.revoked(.crl, at: hold.time)] }
      if let hold = delta?.entries[certificate.serial] ?? full.entries[certificate.serial], !hold.isRemoval {
        return [.revoked(.crl, at: hold.time)]
      }
      // RFC 5280, 6.3.3 (a): the delta CRL may list the certificate. A current one that is no newer has nothing to add.
      let isAnnounced = !certificate.deltaPoints.isEmpty || !full.deltaPoints.isEmpty
      let hasDelta =
        delta != nil
        || genuine.contains {
          $0.scope == full.scope && $0.base != nil && $0.number == full.number
            && $0.validity.isCurrentStatement(at: now)
        }
      guard hasDelta || !isAnnounced else {
        statuses.append(.unknown(reason: "a delta CRL is announced, and no current one is known"))
        continue
      }
      scopes.append(full.scope)
      (covered, until) = (covered | full.reasons(for: certificate), min(until, validity.notAfter))
    }
    if covered == DistributionPoint.allReasons { return [.good(.crl, until: until)] }
    return statuses.isEmpty && !genuine.isEmpty
      ? [.unknown(reason: "the full CRLs do not cover all reasons")] : statuses
  }
}
#endif
