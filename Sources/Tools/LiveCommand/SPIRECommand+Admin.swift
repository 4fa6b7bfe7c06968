#if Live
import ArgumentParser
import FaultlineCertificates
import FaultlineCommand
import Foundation
import FaultlineIdentity
import FaultlineLive

struct ServerOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "The path of a socket, or tcp://HOST:PORT. Several are tried in order.", valueName: "address"))
  var server = ["results/spire/admin.sock"]
  @Option(help: ArgumentHelp("The bundle that authenticates a server over TCP.", valueName: "domain=file"))
  var trust: String?
  @Option(help: ArgumentHelp("A directory with svid.pem and svid.key of an administrator, for TCP.", valueName: "dir"))
  var `as`: String?
  @Option(help: ArgumentHelp("The time that each server has for a call.", valueName: "time")) var timeout =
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

  /// Prints the result of each item of a batch, and fails if one of them has.
  fileprivate func report(_ results: [Result<some Encodable, RegistryError>]) throws {
    let values = results.compactMap { try? $0.get() }
    try list(values)
    for case .failure(let error) in results { Terminal.complain("\(error)") }
    if values.count < results.count { throw ExitCode.badInput }
  }
}

extension SPIRECommand {
  struct Entry: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Say which workloads get which IDs. Entries are printed as JSON.",
      subcommands: [Create.self, Update.self, List.self, Delete.self])

    struct Fields: ParsableArguments {
      @Option(
        help: "What a workload must have, such as unix:uid:1000. (default: this user)",
        transform: WorkloadSelector.init)
      var selector: [WorkloadSelector] = []
      @Option(help: "The agent. (default: that of the embedded server)", transform: SPIFFEID.init) var parent:
        SPIFFEID?
      @Option(help: ArgumentHelp("The lifetime of X.509-SVIDs.", valueName: "time")) var ttl: TimeSpan?
      @Option(help: ArgumentHelp("The lifetime of JWT-SVIDs.", valueName: "time")) var jwtTTL: TimeSpan?
      @Option(help: "A DNS name of the SVIDs.") var dns: [String] = []
      @Option(
        help: ArgumentHelp("Another trust domain whose bundle the workload gets.", valueName: "domain"),
        transform: TrustDomain.init)
      var federatesWith: [TrustDomain] = []
      @Flag(inversion: .prefixedNo, help: "Whether the ID may administer the server.") var admin: Bool?

      func applied(to entry: RegistrationEntry) -> RegistrationEntry {
        var entry = entry
        (entry.parent, entry.isAdmin) = (parent ?? entry.parent, admin ?? entry.isAdmin)
        (entry.x509Lifetime, entry.jwtLifetime) = (
          ttl?.seconds ?? entry.x509Lifetime, jwtTTL?.seconds ?? entry.jwtLifetime
        )
        if !selector.isEmpty { entry.selectors = selector }
        if !dns.isEmpty { entry.dnsNames = dns }
        if !federatesWith.isEmpty { entry.federatesWith = federatesWith }
        return entry
      }
    }

    struct Create: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Create an entry for each ID.")
      @Argument(help: "Such as spiffe://example.org/api.", transform: SPIFFEID.init) var ids: [SPIFFEID]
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
      static let configuration = CommandConfiguration(abstract: "Change the given fields of an entry.")
      @Argument(help: "The entry's name.") var name: String
      @OptionGroup var fields: Fields
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        try await report(client.update([fields.applied(to: client.entry(named: name))]))
      }
    }

    struct List: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "List the entries.")
      @Option(help: "Only those with this ID.", transform: SPIFFEID.init) var id: SPIFFEID?
      @Option(help: "Only those of this agent.", transform: SPIFFEID.init) var parent: SPIFFEID?
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await list(client.entries(id: id, parent: parent)) }
    }

    struct Delete: ServerCommand {
      static let configuration = CommandConfiguration(
        abstract: "Delete entries. The embedded server revokes the X.509-SVIDs with their IDs.")
      @Argument(help: "The names of entries, or IDs, of which all entries are deleted.") var entries: [String]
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
      abstract: "Admit, list and remove agents.", subcommands: [Token.self, Attest.self, List.self, Evict.self])

    struct Token: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Create a join token.")
      @Option(help: ArgumentHelp("The time within which it has to be used.", valueName: "time")) var ttl = TimeSpan(
        argument: "10m")!
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        try await Terminal.print(client.createJoinToken(lifetime: ttl.seconds) + "\n")
      }
    }

    struct Attest: ServerCommand {
      static let configuration = CommandConfiguration(
        abstract: "Attest as an agent, with a join token from standard input or with x509pop.")
      @Option(help: ArgumentHelp("The node's certificates for x509pop.", valueName: "file")) var certificate:
        String?
      @Option(help: ArgumentHelp("Their key, on P-256.", valueName: "file")) var key: String?
      @Option(help: ArgumentHelp("Write the agent's svid.pem, svid.key and bundle.pem here.", valueName: "dir"))
      var write: String
      @OptionGroup var options: ServerOptions

      func validate() throws {
        if (certificate == nil) != (key == nil) { throw ValidationError("give both --certificate and --key") }
      }

      func run(_ client: SPIREClient) async throws {
        let evidence: SPIREClient.Evidence =
          if let certificate, let key {
            try .x509pop(chain: PEM.read(certificate), key: SigningKey(der: PEM.read(key).last ?? []))
          } else { .joinToken(readLine() ?? "") }
        let (bundle, identity) = try await (client.bundle(), client.attest(evidence))
        try identity.write(to: write, bundle)
        try identity.show()
      }
    }

    struct List: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "List the attested agents.")
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await list(client.agents()) }
    }

    struct Evict: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Take an agent's identity away.")
      @Argument(help: "The agent's ID.", transform: SPIFFEID.init) var id: SPIFFEID
      @Flag(help: "Do not let it attest again, until it is evicted without this flag.") var ban = false
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await ban ? client.ban(id) : client.evict(id) }
    }
  }

  struct Bundle: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Show the own trust bundle, and manage those of other trust domains.",
      subcommands: [Show.self, Set.self, List.self, Delete.self])

    struct Show: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Print the own bundle as a JWK set.")
      @Flag(help: "Print only its roots, in PEM.") var pem = false
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        let bundle = try await client.bundle()
        try Terminal.write(pem ? Array(PEM.encode(bundle.x509Authorities).utf8) : bundle.json() + [10])
      }
    }

    struct Set: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Store the bundles of other trust domains.")
      @Argument(help: ArgumentHelp("Each a JWK set or PEM.", valueName: "domain=file")) var bundles: [String]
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
      static let configuration = CommandConfiguration(abstract: "Delete bundles that no entry federates with.")
      @Argument(help: "Their trust domains.", transform: TrustDomain.init) var domains: [TrustDomain]
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await report(client.deleteBundles(of: domains)) }
    }
  }

  struct Federation: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract:
        "Say where other trust domains publish their bundles. The embedded server stores this, but does not fetch them.",
      subcommands: [Set.self, List.self, Delete.self])

    struct Set: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Create or update a relationship.")
      @Argument(help: "The other trust domain.", transform: TrustDomain.init) var domain: TrustDomain
      @Argument(help: "Its bundle endpoint.") var url: String
      @Option(help: "The endpoint's ID, if it has an SVID and no certificate of the web.", transform: SPIFFEID.init)
      var endpointID: SPIFFEID?
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws {
        let exists = try await client.relationships().contains { $0.trustDomain == domain }
        try await report(
          client.set([FederationRelationship(domain, endpoint: url, endpointID: endpointID)], exist: exists))
      }
    }

    struct List: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "List the relationships.")
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await list(client.relationships()) }
    }

    struct Delete: ServerCommand {
      static let configuration = CommandConfiguration(abstract: "Delete relationships. Their bundles stay.")
      @Argument(help: "Their trust domains.", transform: TrustDomain.init) var domains: [TrustDomain]
      @OptionGroup var options: ServerOptions

      func run(_ client: SPIREClient) async throws { try await report(client.deleteRelationships(with: domains)) }
    }
  }
}
#endif
