#if Live
import ArgumentParser
import FaultlineCommand
import FaultlineLive
import Foundation

struct KVCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "kv", abstract: "Read and write keys, and administer a cluster.",
    subcommands: [Put.self, Get.self, Cas.self, Delete.self, Scan.self, Status.self, Members.self, Transfer.self])

  struct Cluster: ParsableArguments {
    @Option(
      help: ArgumentHelp(
        "A client or node configuration file. (default: FAULTLINE_CONFIG)", valueName: "file"))
    var config: String?

    @Option(help: "Override the transport protocol in the configuration file.")
    var transport: TransportKind?

    @Option(help: ArgumentHelp("The request timeout, including retries.", valueName: "time"))
    var timeout = TimeSpan(argument: "5s")!

    func client() throws -> LiveClient {
      guard let path = config ?? ProcessInfo.processInfo.environment["FAULTLINE_CONFIG"] else {
        throw CommandError(
          .usage,
          "no configuration file; pass --config or set FAULTLINE_CONFIG ('init' creates the file)")
      }
      var access = try ClusterAccess(path: path)
      access.transport = transport ?? access.transport
      guard access.transport != .http2 || access.usesTLS else {
        throw CommandError(.badInput, "\(path): http2 requires `tls`")
      }
      return try LiveClient(access, timeout: timeout.duration)
    }
  }

  struct Put: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Set the value of a key.")
    @Argument var key: String
    @Argument(help: "The value to store. (default: read from standard input)") var value: String?
    @OptionGroup var cluster: Cluster

    func run() async throws {
      let bytes = try value.map { Array($0.utf8) } ?? Array(FileHandle.standardInput.readToEnd() ?? Data())
      try await cluster.client().put(Array(key.utf8), bytes)
    }
  }

  struct Get: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Print a key's value, followed by a newline. Exits with 1 if the key does not exist.")
    @Argument var key: String
    @Option(help: "The consistency level of the read.") var consistency = LiveClient.Consistency.linearizable
    @OptionGroup var cluster: Cluster

    func run() async throws {
      guard let value = try await cluster.client().get(Array(key.utf8), consistency) else {
        throw CommandError(.failure, "\(key) does not exist")
      }
      try Terminal.write(raw: value + "\n".utf8)
    }
  }

  struct Cas: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Set a key's value if its current value matches --expect. Exits with 1 on a mismatch.")
    @Argument var key: String
    @Argument var value: String
    @Option(help: "The value that the key must currently have. If omitted, the key must not exist.") var expect:
      String?
    @OptionGroup var cluster: Cluster

    func run() async throws {
      guard
        try await cluster.client().compareAndSet(
          Array(key.utf8), expected: expect.map { Array($0.utf8) }, new: Array(value.utf8))
      else {
        throw CommandError(
          .failure, expect.map { "\(key) does not have the value \($0)" } ?? "\(key) already exists")
      }
    }
  }

  struct Delete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Delete a key.")
    @Argument var key: String
    @OptionGroup var cluster: Cluster

    func run() async throws { try await cluster.client().delete(Array(key.utf8)) }
  }

  struct Scan: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Print the keys that match a prefix and their values, sorted and tab-separated.")
    @Argument var prefix = ""
    @OptionGroup var cluster: Cluster

    func run() async throws {
      let client = try cluster.client()
      var after: [UInt8]?
      repeat {
        let page = try await client.scan(prefix: Array(prefix.utf8), after: after, limit: 10_000)
        try Terminal.write(raw: page.pairs.flatMap { [$0.key, [9], $0.value, [10]].joined() })
        after = page.hasMore ? page.pairs.last?.key : nil
      } while after != nil
    }
  }

  struct Status: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Print each node's view of the cluster. Exits with 69 if there is no leader.")
    @OptionGroup var cluster: Cluster

    func run() async throws {
      let client = try cluster.client()
      var hasLeader = false
      for node in client.nodes {
        var line: String
        do {
          let status = try await client.status(of: node)
          hasLeader = hasLeader || status.role == "leader"
          line = "\(status.role) in term \(status.term), applied \(status.applied), \(status.members)"
          if !(status.voters + status.learners).contains(node) { line = "not a member" }
          if status.isImpaired { line += ", has lost data" }
        } catch { line = "no status: \(error)" }
        try Terminal.print("\(node)  \(line)\n")
      }
      if !hasLeader { throw LiveError(.unavailable, "no reachable node is the leader") }
    }
  }

  struct Members: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Change the cluster membership and wait until the change is committed.")
    @Option(help: ArgumentHelp("Make this running node a voter; may be repeated.", valueName: "node")) var add:
      [String] = []
    @Option(help: ArgumentHelp("Make this node a learner; may be repeated.", valueName: "node")) var learn:
      [String] = []
    @Option(help: ArgumentHelp("Remove this node from the cluster; may be repeated.", valueName: "node"))
    var remove: [String] = []
    @Flag(help: "Abandon a membership change that is waiting for a new voter.") var abandon = false
    @OptionGroup var cluster: Cluster

    func validate() throws {
      guard abandon == (add + learn + remove).isEmpty else {
        throw ValidationError(
          "pass any of --add, --learn and --remove, or only --abandon; 'kv status' lists the members")
      }
    }

    func run() async throws {
      let client = try cluster.client()
      let status =
        try await abandon
        ? client.abandonMembershipChange() : client.changeMembership(add: add, learn: learn, remove: remove)
      try Terminal.print(status.members + "\n")
    }
  }

  struct Transfer: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Transfer leadership to another node.")
    @Argument(help: "The node to transfer leadership to. (default: the voter with the longest log)") var node:
      String?
    @OptionGroup var cluster: Cluster

    func run() async throws {
      try Terminal.print(
        "\(await cluster.client().transferLeadership(to: node).leader ?? "no node") is the leader\n")
    }
  }
}

extension LiveClient.Status {
  fileprivate var members: String {
    "voters " + voters.joined(separator: " ")
      + (learners.isEmpty ? "" : ", learners " + learners.joined(separator: " ")) + (isChanging ? ", changing" : "")
  }
}
#endif
