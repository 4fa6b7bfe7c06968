#if Live
import ArgumentParser
import FaultlineCertificates
import FaultlineCommand
import Foundation
import FaultlineIdentity
import FaultlineLive

struct CertsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "certs", abstract: "Validate certificates, with CRLs and OCSP.",
    subcommands: [Verify.self, Batch.self, Samples.self, Bench.self])

  struct Verify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Validate a certificate chain.",
      discussion:
        "Files are PEM or DER. Exit codes: 0 accepted · 1 refused · 2 accepted by soft-fail with an unknown status."
    )

    @Argument(
      help: ArgumentHelp("The leaf, followed by intermediate certificates.", valueName: "file"), completion: .file()
    ) var chain: [String]
    @Option(help: ArgumentHelp("The roots of a trust domain, also as a JWK set.", valueName: "domain=file"))
    var trust: [String]
    @Option(help: "What follows if a certificate's status is unknown.") var revocation: RevocationMode
    @Option(help: ArgumentHelp("A full or delta CRL.", valueName: "file")) var crl: [String] = []
    @Option(help: ArgumentHelp("A stapled OCSP response.", valueName: "file")) var ocsp: [String] = []
    @Flag(help: "Fetch what is missing from the addresses in the certificates.") var fetch = false
    @Flag(help: "Send a nonce with each OCSP request, and demand it back.") var nonce = false
    @Flag(help: "Do not check the revocation of intermediate certificates.") var leafOnly = false
    @Option(help: ArgumentHelp("An ID that is accepted. (default: any)", valueName: "id"), transform: SPIFFEID.init)
    var expect: [SPIFFEID] = []
    @Option(help: "pkix leaves out the rules for SVIDs.") var profile = Validator.Profile.spiffe
    @Option(help: "What the extended key usage must allow.") var purpose = Validator.Purpose.any
    @Option(help: ArgumentHelp("The time, since 1970. (default: now)", valueName: "seconds")) var at: UInt32?

    func validate() throws {
      if revocation == .off, fetch || !(crl + ocsp).isEmpty {
        throw ValidationError("--revocation off ignores --crl, --ocsp and --fetch")
      }
      if nonce, !fetch { throw ValidationError("--nonce needs --fetch") }
    }

    func run() async throws {
      var validator = try Validator(trusting: trust.map(TrustBundle.read), revocation: revocation)
      (validator.profile, validator.purpose, validator.checksIntermediates) = (profile, purpose, !leafOnly)
      let (chain, evidence) = try (
        chain.flatMap(PEM.read), RevocationEvidence(crls: crl.flatMap(PEM.read), ocsp: ocsp.flatMap(PEM.read))
      )
      do {
        let valid = try await validator.validate(
          chain, expecting: expect.isEmpty ? nil : expect, evidence: evidence,
          fetchingWith: fetch ? .overHTTP(sendsNonce: nonce) : nil,
          at: at.map(UnixTime.init) ?? .current)
        let isCertain = !valid.revocation.contains(where: \.isUnknown)
        try Terminal.print(
          "accepted\(isCertain ? "" : " by soft-fail"): \(valid.id?.description ?? "a certificate of \(valid.trustDomain)")\n"
        )
        for (depth, status) in valid.revocation.enumerated() {
          try Terminal.print("  revocation at depth \(depth): \(status)\n")
        }
        if !isCertain { throw ExitCode(2) }
      } catch let refusal as Refusal {
        try Terminal.print("refused: \(refusal)\n")
        throw ExitCode.failure
      }
    }
  }

  struct Batch: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Validate many chains or JWT-SVIDs: one line of JSON in, one out.",
      discussion: """
        A line has `at` and `trust`, which maps each trust domain to the content of its file. For a chain it has `chain` and \
        `revocation`, and may have `crls`, `ocsp`, `nonce` (that of the responses), `fetch`, `leaf_only`, `expect`, `profile` and \
        `purpose`. For a JWT it has `token` and `audience`. All bytes are in Base64, and lists have one value in DER for each item. \
        What is fetched is cached for all lines.

        The answer has `accepted`, with `id` and `revocation` or with `rule`, `depth` and `detail`. For an invalid line it has `error`.
        """)

    private struct Question: Decodable {
      let at: UInt32
      let trust: [String: Data]
      let chain, crls, ocsp: [Data]?
      let nonce: Data?
      let fetch, leaf_only: Bool?
      let expect: [SPIFFEID]?
      let revocation: RevocationMode?
      let profile: Validator.Profile?
      let purpose: Validator.Purpose?
      let token, audience: String?
    }

    private struct Answer: Encodable {
      var accepted = false
      var id: SPIFFEID?
      var revocation: [String]?
      var rule: String?
      var depth: Int?
      var detail, error: String?
    }

    func run() async throws {
      let cache = RevocationCache.overHTTP(sendsNonce: false)
      while let line = readLine() {
        let answer: Answer
        do {
          answer = try await self.answer(JSONDecoder().decode(Question.self, from: Data(line.utf8)), cache)
        } catch let refusal as Refusal {
          answer = Answer(rule: refusal.rule.rawValue, depth: refusal.depth, detail: refusal.detail)
        } catch { answer = Answer(error: "\(error)") }
        try Terminal.write(answer.json + [10])
      }
    }

    private func answer(_ question: Question, _ cache: RevocationCache) async throws -> Answer {
      func bytes(_ list: [Data]?) -> [[UInt8]] { list?.map(Array.init) ?? [] }
      let bundles = try question.trust.sorted { $0.key < $1.key }.map {
        try TrustBundle(TrustDomain($0), content: Array($1))
      }
      let now = UnixTime(question.at)
      if let token = question.token, let audience = question.audience {
        return Answer(
          accepted: true,
          id: try await JWTSVID(validating: token, audience: audience, trusting: bundles, at: now).id)
      }
      guard let mode = question.revocation else {
        throw CommandError(.badInput, "expected `revocation`, or `token` and `audience`")
      }
      var validator = try Validator(trusting: bundles, revocation: mode)
      (validator.profile, validator.purpose) = (question.profile ?? .spiffe, question.purpose ?? .any)
      validator.checksIntermediates = question.leaf_only != true
      let evidence = RevocationEvidence(
        crls: bytes(question.crls), ocsp: bytes(question.ocsp), nonce: question.nonce.map(Array.init))
      let valid = try await validator.validate(
        bytes(question.chain), expecting: question.expect, evidence: evidence,
        fetchingWith: question.fetch == true ? cache : nil, at: now)
      return Answer(accepted: true, id: valid.id, revocation: valid.revocation.map(\.description))
    }
  }
}

extension RevocationMode: ExpressibleByArgument {}
extension Validator.Profile: ExpressibleByArgument {}
extension Validator.Purpose: ExpressibleByArgument {}

private func reading<Value>(_ path: String, _ decode: ([UInt8]) throws -> Value) throws -> Value {
  guard let data = FileManager.default.contents(atPath: path) else {
    throw CommandError(.badInput, "\(path): cannot read the file")
  }
  do { return try decode(Array(data)) } catch { throw CommandError(.badInput, "\(path): \(error)") }
}

extension PEM {
  /// Returns at least one value.
  static func read(_ path: String) throws -> [[UInt8]] { try reading(path, decode) }
}

extension TrustBundle {
  /// Reads the file that `DOMAIN=FILE` names.
  static func read(_ argument: String) throws -> TrustBundle {
    let parts = argument.split(separator: "=", maxSplits: 1).map(String.init)
    guard parts.count == 2 else {
      throw ValidationError(
        "found '\(argument)'; expected a trust domain and a file, such as example.org=bundle.pem")
    }
    let domain = try TrustDomain(parts[0])
    return try reading(parts[1]) { content in
      let bundle = try TrustBundle(domain, content: content)
      _ = try Validator(trusting: [bundle], revocation: .off)
      return bundle
    }
  }

  /// Reads a JWK set, PEM or DER.
  fileprivate init(_ domain: TrustDomain, content: [UInt8]) throws {
    if content.first(where: { $0 > 32 }) == UInt8(ascii: "{") {
      try self.init(domain, json: content)
    } else {
      self.init(domain, x509Authorities: try PEM.decode(content))
    }
  }
}
#endif
