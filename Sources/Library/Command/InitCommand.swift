import ArgumentParser
import FaultlineConfiguration
import FaultlineProcesses
import FaultlineRunner
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// `faultline init`: generates a starter scenario for the user's program.
struct InitCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "init",
    abstract: "Generate a starter scenario for a server, an image, a Compose file or a program of your own.",
    discussion: """
      faultline init redis.yaml -- redis-server --protected-mode no
      faultline init redis.yaml --image redis:7
      faultline init shop.yaml --compose compose.yaml

      With --workload, the program speaks Maelstrom's protocol: JSON messages on standard input and output.

      faultline init gossip.yaml --workload broadcast -- python3 node.py
      """)

  private static let clients = Scenario.programs.filter { $0.replacesName }.compactMap { $0.about.client }
  static let workloads = clients.flatMap(\.workloads).map { $0.name }

  @Argument(help: "The scenario file to write.", completion: .file(extensions: ["yaml", "yml"]))
  var path: String

  @Option(
    help: ArgumentHelp(
      "The client workload for a Maelstrom node: \(workloads.joined(separator: ", ")).", valueName: "type"))
  var workload: String?

  @Option(help: "The container image to run, as a registry reference or a local path.")
  var image: String?

  @Option(help: ArgumentHelp("The Compose file that defines the services to run.", valueName: "file"))
  var compose: String?

  @Option(
    name: .customLong("nodes"),
    help: ArgumentHelp("The number of nodes. The default is 1, or 3 with --workload.", valueName: "number"))
  var count: Int?

  var nodes: Int { count ?? (workload == nil ? 1 : 3) }
  var directory: String { URL(fileURLWithPath: path).deletingLastPathComponent().path }

  @Argument(parsing: .postTerminator, help: "The program and its arguments, after --.")
  var command: [String] = []

  mutating func validate() throws {
    guard [workload, image, compose].count(where: { $0 != nil }) <= 1 else {
      throw ValidationError("use only one of --workload, --image and --compose")
    }
    guard compose == nil || command.isEmpty && count == nil else {
      throw ValidationError("--compose cannot be combined with --nodes or a command")
    }
    workload = Self.clients.compactMap { $0.aliases[workload ?? ""] }.first ?? workload
    if let workload, !Self.workloads.contains(workload) {
      throw ValidationError(
        "--workload: found '\(workload)'; expected \(Self.workloads.joined(separator: ", "))"
          + suggestion(for: workload, among: Self.workloads))
    }
    guard !command.isEmpty || image != nil || compose != nil else {
      throw ValidationError("no program given; add a command after --, such as -- python3 node.py")
    }
    guard (1...100).contains(nodes) else {
      throw ValidationError("--nodes must be from 1 to 100; found \(nodes)")
    }
  }

  mutating func run() throws {
    let concealed = try ConcealedCommand(command)
    command = concealed.arguments
    if workload != nil, let secret = concealed.references.first {
      throw CommandError(
        .badInput,
        "the command has a secret, \(secret.name), which a scenario with --workload would have to store; "
          + "let the program read it from a file")
    }
    guard command.isEmpty || image != nil || CommandResolver.resolve(command, in: "") != nil else {
      throw CommandError(.badInput, "there is no program '\(command[0])'; expected an executable file")
    }
    concealed.export(isQuiet: false)
    let text = try workload.map(scenario) ?? serverScenario() + Self.variables(concealed.references)
    // Validate the scenario before writing it.
    _ = try ScenarioReader.read(text: text, file: path)
    try OutputFile(path, .configuration).handOver(text.utf8)
    try Terminal.print("Wrote \(path). Run it with: \(Invocation.command(["run", path]))\n")
    guard workload == nil else { return }
    try Terminal.print(
      "Then search for failures with: \(Invocation.command(["hunt", path, "--for", "1m"]))\nThe comments in the file explain how to add checks.\n"
    )
  }

  var name: String {
    let letters = URL(fileURLWithPath: path).deletingPathExtension().lastPathComponent.lowercased().map {
      $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "-"
    }
    let name = String(letters.drop { $0 == "-" }.prefix(64))
    return name.isEmpty ? "first" : name
  }

  private func scenario(_ workload: String) -> String {
    var arguments = command.map { Self.relative($0, to: directory) }
    // A program name without a slash would be looked up in PATH.
    if arguments[0] != command[0] || command[0].contains("/"), !arguments[0].contains("/") {
      arguments[0] = "./\(arguments[0])"
    }
    return """
      faultline: 1
      name: \(name)
      duration: 30s
      cluster:
        nodes: \(nodes)
        # Paths are relative to the directory of this file.
        program: {command: \(CanonicalYAML.list(arguments.map(CanonicalYAML.quoted)))}
      workload: {type: \(workload), clients: \(nodes), rate: 20/s, stop: 20s}
      faults:
      \(faults)
        # To inject a power loss, a partition or a clock jump, uncomment a line:
        # - {at: 12s, for: 2s, power: random}
        # - {at: 12s, for: 5s, partition: halves}
        # - {at: 12s, clock: {nodes: random, step: 10s}}
      expect: \(expectations)

      """
  }

  private var faults: String {
    switch workload {
    case "broadcast", "g-set", "g-counter", "pn-counter":
      "  # A partition separates the cluster into two halves for five seconds.\n  - {at: 5s, for: 5s, partition: halves}\n"
        + "  # To crash a node during a partition, uncomment both lines:\n"
        + "  # - {at: 12s, for: 5s, partition: {isolate: n1}}\n  # - {at: 14s, for: 1s, crash: n1}"
    // These nodes may have no reason to talk to each other, and then a partition would have no effect.
    default:
      VirtualMachine.unavailableReason == nil
        ? "  # One random node is paused for two seconds.\n  - {at: 5s, for: 2s, pause: random}"
        : "  # One random node crashes, and starts again after two seconds.\n  - {at: 5s, for: 2s, crash: random}"
    }
  }

  private var expectations: String {
    switch workload {
    case "lin-kv", "register", "counter": "[safety, linearizable, recovers: {within: 5s}]"
    case "broadcast", "g-set", "g-counter", "pn-counter", "kafka":
      "[safety, eventually: {converges: state, within: 5s}]"
    case "list-append", "rw-register": "[safety, strict_serializable, recovers: {within: 5s}]"
    default: "[safety, recovers: {within: 5s}]"
    }
  }

  /// Rewrites a command argument to be relative to `directory` if it is the relative path of an existing file.
  /// Returns other arguments unchanged.
  private static func relative(_ argument: String, to directory: String) -> String {
    guard !argument.isEmpty, !argument.hasPrefix("/"), FileManager.default.fileExists(atPath: argument) else {
      return argument
    }
    return relativePath(argument, from: directory)
  }
}

// MARK: - Servers

extension InitCommand {
  private static let checks = """
    # By default, this checks that nothing crashes, that no assertion fails, and that health checks recover.
    """
  private static let rest = """
    # `hunt` chooses its own faults. A server that keeps its data only in memory needs this line:
    # hunt: {without: [crash, power]}
    # `run` injects the faults listed here:
    # faults: [{at: 2s, for: 3s, crash: random}]

    """

  private static func requests(to host: String) -> String {
    """
    # To check that the service answers again after each fault, name its requests and uncomment this line:
    # workload: {type: http, requests: ["GET http://\(host):8000/"], clients: 1, think: 500ms, timeout: 10s}
    """
  }

  func serverScenario() throws -> String {
    if let compose {
      return """
        faultline: 1
        name: \(name)
        compose: \(CanonicalYAML.quoted(relativePath(compose, from: directory)))
        # Image overrides, keyed by service name or image name:
        # images: {app: ./app.tar}
        \(Self.checks)
        \(Self.requests(to: "app"))
        \(Self.rest)
        """
    }
    let names = ["etcd", "mariadb", "mongodb", "mysql", "nats", "postgres", "redis", "zookeeper"]
    let store = names.first { (image ?? command[0]).contains($0.prefix(5)) }
    let workload = store.map {
      """
      # To check the data too, uncomment these lines, and add `linearizable` to `expect`:
      # cluster.server.client: {builtin: \($0)}
      # workload: {type: register, clients: 3, keys: 3, think: 100ms}
      """
    }
    return """
      faultline: 1
      name: \(name)
      duration: 10s
      \(Self.checks)
      cluster:
        nodes: \(nodes)
        program: server
        server:
          # ${name} and ${number} identify the node, and ${peers|%name:7000} expands to a list of all nodes.
          # Each node has its own disk, and can read the directory of this file as /scenario.
          \(try programKeys().joined(separator: "\n    "))
          # The run begins when each node listens on a port.
          ready: {any_port_timeout: 20s}
        # For a service with dependencies, replace `nodes` with roles:
        # roles: {app: {server: {after: db}}, db: {server: {command: redis-server --protected-mode no}}}
      expect: [safety]
      \(workload ?? Self.requests(to: "n1"))
      \(Self.rest)
      """
  }

  private static func variables(_ references: [SecretReference]) -> String {
    guard !references.isEmpty else { return "" }
    return """
      # Each run reads the secrets of the command from the variables with these names.
      variables: {references: \(CanonicalYAML.list(references.map(\.text).map(CanonicalYAML.quoted)))}

      """
  }

  private func programKeys() throws -> [String] {
    func line(_ arguments: [String]) -> [String] {
      arguments.isEmpty ? [] : ["command: \(CanonicalYAML.list(arguments.map(CanonicalYAML.quoted)))"]
    }
    if let source = image.map({ CommandResolver.exists($0) ? absolutePath($0, in: "") : imageSource($0, in: "") }) {
      do { _ = try ContainerImage.at(source) } catch { throw CommandError(.missingTool, "\(error)") }
      let name = source.hasPrefix("/") ? "./" + relativePath(source, from: directory) : source
      return ["image: \(CanonicalYAML.quoted(name))", "# environment: {NAME: value}"] + line(command)
    }
    var arguments = command
    var mounts = [String]()
    for (index, argument) in command.enumerated() where !argument.isEmpty && (index > 0 || argument.contains("/")) {
      // A directory argument is probably the data directory, which must be on the node's disk.
      guard case let path = absolutePath(argument, in: ""), CommandResolver.exists(path),
        !CommandResolver.exists(path + "/.")
      else { continue }
      arguments[index] = path.isWithin(directory) ? "/scenario/" + relativePath(path, from: directory) : path
      if !path.isWithin(directory), MachineImage.canMount(at: path) { mounts.append(CanonicalYAML.quoted(path)) }
    }
    return line(arguments) + (mounts.isEmpty ? [] : ["mounts: \(CanonicalYAML.list(mounts))"])
  }
}
