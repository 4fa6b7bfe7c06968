#if Live
import ArgumentParser
import FaultlineCertificates
import FaultlineCommand
import FaultlineIdentity
import FaultlineLive
import FaultlineSystem
import Foundation

struct SPIRECommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "spire",
    abstract: "Serve SPIFFE identities locally, fetch them, and administer a SPIRE server.",
    subcommands: [
      Serve.self, Fetch.self, Entry.self, Agent.self, Mint.self, Bundle.self, Federation.self, Health.self,
    ])

  struct Serve: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Run a server with the SPIRE Server API and the Workload API.",
      discussion:
        "The data directory contains the sockets admin.sock and workload.sock, and the root keys in state.json."
    )

    @Option(help: ArgumentHelp("The server's data directory.", valueName: "dir")) var data = "results/spire"
    @Option(help: "The trust domain for which the server issues SVIDs.", transform: TrustDomain.init)
    var trustDomain = try! TrustDomain(
      "example.org")
    @Option(help: ArgumentHelp("The default SVID lifetime.", valueName: "time")) var svidTTL =
      TimeSpan(argument: "1h")!
    @Option(
      help: ArgumentHelp(
        "The lifetime of root certificates. Must be at least six times --svid-ttl.", valueName: "time"))
    var rootTTL = TimeSpan(argument: "24h")!
    @Option(help: ArgumentHelp("Also serve the Server API on this address, with TLS.", valueName: "host:port"))
    var listen: Address?
    @Option(
      help: ArgumentHelp(
        "Also serve the Workload API at a path that other users can reach, or at tcp://127.0.0.1:PORT.",
        valueName: "address"),
      transform: SPIREAddress.init)
    var workloadAPI: [SPIREAddress] = []
    @Option(
      help: ArgumentHelp(
        "Serve CRLs and OCSP responses on this address, and include their URLs in each SVID.",
        valueName: "host:port"))
    var http: Address?
    @Option(
      help: ArgumentHelp("The root certificates trusted for agent attestation (x509pop).", valueName: "file")
    ) var nodeRoots: String?

    func validate() throws {
      guard svidTTL.seconds <= rootTTL.seconds / 6 else {
        throw ValidationError("--root-ttl must be at least six times --svid-ttl")
      }
      for case .tcp(let address) in workloadAPI where !address.isLoopback {
        throw ValidationError(
          "\(address) is not a loopback address; the Workload API sends private keys without TLS")
      }
    }

    func run() async throws {
      Interruption.listen()
      var settings = EmbeddedServer.Settings(data: data, trustDomain: trustDomain)
      settings.svidLifetime = Int64(svidTTL.seconds)
      settings.rootLifetime = Int64(rootTTL.seconds)
      settings.http = http
      settings.serverAPI = try (listen.map { [.tcp($0)] } ?? []) + [SPIREAddress(data + "/admin.sock")]
      settings.workloadAPI = try [SPIREAddress(data + "/workload.sock")] + workloadAPI
      settings.nodeRoots = try nodeRoots.map(PEM.read) ?? []
      try await EmbeddedServer(settings).run { Interruption.isRequested }
    }
  }

  struct Fetch: AsyncParsableCommand {
    enum Kind: String, CaseIterable, ExpressibleByArgument {
      case x509, jwt, x509Bundles = "x509-bundles", jwtBundles = "jwt-bundles"
    }

    static let configuration = CommandConfiguration(
      abstract: "Fetch this process's SVIDs or bundles from a Workload API.")

    @Argument(help: "The kind of SVID or bundle to fetch.") var kind = Kind.x509
    @Option(
      help: "The Workload API address: unix:///PATH, tcp://HOST:PORT or a path. Overrides SPIFFE_ENDPOINT_SOCKET.")
    var endpoint = ProcessInfo.processInfo.environment["SPIFFE_ENDPOINT_SOCKET"] ?? "results/spire/workload.sock"
    @Option(help: "Fetch only the SVID with this SPIFFE ID.", transform: SPIFFEID.init) var id: SPIFFEID?
    @Option(help: "The audience to request for JWT-SVIDs.") var audience: [String] = []
    @Option(
      help: ArgumentHelp(
        "Write the first X.509-SVID to this directory, as svid.pem, svid.key and bundle.pem.", valueName: "dir"))
    var write: String?
    @Flag(help: "Keep running and print every update.") var watch = false

    func validate() throws {
      guard audience.isEmpty != (kind == .jwt), kind != .jwt || !watch, kind == .x509 || write == nil else {
        throw ValidationError("jwt requires --audience and does not support --watch; only x509 supports --write")
      }
    }

    func run() async throws {
      let client = try WorkloadClient(endpoint: endpoint)
      switch kind {
      case .jwt:
        for svid in try await client.jwtSVIDs(audience: audience, id: id) { try Terminal.print(svid.token + "\n") }
      case .x509Bundles: try await follow(client.x509Bundles()) { try show($0.bundles) }
      case .jwtBundles: try await follow(client.jwtBundles(), show)
      case .x509:
        try await follow(client.x509Contexts()) { context in
          let identities = context.identities.filter { $0.svid.id == id ?? $0.svid.id }
          guard let first = identities.first else {
            throw LiveError(
              .permissionDenied, "no SVID matches --id; this process only receives \(context.identities)")
          }
          if let write {
            if identities.count > 1 {
              Terminal.log("writing the first of these SVIDs; use --id to select another\n")
            }
            let bundle: TrustBundle? = context.bundles.first { $0.trustDomain == first.svid.id.trustDomain }
            try SVIDDirectory(claiming: write, for: bundle).write(first)
          }
          for identity in identities { try identity.show() }
        }
      }
    }

    private func follow<Value>(_ updates: WorkloadClient.Updates<Value>, _ use: (Value) throws -> Void) async throws
    {
      for await update in updates {
        if watch, case .failure(let error) = update {
          Terminal.log("retrying: \(error)\n")
        } else {
          try use(update.get())
        }
        if !watch { return }
      }
    }
  }

  struct Mint: ServerCommand {
    static let configuration = CommandConfiguration(abstract: "Mint an SVID without a registration entry.")

    @Argument(help: "The SPIFFE ID of the new SVID.", transform: SPIFFEID.init) var id: SPIFFEID
    @Option(
      help: ArgumentHelp(
        "Write an X.509-SVID to this directory, as svid.pem, svid.key and bundle.pem.", valueName: "dir"))
    var write: String?
    @Option(help: "Print a JWT for this audience.") var audience: [String] = []
    @Option(help: "A DNS name to include in the X.509-SVID.") var dns: [String] = []
    @Option(help: ArgumentHelp("The SVID's lifetime.", valueName: "time")) var ttl: TimeSpan?
    @OptionGroup var options: ServerOptions

    func validate() throws {
      if (write == nil) == audience.isEmpty { throw ValidationError("pass either --write or --audience") }
    }

    func run(_ client: SPIREClient) async throws {
      guard let write else {
        return try await Terminal.print(client.mintJWT(id, audience: audience, lifetime: ttl?.seconds ?? 0) + "\n")
      }
      let directory: SVIDDirectory = try await SVIDDirectory(claiming: write, for: client.bundle())
      let identity = try await client.mintX509(id, lifetime: ttl?.seconds ?? 0, dnsNames: dns)
      try directory.write(identity)
      try identity.show()
    }
  }

  struct Health: ServerCommand {
    static let configuration = CommandConfiguration(
      abstract: "Check the health of each server. Exits with 69 if any is not serving.")
    @OptionGroup var options: ServerOptions

    func run(_ client: SPIREClient) async throws {
      let results = await client.health()
      for (server, problem) in results { try Terminal.print((problem?.message ?? "\(server): serving") + "\n") }
      if results.contains(where: { $0.problem != nil }) { throw ExitStatus.missingTool }
    }
  }
}

/// Prints one line of JSON for each bundle.
func show(_ bundles: [TrustBundle]) throws {
  for bundle in bundles {
    try Terminal.print("{\"\(bundle.trustDomain)\":\(String(decoding: bundle.json(), as: UTF8.self))}\n")
  }
}

extension X509Identity {
  func show() throws { try Terminal.print("\(svid.id), valid until \(svid.validity.notAfter.text)\n") }
}

extension TimeSpan {
  /// The duration in whole seconds, at least 1.
  var seconds: Int32 { max(1, Int32(clamping: duration.components.seconds)) }
}
#endif
