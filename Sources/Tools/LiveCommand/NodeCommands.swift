#if Live
import ArgumentParser
import FaultlineArtifacts
import FaultlineCommand
import FaultlineLive
import FaultlineSystem
import Foundation

struct InitCluster: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "init",
    abstract: "Create the configuration files and empty data directories for a local cluster.")

  @Argument(help: "The directory to create for the cluster's files.", completion: .directory)
  var directory: String

  @Option(help: "The number of voting nodes in the initial cluster.")
  var nodes = 3

  @Option(help: "The number of spare nodes that can be added later.")
  var spares = 0

  @Flag(help: "Let the cluster heal itself, for example by replacing a failed voter with a spare.")
  var healing = false

  @Option(help: "The first node's gRPC port. Other nodes use consecutive ports; HTTP ports are 100 higher.")
  var port = 7_101

  @OptionGroup var network: TransportOptions

  func validate() throws {
    guard (1...50).contains(nodes), (0...50).contains(spares) else {
      throw ValidationError("--nodes must be from 1 to 50, and --spares from 0 to 50")
    }
    guard (1...65_000).contains(port) else { throw ValidationError("--port must be from 1 to 65000") }
  }

  func run() throws {
    // Use a random name so that nodes of an earlier cluster on the same ports are rejected.
    let cluster = try LocalCluster(
      creating: directory, name: "local-" + String(UInt32.random(in: 1 << 20..<1 << 24), radix: 16),
      nodes: (1...nodes + spares).map { "n\($0)" }, voters: nodes, at: Address("127.0.0.1", port),
      network.transport, usesTLS: network.tls, heals: healing)
    let commands =
      cluster.access.names.prefix(healing ? nodes + spares : nodes).map {
        Invocation.command(["node", "--config", "\(directory)/\($0).yaml"]) + " &"
      }
      + [Invocation.command(["kv", "put", "color", "blue", "--config", "\(directory)/client.yaml"])]
    try Terminal.print("Start the nodes and write a key:\n" + commands.map { "  \($0)\n" }.joined())
  }
}

struct RunNode: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "node", abstract: "Run one node of a cluster.",
    discussion: """
      The node logs to standard output. On SIGTERM or Ctrl-C, a leader transfers leadership before exiting. If the disk \
      fails, the exit code is 74. The 'keys' command lists the configuration keys.
      """)

  @Option(help: ArgumentHelp("The node's configuration file.", valueName: "file"), completion: .file())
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
    commandName: "keys", abstract: "List the node configuration keys as a Markdown table.")

  func run() throws { try Terminal.print(NodeConfiguration.table) }
}

struct Export: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Export a run's traces and metrics like 'faultline export', over any OTLP transport, without curl.")

  @Option(help: "The protocol used to send telemetry to the OTLP receiver.")
  var `protocol` = OTLPProtocol.protobuf

  @OptionGroup var export: ExportCommand

  func run() async throws { try await onThread { try export.run(configuring: self.protocol.configure) } }
}
#endif
