#if Live
import ArgumentParser
import Faultline
import FaultlineCommand
import FaultlineSystem
import Foundation
import FaultlineLive

struct InitCluster: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "init",
    abstract: "Write the configuration files and empty data directories of a cluster on this machine.")

  @Argument(help: "A new directory.", completion: .directory)
  var directory: String

  @Option(help: "The number of voters.")
  var nodes = 3

  @Option(help: "The number of further nodes, which can be added later.")
  var spares = 0

  @Option(help: "The gRPC port of the first node. The others follow, and the ports for HTTP are 100 higher.")
  var port = 7_101

  @OptionGroup var network: TransportOptions

  func validate() throws {
    guard (1...50).contains(nodes), (0...50).contains(spares) else {
      throw ValidationError("--nodes is from 1 to 50, and --spares from 0 to 50")
    }
    guard (1...65_000).contains(port) else { throw ValidationError("--port is from 1 to 65000") }
  }

  func run() throws {
    guard (try? FileManager.default.contentsOfDirectory(atPath: directory))?.isEmpty ?? true else {
      throw CommandError(.badInput, "\(directory): the directory is not empty; expected a new one")
    }
    // The name is random, so that the nodes of an earlier cluster on the same ports are refused.
    let cluster = try LocalCluster(
      creating: directory, name: "local-" + String(UInt32.random(in: 1 << 20..<1 << 24), radix: 16),
      nodes: (1...nodes + spares).map { "n\($0)" }, voters: nodes, at: Address("127.0.0.1", port),
      network.transport, usesTLS: network.tls)
    let commands =
      cluster.access.names.prefix(nodes).map {
        Invocation.command(["node", "--config", "\(directory)/\($0).yaml"]) + " &"
      }
      + [Invocation.command(["kv", "put", "color", "blue", "--config", "\(directory)/client.yaml"])]
    try Terminal.print("Start the nodes, and write a key:\n" + commands.map { "  \($0)\n" }.joined())
  }
}

struct RunNode: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "node", abstract: "Run one node of a cluster.",
    discussion: """
      The node logs to standard output. On SIGTERM or Ctrl-C, a leader transfers its leadership before it exits. If the disk \
      fails, the exit code is 74. The command 'keys' lists the keys of the file.
      """)

  @Option(help: ArgumentHelp("The node's configuration.", valueName: "file"), completion: .file())
  var config: String

  @Flag(help: "Create the data directory if it is missing. This is only safe for a node that has never run.")
  var new = false

  func run() async throws {
    Interruption.listen()
    try await LiveNode(NodeConfiguration(path: config), version: Version.current, isNew: new).run {
      Interruption.isRequested
    }
  }
}

struct ListKeys: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "keys", abstract: "List the keys of a node's configuration, in Markdown.")

  func run() throws { try Terminal.print(NodeConfiguration.table) }
}

struct Serve: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Serve a web page and an HTTP API to which a team submits scenarios.")

  @Option(help: ArgumentHelp("Listen here. All but loopback need --token-file.", valueName: "host:port"))
  var listen = Address("127.0.0.1", 7_100)

  @Option(help: ArgumentHelp("Keep the jobs and their files in this directory.", valueName: "dir"))
  var data = "results/service"

  @Option(
    help: ArgumentHelp(
      "Require the secret in this file, as a bearer token or as the password of any user.", valueName: "file"))
  var tokenFile: String?

  @Option(help: "The number of jobs that run at the same time. A sweep uses all cores.")
  var workers = 1

  @Option(help: "The number of jobs that may wait.")
  var queue = 32

  @Option(help: ArgumentHelp("Stop a job after this time.", valueName: "time"))
  var timeLimit = TimeSpan(argument: "2h")!

  func validate() throws {
    guard workers >= 1, queue >= 1 else { throw ValidationError("--workers and --queue are at least 1") }
    guard listen.isLoopback || tokenFile != nil else {
      throw ValidationError("\(listen) is not a loopback address; give --token-file too")
    }
  }

  func run() async throws {
    Interruption.listen()
    let token = try tokenFile.map(Token.init(file:))
    let jobs = try JobQueue(directory: data, workers: workers, capacity: queue, timeLimit: timeLimit.nanoseconds)
    try await TeamService(jobs, token: token).run(on: listen) { Interruption.isRequested }
  }
}

struct Export: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Like 'faultline export', over each transport of OTLP and without curl.")

  @Option(help: "The transport.")
  var `protocol` = OTLPProtocol.protobuf

  @OptionGroup var export: ExportCommand

  func run() async throws { try await onThread { try export.run(over: self.protocol.transport) } }
}
#endif
