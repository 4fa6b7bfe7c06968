#if Live
import ArgumentParser
import FaultlineCertificates
import FaultlineCommand
import FaultlineIdentity
import FaultlineLive
import FaultlineLiveHost
import FaultlinePrimitives
import FaultlineSystem
import Foundation

/// A root CA and an intermediate CA for example.org, valid for one day.
private struct SampleAuthority {
  let now = UnixTime.current
  let day: Validity
  let id: SPIFFEID
  let root: CertificateAuthority
  var issuer: CertificateAuthority

  init() throws {
    day = Validity(from: now - 60, through: now + 86_400)
    id = try SPIFFEID("spiffe://example.org/api")
    root = try CertificateAuthority(rootOf: id.trustDomain, name: "root", validity: day)
    issuer = try root.intermediate(name: "issuer", validity: day)
  }
}

extension CertsCommand {
  struct Samples: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Generate valid and invalid certificates, CRLs and OCSP responses for testing a validator.",
      discussion: "The samples use the trust domain example.org and expire after a day. No private keys are saved.")

    @Argument(help: "The output directory.", completion: .directory) var directory: String

    func run() throws {
      var sample = try SampleAuthority()
      let points = ["http://a.invalid/full.crl", "http://b.invalid/full.crl"]
      sample.issuer.publication = .init(crls: points, deltaCRLs: ["http://a.invalid/delta.crl"])
      let root = sample.root
      let issuer = sample.issuer
      let day = sample.day
      let now = sample.now
      let past = Validity(from: now - 7_200, through: now - 3_600)
      var files: [(file: OutputFile, bytes: [UInt8], line: String)] = []
      func add(_ name: String, _ values: [[UInt8]], _ meaning: String) {
        let text = PEM.encode(values, label: name.hasSuffix(".crl") ? "X509 CRL" : "CERTIFICATE")
        let bytes: [UInt8] = name.hasSuffix(".ocsp") ? values[0] : Array(text.utf8)
        let line: String = name.padding(toLength: 22, withPad: " ", startingAt: 0) + meaning + "\n"
        files.append((OutputFile("\(directory)/\(name)", .credentials), bytes, line))
      }
      func chain(_ issuer: CertificateAuthority, _ validity: Validity, serial: UInt64 = 1) throws -> [[UInt8]] {
        try issuer.issue(sample.id, for: SigningKey().publicKey, serial: serial, validity: validity).chain
      }

      let svid = try chain(issuer, day)
      let successor = try CertificateAuthority(rootOf: root.trustDomain, name: "next root", validity: day)
      add("root.pem", root.chain, "the root certificate")
      add("svid.pem", svid, "\(sample.id) and its issuer")
      try add("expired.pem", chain(issuer, past, serial: 2), "an expired SVID")
      try add(
        "foreign.pem", chain(SampleAuthority().issuer, day), "an SVID from another CA with the same names")
      try add(
        "rollover.pem", chain(successor, day) + [root.crossSign(successor, validity: day)],
        "an SVID from the next root, cross-signed")

      try add("root.crl", [root.revocationList([:], number: 1, validity: day)], "the issuer is not revoked")
      try add(
        "stale.crl", [issuer.revocationList([:], number: 1, validity: past)], "an expired CRL from the issuer")
      try add("good.crl", [issuer.revocationList([2: now], number: 2, validity: day)], "svid.pem is not revoked")
      try add(
        "good-delta.crl", [issuer.revocationList([:], number: 3, validity: day, base: 2)],
        "delta to good.crl: svid.pem is still not revoked")
      try add(
        "delta.crl", [issuer.revocationList([1: now], number: 3, validity: day, base: 2)],
        "delta to good.crl: svid.pem is revoked")
      try add(
        "revoked.crl", [issuer.revocationList([1: now], number: 3, validity: day, point: points[1])],
        "svid.pem is revoked at its second distribution point")

      let own = OCSPResponder(issuer)
      let delegated = try OCSPResponder(delegatedBy: issuer, validity: day)
      var forger = own
      forger.key = SigningKey()
      try add("good.ocsp", [own.response(about: svid[0], .good, validity: day)], "svid.pem is good")
      try add(
        "delegated.ocsp", [delegated.response(about: svid[0], .good, validity: day)],
        "like good.ocsp, from a delegated responder")
      try add(
        "wrongly-signed.ocsp", [forger.response(about: svid[0], .good, validity: day)],
        "like good.ocsp, signed with the wrong key")
      try add("stale.ocsp", [own.response(about: svid[0], .good, validity: past)], "like good.ocsp, but expired")
      try add(
        "revoked.ocsp", [own.response(about: svid[0], .revoked(at: now), validity: day)], "svid.pem is revoked")
      try add(
        "unknown.ocsp", [own.response(about: svid[0], .unknown, validity: day)],
        "svid.pem is unknown to the responder")

      for (file, _, _) in files { try file.claim() }
      for (file, bytes, line) in files {
        try file.write(bytes, mode: 0o600, createsDirectory: true)
        try Terminal.print(line)
      }
    }
  }

  struct Bench: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Benchmark issuing and validating P-256 SVIDs on one core.")

    @Option(help: ArgumentHelp("The duration of each of the five runs per benchmark.", valueName: "time"))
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
      try measure("generate a key and issue an SVID") {
        _ = try sample.issuer.issue(sample.id, for: SigningKey().publicKey, validity: sample.day)
      }
      try measure("parse and validate a leaf and an intermediate") {
        _ = try validator.validate(chain, expecting: [sample.id], at: sample.now)
      }
      validator.revocation = .hardFail
      try measure("parse and validate with two CRLs") {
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
