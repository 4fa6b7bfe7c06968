#if Live
import ArgumentParser
import FaultlineCertificates
import FaultlineCommand
import Foundation
import FaultlineIdentity
import FaultlineLive
import FaultlineLiveHost
import FaultlinePrimitives

/// A root and an intermediate CA of example.org that are valid for a day.
private struct SampleAuthority {
  let now = UnixTime.current
  let day: Validity
  let id: SPIFFEID
  let root: CertificateAuthority
  var issuer: CertificateAuthority

  init() throws {
    (day, id) = (Validity(from: now - 60, through: now + 86_400), try SPIFFEID("spiffe://example.org/api"))
    root = try CertificateAuthority(rootOf: id.trustDomain, name: "root", validity: day)
    issuer = try root.intermediate(name: "issuer", validity: day)
  }
}

extension CertsCommand {
  struct Samples: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Write good and bad certificates, CRLs and OCSP responses with which to try a validator.",
      discussion: "They are of the trust domain example.org, and valid for a day. No private key is kept.")

    @Argument(help: "The directory.", completion: .directory) var directory: String

    func run() throws {
      var sample = try SampleAuthority()
      let points = ["http://a.invalid/full.crl", "http://b.invalid/full.crl"]
      sample.issuer.publication = .init(crls: points, deltaCRLs: ["http://a.invalid/delta.crl"])
      let root = sample.root
      let issuer = sample.issuer
      let day = sample.day
      let now = sample.now
      let past = Validity(from: now - 7_200, through: now - 3_600)
      let directory = try Directory(creating: directory)
      func write(_ name: String, _ values: [[UInt8]], _ meaning: String) throws {
        let text = PEM.encode(values, label: name.hasSuffix(".crl") ? "X509 CRL" : "CERTIFICATE")
        try directory.replace(name, with: name.hasSuffix(".ocsp") ? values[0] : Array(text.utf8))
        try Terminal.print(name.padding(toLength: 22, withPad: " ", startingAt: 0) + meaning + "\n")
      }
      func chain(_ issuer: CertificateAuthority, _ validity: Validity, serial: UInt64 = 1) throws -> [[UInt8]] {
        try issuer.issue(sample.id, for: SigningKey().publicKey, serial: serial, validity: validity).chain
      }

      let (svid, successor) = try (
        chain(issuer, day), CertificateAuthority(rootOf: root.trustDomain, name: "next root", validity: day)
      )
      try write("root.pem", root.chain, "the root")
      try write("svid.pem", svid, "\(sample.id), and its issuer")
      try write("expired.pem", chain(issuer, past, serial: 2), "an SVID that has expired")
      try write(
        "foreign.pem", chain(SampleAuthority().issuer, day), "an SVID of another authority with the same names")
      try write(
        "rollover.pem", chain(successor, day) + [root.crossSign(successor, validity: day)],
        "an SVID of the next root, cross-signed")

      try write("root.crl", [root.revocationList([:], number: 1, validity: day)], "the issuer is not revoked")
      try write(
        "stale.crl", [issuer.revocationList([:], number: 1, validity: past)], "an outdated CRL of the issuer")
      try write("good.crl", [issuer.revocationList([2: now], number: 2, validity: day)], "svid.pem is not revoked")
      try write(
        "good-delta.crl", [issuer.revocationList([:], number: 3, validity: day, base: 2)],
        "nor has it been since good.crl")
      try write(
        "delta.crl", [issuer.revocationList([1: now], number: 3, validity: day, base: 2)],
        "it has been revoked since good.crl")
      try write(
        "revoked.crl", [issuer.revocationList([1: now], number: 3, validity: day, point: points[1])],
        "it is revoked, by its second distribution point")

      let own = OCSPResponder(issuer)
      let delegated = try OCSPResponder(delegatedBy: issuer, validity: day)
      var forger = own
      forger.key = SigningKey()
      try write("good.ocsp", [own.response(about: svid[0], .good, validity: day)], "svid.pem is good")
      try write(
        "delegated.ocsp", [delegated.response(about: svid[0], .good, validity: day)],
        "the same from a delegated responder")
      try write(
        "wrongly-signed.ocsp", [forger.response(about: svid[0], .good, validity: day)], "the same with another key")
      try write("stale.ocsp", [own.response(about: svid[0], .good, validity: past)], "the same, outdated")
      try write("revoked.ocsp", [own.response(about: svid[0], .revoked(at: now), validity: day)], "it is revoked")
      try write(
        "unknown.ocsp", [own.response(about: svid[0], .unknown, validity: day)], "the responder does not know it")
    }
  }

  struct Bench: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Measure how many SVIDs one core issues and validates, with P-256.")

    @Option(help: ArgumentHelp("The length of each of the five runs of a measurement.", valueName: "time"))
    var duration = TimeSpan(argument: "1s")!

    func run() throws {
      let sample = try SampleAuthority()
      let key = SigningKey().publicKey
      let chain = try sample.issuer.issue(sample.id, for: key, validity: sample.day).chain
      let lists = try [sample.root, sample.issuer].map {
        try $0.revocationList([:], number: 1, validity: sample.day)
      }
      var validator = try Validator(trusting: [sample.root.bundle], revocation: .off)
      try Terminal.print("| operation | per second, median of 5 |\n|---|---|\n")
      try measure("issue an SVID for a given key") {
        _ = try sample.issuer.issue(sample.id, for: key, validity: sample.day)
      }
      try measure("generate a key, and issue an SVID") {
        _ = try sample.issuer.issue(sample.id, for: SigningKey().publicKey, validity: sample.day)
      }
      try measure("parse and validate a leaf and an intermediate") {
        _ = try validator.validate(chain, expecting: [sample.id], at: sample.now)
      }
      validator.revocation = .hardFail
      try measure("the same with two CRLs") {
        _ = try validator.validate(chain, evidence: .init(crls: lists), at: sample.now)
      }
    }

    private func measure(_ name: String, _ work: () throws -> Void) throws {
      let rates = try (0..<5).map { _ in
        var count = 0.0
        let start = Instant.monotonic
        repeat {
          try work()
          count += 1
        } while .monotonic - start < duration.nanoseconds
        return count / (Instant.monotonic - start).seconds
      }
      try Terminal.print("| \(name) | \(HumanFormat.count(UInt64(rates.sorted()[2]))) |\n")
    }
  }
}
#endif
