#if Certificates
import FaultlineIdentity
import Synchronization

/// Converts a simulation's SVIDs, roots, CRLs and OCSP responses into real DER objects and verifies them with
/// `Validator`.
///
/// The generated keys and signatures are random. The run still stays deterministic, because the simulation learns
/// only which rule, if any, was violated.
package final class X509Verifier: SVIDVerifier {
  private struct Issuer: Hashable {
    let root: Root
    var isForeign = false
  }

  private struct Statement: Hashable {
    let content: RevocationStatement
    let root: Root
  }

  /// A cache of the generated CAs, certificate chains, validators and revocation data, so that each SVID is issued
  /// only once.
  private struct Store {
    let domain = try! TrustDomain("faultline.test")
    var issuers: [Issuer: CertificateAuthority] = [:]
    var chains: [SymbolicSVID: [[UInt8]]] = [:]
    var validators: [[Root]: Validator] = [:]
    var statements: [Statement: RevocationEvidence] = [:]

    func id(_ host: UInt32) throws -> SPIFFEID { try SPIFFEID(domain, path: "/host/\(host)") }

    mutating func authority(_ issuer: Issuer) throws -> CertificateAuthority {
      if let known = issuers[issuer] { return known }
      let root = try CertificateAuthority(
        rootOf: domain, name: "root \(issuer.root.number)", validity: issuer.root.validity)
      return issuers.cache(
        try root.intermediate(name: "issuer \(issuer.root.number)", validity: issuer.root.validity), issuer)
    }

    mutating func chain(_ svid: SymbolicSVID) throws -> [[UInt8]] {
      if let known = chains[svid] { return known }
      let issuer = try authority(Issuer(root: svid.root, isForeign: svid.isForged))
      return chains.cache(
        try issuer.issue(
          id(svid.subject), for: SigningKey().publicKey, serial: svid.serial, validity: svid.validity
        ).chain, svid)
    }

    mutating func validator(_ roots: [Root]) throws -> Validator {
      if let known = validators[roots] { return known }
      let bundles = try roots.map { try authority(Issuer(root: $0)).bundle }
      return validators.cache(try Validator(trusting: bundles, revocation: .off), roots)
    }

    mutating func evidence(_ content: RevocationStatement, for svid: SymbolicSVID) throws -> RevocationEvidence {
      let statement = Statement(content: content, root: svid.root)
      if let known = statements[statement] { return known }
      if statements.count > 20_000 { statements = [:] }
      let issuer = try authority(Issuer(root: svid.root))
      let time = content.validity.notBefore
      guard let serial = content.serial else {
        let revoked = Dictionary(uniqueKeysWithValues: content.revoked.map { ($0, time) })
        let list = try issuer.revocationList(revoked, number: UInt64(time), validity: content.validity)
        return statements.cache(RevocationEvidence(crls: [list]), statement)
      }
      let subject = try chain(
        SymbolicSVID(serial: serial, subject: svid.subject, validity: svid.validity, root: svid.root))[0]
      let response = try OCSPResponder(issuer).response(
        about: subject, content.revoked.isEmpty ? .good : .revoked(at: time), validity: content.validity)
      return statements.cache(RevocationEvidence(ocsp: [response]), statement)
    }
  }

  private let store = Mutex(Store())

  package init() {}

  package func violatedRule(
    of svid: SymbolicSVID, expecting subject: UInt32, roots: [Root], _ statement: RevocationStatement?,
    _ mode: RevocationMode,
    at now: UnixTime
  ) -> VerificationError.Rule? {
    store.withLock { store in
      do {
        var validator = try store.validator(roots)
        validator.revocation = mode
        validator.checksIntermediates = false
        let evidence = try statement.map { try store.evidence($0, for: svid) } ?? RevocationEvidence()
        _ = try validator.validate(store.chain(svid), expecting: [store.id(subject)], evidence: evidence, at: now)
        return nil
      } catch {
        // A server whose clock shows 1970 cannot backdate a real certificate.
        return (error as? VerificationError)?.rule ?? .malformed
      }
    }
  }
}

extension Dictionary {
  fileprivate mutating func cache(_ value: Value, _ key: Key) -> Value {
    self[key] = value
    return value
  }
}
#endif
