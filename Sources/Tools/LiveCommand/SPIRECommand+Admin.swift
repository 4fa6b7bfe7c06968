#if Live
import ArgumentParser
import FaultlineCertificates
import FaultlineCommand
import FaultlineIdentity
import FaultlineLive
import FaultlineSystem
import Foundation

struct ServerOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "The SPIRE server's address: a socket path or tcp://HOST:PORT. Multiple servers are tried in order.",
      valueName: "address"))
  var server = ["results/spire/admin.sock"]
  @Option(help: ArgumentHelp("The trust bundle used to verify a server over TCP.", valueName: "domain=file"))
  var trust: String?
  @Option(
    help: ArgumentHelp(
      "The directory with the admin credentials (svid.pem and svid.key) to use over TCP.", valueName: "dir"))
  var `as`: String?
  @Option(help: ArgumentHelp("The timeout for each call, per server.", valueName: "time")) var timeout =
    TimeSpan(argument: "10s")!
}

/// A command that uses the SPIRE Server API.
protocol ServerCommand: AsyncParsableCommand {
  var options: ServerOptions { get }
  func run(_ client: SPIREClient) async throws
}

extension ServerCommand {
  func run() async throws {
    let identity = try options.as.map {
      try X509Identity(X509SVID(unverified: PEM.read($0 + "/svid.pem")), key: PEM.read($0 + "/svid.key")[0])
    }
    try await run(
      SPIREClient(
        servers: options.server, trusting: options.trust.map(TrustBundle.read), as: identity,
        timeout: options.timeout.duration))
  }

  /// Prints one line of JSON for each value.
  fileprivate func list(_ values: [some Encodable]) throws {
    for value in values { try Terminal.write(value.json + [10]) }
  }

  /// Prints the result of each batch item, and throws if any item failed.
  fileprivate func report(_ results: [Result<some Encodable, RegistryError>]) throws {
    let values = results.compactMap { try? $0.get() }
    try list(values)
    for case .failure(let error) in results { Terminal.logError("\(error)") }
    if values.count < results.count { throw ExitStatus.badInput }
  }
}

extension SPIRECommand {
  struct Entry: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Manage registration entries, which assign SPIFFE IDs to workloads. Entries are printed as JSON.",
      subcommands: [Create.self, Update.self, List.self, Delete.self])

    struct Fields: ParsableArguments {
      @Option(
        help: "A selector that the workload must match, such as unix:uid:1000. (default: this user)",
        transform: WorkloadSelector.init)
      var selector: [WorkloadSelector] = []
      @Option(help: "The parent agent's SPIFFE ID. (default: the embedded agent)", transform: SPIFFEID.init)
      var parent: SPIFFEID?
      @Option(help: ArgumentHelp("The lifetime of the entry's X.509-SVIDs.", valueName: "time")) var ttl: TimeSpan?
      @Option(help: ArgumentHelp("The lifetime of the entry's JWT-SVIDs.", valueName: "time")) var jwtTTL: TimeSpan?
      @Option(help: "A DNS name to include in the SVIDs.") var dns: [String] = []
      @Option(
        help: ArgumentHelp("A federated trust domain whose bundle the workload receives.", valueName: "domain"),
        transform: TrustDomain.init)
      var federatesWith: [TrustDomain] = []
      @Flag(inversion: .prefixedNo, help: "Whether workloads with this SPIFFE ID may administer the server.")
      var admin: Bool?

      func applied(to entry: RegistrationEntry) -> RegistrationEntry {
        var entry = entry
        entry.parent = parent ?? entry.parent
        entry.isAdmin = admin ?? entry.isAdmin
        entry.x509Lifetime = ttl?.seconds ?? entry.x509Lifetime
        entry.jwtLifetime = jwtTTL?.seconds ?? entry.jwtLifetime
        if !selector.isEmpty { entry.selectors = selector }
        if !dns.isEmpty { entry.dnsNames = dns }
        if !federatesWith.isEmpty { entry.federatesWith = federatesWith }
        return entry
      }
    }

    struct Create: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Create a registration entry for each SPIFFE ID.")
      @Argument(help: "The SPIFFE IDs to register, such as spiffe://example.org/api.", transform: SPIFFEID.init)
      var ids: [SPIFFEID]
      @OptionGroup var fields: Fields
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        let user = try WorkloadSelector("unix:uid:\(geteuid())")
        let entries = try ids.map {
          RegistrationEntry(id: $0, parent: try EmbeddedServer.agentID(in: $0.trustDomain), selectors: [user])
        }
        try await report(client.create(entries.map(fields.applied)))
      }
    }

    struct Update: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Change the given fields of a registration entry.")
      @Argument(help: "The name of the registration entry to update.") var name: String
      @OptionGroup var fields: Fields
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        try await report(client.update([fields.applied(to: client.entry(named: name))]))
      }
    }

    struct List: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "List the registration entries.")
      @Option(help: "List only entries with this SPIFFE ID.", transform: SPIFFEID.init) var id: SPIFFEID?
      @Option(help: "List only entries with this parent ID.", transform: SPIFFEID.init) var parent: SPIFFEID?
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await list(client.entries(id: id, parent: parent)) }
    }

    struct Delete: ServerCommand {
      static let configuration = CommandConfiguration(
        abstract: "Delete registration entries. The embedded server revokes X.509-SVIDs with their SPIFFE IDs.")
      @Argument(help: "The names of the entries to delete. A SPIFFE ID selects all entries with that ID.")
      var entries: [String]
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        var names: [String] = []
        for text in entries {
          let found =
            if let id = try? SPIFFEID(text) { try await client.entries(id: id).map(\.name) } else { [String]() }
          names += found.isEmpty ? [text] : found
        }
        try await report(client.deleteEntries(named: names))
      }
    }
  }

  struct Agent: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Attest, list and evict agents.", subcommands: [Token.self, Attest.self, List.self, Evict.self])

    struct Token: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Create a join token.")
      @Option(help: ArgumentHelp("The join token's lifetime.", valueName: "time")) var ttl = TimeSpan(
        argument: "10m")!
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        try await Terminal.print(client.createJoinToken(lifetime: ttl.seconds) + "\n")
      }
    }

    struct Attest: ServerCommand {
      static let configuration = CommandConfiguration(
        abstract: "Attest as an agent, with a join token from standard input or with x509pop.")
      @Option(help: ArgumentHelp("The node's certificate chain for x509pop attestation.", valueName: "file"))
      var certificate: String?
      @Option(help: ArgumentHelp("The node's P-256 private key for x509pop.", valueName: "file")) var key: String?
      @Option(
        help: ArgumentHelp(
          "The output directory for the agent's svid.pem, svid.key and bundle.pem.", valueName: "dir"))
      var write: String
      @OptionGroup var options: ServerOptions

      func validate() throws {
        if (certificate == nil) != (key == nil) { throw ValidationError("pass both --certificate and --key") }
      }

      func run(_ client: SPIREClient) async throws {
        let evidence: SPIREClient.AttestationCredential =
          if let certificate, let key {
            try .x509pop(chain: PEM.read(certificate), key: SigningKey(der: PEM.read(key).last ?? []))
          } else { .joinToken(readLine() ?? "") }
        for case let path? in [certificate, key] { InputFiles.note(path) }
        let directory: SVIDDirectory = try await SVIDDirectory(claiming: write, for: client.bundle())
        let identity = try await client.attest(evidence)
        try directory.write(identity)
        try identity.show()
      }
    }

    struct List: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "List the attested agents.")
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await list(client.agents()) }
    }

    struct Evict: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Evict an agent, removing its identity.")
      @Argument(help: "The SPIFFE ID of the agent to evict.", transform: SPIFFEID.init) var id: SPIFFEID
      @Flag(help: "Prevent the agent from attesting again until it is evicted without this flag.") var ban = false
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await ban ? client.ban(id) : client.evict(id) }
    }
  }

  struct Bundle: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Show the server's trust bundle and manage federated bundles.",
      subcommands: [Show.self, Set.self, List.self, Delete.self])

    struct Show: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Print the server's bundle as a JWK set.")
      @Flag(help: "Print only the root certificates, as PEM.") var pem = false
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        let bundle = try await client.bundle()
        try Terminal.write(pem ? Array(PEM.encode(bundle.x509Authorities).utf8) : bundle.json() + [10])
      }
    }

    struct Set: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Store the bundles of other trust domains.")
      @Argument(
        help: ArgumentHelp("The trust bundles to store, each a JWK set or PEM file.", valueName: "domain=file"))
      var bundles: [String]
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        try await report(client.set(bundles.map(TrustBundle.read)).map { $0.map(\.trustDomain) })
      }
    }

    struct List: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Print the bundles of other trust domains.")
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await show(client.federatedBundles()) }
    }

    struct Delete: ServerCommand {
      static let configuration = CommandConfiguration(
        abstract: "Delete federated trust bundles. No registration entry may still refer to them.")
      @Argument(help: "The federated trust domains.", transform: TrustDomain.init) var domains: [TrustDomain]
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await report(client.deleteBundles(of: domains)) }
    }
  }

  struct Federation: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract:
        "Manage federation relationships. The embedded server stores them but does not fetch bundles.",
      subcommands: [Set.self, List.self, Delete.self])

    struct Set: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Create or update a federation relationship.")
      @Argument(help: "The federated trust domain.", transform: TrustDomain.init) var domain: TrustDomain
      @Argument(help: "The URL of the bundle endpoint.") var url: String
      @Option(help: "The endpoint's SPIFFE ID, if it uses an SVID instead of Web PKI.", transform: SPIFFEID.init)
      var endpointID: SPIFFEID?
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        let exists = try await client.relationships().contains { $0.trustDomain == domain }
        try await report(
          client.set([FederationRelationship(domain, endpoint: url, endpointID: endpointID)], exist: exists))
      }
    }

    struct List: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "List the federation relationships.")
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await list(client.relationships()) }
    }

    struct Delete: ServerCommand {
      static let configuration = CommandConfiguration(
        abstract: "Delete federation relationships, keeping their bundles.")
      @Argument(help: "The federated trust domains.", transform: TrustDomain.init) var domains: [TrustDomain]
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await report(client.deleteRelationships(with: domains)) }
    }
  }
}
#endif
