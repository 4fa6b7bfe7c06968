#if Certificates
import FaultlineIdentity

/// Fetches OCSP responses and CRLs from the URLs in certificates and caches each until its `nextUpdate`. Failures
/// and data without a valid signature are not cached.
public actor RevocationCache {
  /// A function that POSTs `request` to an OCSP responder, or downloads a CRL if `request` is nil. Must enforce a
  /// timeout and a size limit.
  public typealias Fetch = @Sendable (_ url: String, _ request: [UInt8]?) async throws -> [UInt8]

  private struct Key: Hashable {
    let url: String
    let issuerKey: Bytes
    /// The certificate's serial number for an OCSP response, or nil for a CRL.
    let serial: Bytes?
  }

  private let fetch: Fetch
  private let sendsNonce: Bool
  private let capacity: Int
  private var entries: [Key: (evidence: RevocationEvidence, validity: Validity)] = [:]

  /// Creates an empty cache that downloads with `fetch`.
  ///
  /// - Parameters:
  ///   - sendsNonce: whether OCSP requests include a nonce that the response must echo. Many public responders do
  ///     not support nonces.
  ///   - capacity: the maximum number of cached CRLs and responses. The entry that expires first is evicted first.
  public init(sendsNonce: Bool, capacity: Int = 10_000, fetch: @escaping Fetch) {
    self.sendsNonce = sendsNonce
    self.capacity = capacity
    self.fetch = fetch
  }

  /// Fetches revocation data for a certificate. Queries the certificate's OCSP responders in order, and falls back
  /// to the CRLs of all distribution points if no responder knows the status.
  ///
  /// - Parameters:
  ///   - given: revocation data that the caller already has, such as a stapled OCSP response. The certificate of
  ///     the responder that signed it must also be checked.
  ///   - isResponder: whether `certificate` belongs to an OCSP responder. If so, the check does not recurse
  ///     further.
  func evidence(
    about certificate: ParsedCertificate, issuer: ParsedCertificate,
    given: RevocationEvidence = RevocationEvidence(),
    isResponder: Bool = false, at now: UnixTime
  ) async -> RevocationEvidence {
    var all = RevocationEvidence()
    for url in certificate.responderURLs {
      all.add(await statement(from: url, isOCSP: true, certificate, issuer, now))
      guard all.status(of: certificate, issuer: issuer, at: now).isUnknown else { return all }
    }
    let responders = [given, all].flatMap { $0.respondersToCheck(about: certificate, issuer: issuer, at: now) }
    for responder in responders.prefix(isResponder ? 0 : Validator.chainLimit) {
      all.add(await evidence(about: responder, issuer: issuer, isResponder: true, at: now))
    }
    for url in certificate.distributionPoints.flatMap(\.urls) {
      all.add(await statement(from: url, isOCSP: false, certificate, issuer, now))
    }
    let deltas =
      certificate.deltaPoints
      + all.lists.filter { $0.signatureProblem(signer: issuer) == nil }.flatMap(\.deltaPoints)
    for url in Set(deltas.flatMap(\.urls)).sorted() {
      all.add(await statement(from: url, isOCSP: false, certificate, issuer, now))
    }
    return all
  }

  private func statement(
    from url: String, isOCSP: Bool, _ certificate: ParsedCertificate, _ issuer: ParsedCertificate, _ now: UnixTime
  ) async -> RevocationEvidence {
    let key = Key(url: url, issuerKey: issuer.keyBits, serial: isOCSP ? certificate.serial : nil)
    // An expired CRL or response still proves a revocation, so combine it with the newly fetched one.
    var evidence = entries[key]?.evidence ?? RevocationEvidence()
    var validity = entries[key]?.validity
    if validity?.isCurrentStatement(at: now) == true { return evidence }
    do {
      let new: RevocationEvidence
      if isOCSP {
        let nonce = sendsNonce ? (0..<32).map { _ in UInt8.random(in: 0...255) } : nil
        new = RevocationEvidence(
          ocsp: [try await fetch(url, OCSPRequest.encode(for: certificate, issuer: issuer, nonce: nonce))],
          nonce: nonce)
        // A delegated responder's status is checked every time the response is used.
        let isKnown =
          !new.status(of: certificate, issuer: issuer, at: now).isUnknown
          || new.responses.allSatisfy(\.hasNonce)
            && !new.respondersToCheck(about: certificate, issuer: issuer, at: now).isEmpty
        validity = isKnown ? new.responses.first?.singles(about: certificate, issuer: issuer).first?.validity : nil
      } else {
        new = RevocationEvidence(crls: [try await fetch(url, nil)])
        validity =
          new.lists.first { $0.reasons(for: certificate) != 0 && $0.signatureProblem(signer: issuer) == nil }?
          .validity
      }
      if let validity { store(new, validity, as: key) }
      evidence.add(new)
    } catch { evidence.problems.append("\(url.debugDescription): \(error)") }
    return evidence
  }

  private func store(_ evidence: RevocationEvidence, _ validity: Validity, as key: Key) {
    // A replayed older CRL or response must not replace one that contains a revocation.
    guard validity.notBefore > entries[key]?.validity.notBefore ?? .min else { return }
    entries[key] = (evidence, validity)
    if entries.count > capacity,
      let first = entries.min(by: { $0.value.validity.notAfter < $1.value.validity.notAfter })
    {
      entries[first.key] = nil
    }
  }
}

extension Validator {
  /// Validates a chain, fetching the revocation status of any certificate that `evidence` does not cover. Only URLs
  /// from an otherwise valid path are used, so that an attacker cannot trigger requests.
  public func validate(
    _ chain: [[UInt8]], expecting ids: [SPIFFEID]? = nil, evidence: RevocationEvidence = RevocationEvidence(),
    fetchingWith cache: RevocationCache?, at now: UnixTime
  ) async throws(VerificationError) -> ValidatedChain {
    let chain = try Self.parse(chain)
    guard let cache else { return try validate(chain, expecting: ids, evidence: evidence, at: now) }
    var lenient = self
    var evidence = evidence
    var queried = Set<[UInt8]>()
    if revocation == .hardFail { lenient.revocation = .softFail }
    // A revoked intermediate may lead to another path, which needs its own revocation data.
    while true {
      let found = try lenient.validate(chain, expecting: ids, evidence: evidence, at: now)
      let path = found.certificates
      let open = found.revocation.indices.filter {
        found.revocation[$0].isUnknown && queried.insert(path[$0].der).inserted
      }
      if open.isEmpty {
        return revocation == .hardFail ? try validate(chain, expecting: ids, evidence: evidence, at: now) : found
      }
      for depth in open {
        evidence.add(await cache.evidence(about: path[depth], issuer: path[depth + 1], given: evidence, at: now))
      }
    }
  }
}
#endif
