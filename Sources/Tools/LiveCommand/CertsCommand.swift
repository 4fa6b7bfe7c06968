#if Live
import ArgumentParser
import FaultlineCertificates
import FaultlineCommand
import FaultlineIdentity
import FaultlineLive
import Foundation

struct CertsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "certs", abstract: "Validate certificates, including CRL and OCSP checks.",
    subcommands: [Verify.self, Batch.self, Samples.self, Bench.self])

  struct Verify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Validate a certificate chain.",
      discussion:
        "Files are PEM or DER. Exit codes: 0 accepted · 1 rejected · 2 accepted by soft-fail with an unknown status."
    )

    @Argument(
      help: ArgumentHelp("The chain to validate, starting with the leaf certificate.", valueName: "file"),
      completion: .file()
    ) var chain: [String]
    @Option(
      help: ArgumentHelp(
        "The root certificates to trust for a trust domain, as PEM, DER or a JWK set.", valueName: "domain=file"))
    var trust: [String]
    @Option(help: "Whether to check revocation, and how to handle an unknown status.") var revocation:
      RevocationMode
    @Option(help: ArgumentHelp("A full or delta CRL to use for revocation checks.", valueName: "file")) var crl:
      [String] = []
    @Option(help: ArgumentHelp("A stapled OCSP response to use for revocation checks.", valueName: "file"))
    var ocsp: [String] = []
    @Flag(help: "Fetch missing CRLs and OCSP responses from the URLs in the certificates.") var fetch = false
    @Flag(help: "Send a nonce with each OCSP request and require it in the response.") var nonce = false
    @Flag(help: "Do not check the revocation of intermediate certificates.") var leafOnly = false
    @Option(
      help: ArgumentHelp("A SPIFFE ID to accept in the leaf certificate. (default: any)", valueName: "id"),
      transform: SPIFFEID.init)
    var expect: [SPIFFEID] = []
    @Option(help: "The validation rules: pkix applies RFC 5280, and spiffe adds the X.509-SVID rules.")
    var profile = Validator.Profile.spiffe
    @Option(help: "The purpose that the certificates' extended key usage must allow.") var purpose = Validator
      .Purpose.any
    @Option(
      help: ArgumentHelp("The Unix time at which the chain must be valid. (default: now)", valueName: "seconds"))
    var at: UInt32?

    func validate() throws {
      if revocation == .off, fetch || !(crl + ocsp).isEmpty {
        throw ValidationError("--revocation off cannot be combined with --crl, --ocsp or --fetch")
      }
      if nonce, !fetch { throw ValidationError("--nonce requires --fetch") }
    }

    func run() async throws {
      var validator = try Validator(trusting: trust.map(TrustBundle.read), revocation: revocation)
      validator.profile = profile
      validator.purpose = purpose
      validator.checksIntermediates = !leafOnly
      let chain = try chain.flatMap(PEM.read)
      let evidence = try RevocationEvidence(crls: crl.flatMap(PEM.read), ocsp: ocsp.flatMap(PEM.read))
      do {
        let valid = try await validator.validate(
          chain, expecting: expect.isEmpty ? nil : expect, evidence: evidence,
          fetchingWith: fetch ? .overHTTP(sendsNonce: nonce) : nil,
          at: at.map(UnixTime.init) ?? .current)
        let isCertain = !valid.revocation.contains(where: \.isUnknown)
        try Terminal.print(
          "accepted\(isCertain ? "" : " by soft-fail"): \(valid.id?.description ?? "a certificate from \(valid.trustDomain)")\n"
        )
        for (depth, status) in valid.revocation.enumerated() {
          try Terminal.print("  revocation at depth \(depth): \(status)\n")
        }
        if !isCertain { throw ExitCode(2) }
      } catch let rejection as VerificationError {
        try Terminal.print("rejected: \(rejection)\n")
        throw ExitCode.failure
      }
    }
  }

  struct Batch: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Validate many chains or JWT-SVIDs, reading and writing JSON Lines.",
      discussion: """
        Each input line requires `at` and `trust`, which maps each trust domain to the contents of its bundle file. \
        A chain requires `chain` and `revocation`, and accepts `crls`, `ocsp`, `nonce` (the expected OCSP nonce), \
        `fetch`, `leaf_only`, `expect`, `profile` and `purpose`. A JWT requires `token` and `audience`. Binary values \
        are Base64-encoded, and each list item is one DER value. Fetched data is cached across lines.

        Each output line contains `accepted`, plus either `id` and `revocation`, or `rule`, `depth` and `detail`. \
        Invalid input produces `error`.
        """)

    private struct ValidationRequest: Decodable {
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

    private struct ValidationResponse: Encodable {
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
        let response: ValidationResponse
        do {
          response = try await respond(
            to: JSONDecoder().decode(ValidationRequest.self, from: Data(line.utf8)), cache)
        } catch let rejection as VerificationError {
          response = ValidationResponse(
            rule: rejection.rule.rawValue, depth: rejection.depth, detail: rejection.detail)
        } catch { response = ValidationResponse(error: "\(error)") }
        try Terminal.write(response.json + [10])
      }
    }

    private func respond(to request: ValidationRequest, _ cache: RevocationCache) async throws -> ValidationResponse
    {
      func bytes(_ list: [Data]?) -> [[UInt8]] { list?.map(Array.init) ?? [] }
      let bundles = try request.trust.sorted { $0.key < $1.key }.map {
        try TrustBundle(TrustDomain($0), content: Array($1))
      }
      let now = UnixTime(request.at)
      if let token = request.token, let audience = request.audience {
        return ValidationResponse(
          accepted: true,
          id: try await JWTSVID(validating: token, audience: audience, trusting: bundles, at: now).id)
      }
      guard let mode = request.revocation else {
        throw CommandError(.badInput, "expected `revocation` for a chain, or `token` and `audience` for a JWT")
      }
      var validator = try Validator(trusting: bundles, revocation: mode)
      validator.profile = request.profile ?? .spiffe
      validator.purpose = request.purpose ?? .any
      validator.checksIntermediates = request.leaf_only != true
      let evidence = RevocationEvidence(
        crls: bytes(request.crls), ocsp: bytes(request.ocsp), nonce: request.nonce.map(Array.init))
      let valid = try await validator.validate(
        bytes(request.chain), expecting: request.expect, evidence: evidence,
        fetchingWith: request.fetch == true ? cache : nil, at: now)
      return ValidationResponse(accepted: true, id: valid.id, revocation: valid.revocation.map(\.description))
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
  /// Reads a PEM or DER file and returns its DER values. The result is never empty.
  static func read(_ path: String) throws -> [[UInt8]] { try reading(path, decode) }
}

extension TrustBundle {
  /// Reads the bundle specified by a `DOMAIN=FILE` argument.
  static func read(_ argument: String) throws -> TrustBundle {
    let parts = argument.split(separator: "=", maxSplits: 1).map(String.init)
    guard parts.count == 2 else {
      throw ValidationError(
        "found '\(argument)'; expected a trust domain and a file, such as example.org=bundle.pem")
    }
    let domain = try TrustDomain(parts[0])
    return try reading(parts[1]) { content in
      let bundle = try TrustBundle(domain, content: content)
      for (_, reason) in try Validator(trusting: [bundle], revocation: .off).skippedRoots {
        Terminal.warnOnce("\(parts[1]): ignored a root: \(reason)")
      }
      return bundle
    }
  }

  /// Parses a bundle from a JWK set, PEM or DER.
  fileprivate init(_ domain: TrustDomain, content: [UInt8]) throws {
    if content.first(where: { $0 > 32 }) == UInt8(ascii: "{") {
      try self.init(domain, json: content)
    } else {
      self.init(domain, x509Authorities: try PEM.decode(content))
    }
  }
}
#endif
