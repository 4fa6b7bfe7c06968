#if Certificates
import FaultlineIdentity

/// Fetches OCSP responses and CRLs from the addresses in certificates, and keeps each until its own `nextUpdate`. It keeps only
/// what the CA has signed, and never a failure.
public actor RevocationCache {
  /// Sends `request` to an OCSP responder with POST, or gets a CRL if it is nil. It has to limit time and size.
  public typealias Fetch = @Sendable (_ url: String, _ request: [UInt8]?) async throws -> [UInt8]

  private struct Key: Hashable {
    let url: String
    let issuerKey: Bytes
    /// nil for a CRL.
    let serial: Bytes?
  }

  private let fetch: Fetch
  private let sendsNonce: Bool
  private let capacity: Int
  private var entries: [Key: (evidence: RevocationEvidence, validity: Validity)] = [:]

  /// - Parameters:
  ///   - sendsNonce: whether OCSP requests have a nonce, which the response must then repeat. Many public responders do not.
  ///   - capacity: the most statements that are kept. Those that end first are dropped first.
  public init(sendsNonce: Bool, capacity: Int = 10_000, fetch: @escaping Fetch) {
    self.sendsNonce = sendsNonce
    self.capacity = capacity
    self.fetch = fetch
  }

  /// Asks the responders in turn. If none knows the certificate, it gets the CRLs of all distribution points.
  ///
  /// - Parameters:
  ///   - given: what is known already, such as a stapled response whose responder has to be checked.
  ///   - isResponder: whether the certificate is that of a responder, whose own responders are not checked in turn.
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
      certificate.deltaPoints + all.lists.filter { $0.flaw(asFrom: issuer) == nil }.flatMap(\.deltaPoints)
    for url in Set(deltas.flatMap(\.urls)).sorted() {
      all.add(await statement(from: url, isOCSP: false, certificate, issuer, now))
    }
    return all
  }

  private func statement(
    from url: String, isOCSP: Bool, _ certificate: ParsedCertificate, _ issuer: ParsedCertificate, _ now: UnixTime
  ) async -> RevocationEvidence {
    let key = Key(url: url, issuerKey: issuer.keyBits, serial: isOCSP ? certificate.serial : nil)
    // An outdated statement still proves a revocation, so it is used together with whatever comes now.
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
        // The status of a delegated responder is checked each time that the response is used.
        let isKnown =
          !new.status(of: certificate, issuer: issuer, at: now).isUnknown
          || new.responses.allSatisfy(\.hasNonce)
            && !new.respondersToCheck(about: certificate, issuer: issuer, at: now).isEmpty
        validity = isKnown ? new.responses.first?.singles(about: certificate, issuer: issuer).first?.validity : nil
      } else {
        new = RevocationEvidence(crls: [try await fetch(url, nil)])
        validity = new.lists.first { $0.reasons(for: certificate) != 0 && $0.flaw(asFrom: issuer) == nil }?.validity
      }
      if let validity { keep(new, validity, as: key) }
      evidence.add(new)
    } catch { evidence.problems.append("\(url.debugDescription): \(error)") }
    return evidence
  }

  private func keep(_ evidence: RevocationEvidence, _ validity: Validity, as key: Key) {
    // A replayed older statement must not displace one that has a revocation.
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
  /// Validates a chain, and fetches the status of those certificates about which `evidence` says nothing. Only addresses in a
  /// path that is valid in all other respects are used, so that a stranger cannot make the validator send requests.
  public func validate(
    _ chain: [[UInt8]], expecting ids: [SPIFFEID]? = nil, evidence: RevocationEvidence = RevocationEvidence(),
    fetchingWith cache: RevocationCache?, at now: UnixTime
  ) async throws(Refusal) -> ValidatedChain {
    let chain = try Self.parse(chain)
    guard let cache else { return try validate(chain, expecting: ids, evidence: evidence, at: now) }
    var lenient = self
    var evidence = evidence
    var asked = Set<[UInt8]>()
    if revocation == .hardFail { lenient.revocation = .softFail }
    // A revoked intermediate certificate may lead to another path, which needs statements of its own.
    while true {
      let found = try lenient.validate(chain, expecting: ids, evidence: evidence, at: now)
      let path = found.certificates
      let open = found.revocation.indices.filter {
        found.revocation[$0].isUnknown && asked.insert(path[$0].der).inserted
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
