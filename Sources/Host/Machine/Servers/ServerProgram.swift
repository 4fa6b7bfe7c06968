import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSystem
import FaultlineWorkloads

extension ServerSettings {
  /// The server settings of one node. `ServerKeys.swift` documents each setting.
  struct Program: Hashable, Sendable {
    struct Leadership: Hashable, Sendable {
      /// The time between the runs of `command`.
      static let interval = Nanoseconds.milliseconds(500)

      var from: String?
      var until: String?
      var command: ServerCommand?
    }

    struct Readiness: Hashable, Sendable {
      var port: UInt16?
      var line: String?
      var command: ServerCommand?
      var afterInit: ServerCommand?
      var settlingTime: Nanoseconds?
    }

    struct Health: Hashable, Sendable {
      var command: ServerCommand?
      var interval = Nanoseconds.seconds(2)
      var timeout = Nanoseconds.seconds(5)
    }

    enum Exit: String, CaseIterable, Sendable { case violation, restart, finish, retry }
    enum Condition: String, CaseIterable, Sendable { case started, ready, finished }

    struct Metrics: Hashable, Sendable {
      var port: UInt16 = 0
      var path = "/metrics"
      var interval = Nanoseconds.seconds(1)
      var job: String?
    }

    var command: ServerCommand?
    var setup: ServerCommand?
    var reusesSetup = false
    var startSpread = Nanoseconds.zero
    var processes: [String: ServerCommand] = [:]
    var files: [String: String] = [:]
    var environment: [String: String] = [:]
    var readiness: Readiness?
    var after: [String] = []
    var initialization: ServerCommand?
    var shufflesThreads = false
    var tcp = TCPSettings()
    var onExit = Exit.violation
    var container = ContainerSettings()
    var declaredHealth: Health?
    var usesImageHealth = true
    var declaredStopSignal: StopSignal?
    /// The `depends_on` conditions, keyed by node name.
    var dependencies: [String: Condition] = [:]
    var hostname: String?
    var aliases: [String] = []
    var address: UInt32?
    var networkOwner: String?
    var missingFeatures: [String] = []
    var allowedCrashes: [TextPattern] = []
    var leader: Leadership?
    var values: [String: ValueSource] = [:]
    var highlight: TextPattern?
    var metrics: Metrics?
    var exportsTraces = false
    var controlPort: UInt16?
    var ports: [PublishedPort] = []
    var toxiproxy: ToxiproxySettings?
    var client = Client()
    private(set) var isClient = false

    /// The health check of the scenario, or else that of the image.
    var health: Health? {
      guard declaredHealth == nil, usesImageHealth else { return declaredHealth }
      return container.image?.healthCommand.map { Health(command: .list($0.map(\.escapingPlaceholders))) }
    }

    var stopSignal: StopSignal {
      declaredStopSignal ?? container.image.flatMap { StopSignal($0.stopSignal) } ?? .terminate
    }

    /// The names that resolve to the node, besides its own. A sidecar's hostname is that of another node.
    var otherNames: [String] { (networkOwner == nil ? [hostname].compactMap(\.self) : []) + aliases }

    /// Returns the server command, followed by the commands of the additional processes.
    func commands(expandingLists expand: (String) -> String = { $0.replacingLists { _ in "list" } }) -> [(
      name: String?, command: ServerCommand
    )] {
      guard let server = container.command(command?.mapStrings(expand)) else { return [] }
      return [(nil, server)] + processes.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    var effectiveEnvironment: [String: String] {
      var defaults = MachineImage.environment.merging(exportsTraces ? TraceReceiver.environment : [:]) { $1 }
      if let image = container.image {
        for name in ["HOME", "USER", "LANG", "TZ"] { defaults[name] = nil }
        defaults["HOSTNAME"] = hostname ?? "${name}"
        defaults.merge(image.environment.mapValues(\.escapingPlaceholders)) { $1 }
      }
      // These cannot be overridden, because assertions written to any other file would be silently lost.
      let forced = MachineImage.environment.filter { $0.key.hasPrefix("ANTITHESIS_") }
      return environment.merging(defaults) { own, _ in own }.merging(forced) { $1 }
    }

    /// The program settings for this server's clients. Clients use the server's container image but not its
    /// volumes. Built-in clients and test suites do not use the image, because few images include their tools.
    var clientProgram: Program {
      var program = self
      program.isClient = true
      program.hostname = nil
      program.container = ContainerSettings(
        source: client.image ?? (client.builtIn == nil && client.suite == nil ? container.source : nil))
      // With a variable such as PYTHONPATH, an untrusted project could run its code in the user's tests.
      program.environment = client.suite?.environment ?? environment
      if client.builtIn != nil, client.image != nil { program.container.directory = MachineImage.workingDirectory }
      return program
    }

    func portable(in baseDirectory: String) -> Program {
      var program = self
      program.container.makePortable(in: baseDirectory)
      program.client.image = client.image?.relative(to: baseDirectory)
      return program
    }

    /// Creates the tasks that collect a host's metrics and traces. Metrics are not scraped from a client, even
    /// though it inherits the settings of its servers.
    func listeners(hasServer: Bool) -> [any HostTask] {
      var tasks: [any HostTask] = []
      if let metrics, hasServer { tasks.append(Scraper(metrics)) }
      if hasServer { tasks += ValueProbe.all(for: values) }
      if let controlPort, hasServer { tasks.append(ControlEndpoint(port: controlPort)) }
      if let toxiproxy, !isClient { tasks.append(Toxiproxy(toxiproxy)) }
      if exportsTraces { tasks.append(TraceReceiver()) }
      return tasks
    }

    /// Starts a command in this program's environment.
    ///
    /// - Parameter extraValues: the values of additional placeholders.
    func launch(
      _ command: ServerCommand, number: UInt64, _ extraValues: [String: String] = [:], hasInput: Bool = false,
      mergesOutput: Bool, on host: MachineHost
    ) throws -> any HostedProcess {
      try host.launch(
        expand(command, extraValues, on: host), number: number, hasInput: hasInput, mergesOutput: mergesOutput)
    }

    /// Expands the placeholders in a command. Only a node list can expand to several arguments.
    func expand(_ command: ServerCommand, _ extraValues: [String: String] = [:], on host: MachineHost)
      -> ProcessCommand
    {
      var expanded = ProcessCommand(
        command.mapStrings(host.expandLists).arguments.map {
          host.expand(host.secrets.revealed(in: $0), extraValues)
        },
        environment: effectiveEnvironment.mapValues { host.expand(host.secrets.revealed(in: $0)) },
        shufflesThreads: shufflesThreads)
      if host.lifecycle.template != nil {
        expanded.environment["ANTITHESIS_STOP_FAULTS"] = MachineImage.stopFaultsProgram
      }
      guard let image = container.image, let account = try? image.account(container.user ?? image.user) else {
        return expanded
      }
      expanded.account = account
      expanded.directory = container.directory ?? image.directory
      expanded.environment["HOME"] = expanded.environment["HOME"] ?? account.home
      return expanded
    }
  }

  /// A port of the clients' localhost that leads to a port of a node.
  struct PublishedPort: Hashable, Sendable {
    let published, target: UInt16
  }

  struct Client: Hashable, Sendable {
    /// The names of the nodes and roles that the client sends requests to.
    var servers: [String]?
    var operations: [Function: OperationCommand] = [:]
    var command: ServerCommand?
    var builtIn: BuiltInClient?
    var image: String?
    var options: [String: String] = [:]
    /// Whether the program, and its client objects, are kept after errors and timeouts.
    var isKept = false
    var suite: SuiteSettings?

    /// Whether generated operations are sent to a single long-running program.
    var isLongRunning: Bool { builtIn != nil || command != nil && operations.isEmpty }
  }
}

/// The program and target servers of one client machine.
struct ClientSetup: Sendable {
  var program: ServerSettings.Program
  /// The indices of the nodes that the client sends requests to.
  let servers: [Int]
  /// The zero-based index of this client among the clients that share its settings.
  var number = 0
  /// Whether the client selects the server for each operation. Servers cannot be assigned in advance if nodes can
  /// join or leave, or if there are several client configurations.
  var choosesServers = false
  /// Whether the client propagates trace context, which it does if any server exports traces.
  var passesContext = false
  /// The host names that the client can resolve, and whether it resolves them through the name server.
  var hosts: [(name: String, ip: UInt32)] = []
  var usesNameServer = false

  var client: ServerSettings.Client { program.client }

  /// Selects the node for an operation that does not specify one.
  ///
  /// - Parameter choice: an index into the candidate nodes, taken modulo their count.
  func server(choice: UInt64, on host: MachineHost) -> String {
    let serving = choosesServers ? servers.filter(host.lifecycle.servesClients) : []
    let candidates = serving.isEmpty ? servers : serving
    return host.cluster.names[candidates[Int(choice % UInt64(candidates.count))]]
  }

  /// Returns the routes from the client with index `host` to its servers.
  func routes(from host: Int) -> [Route] {
    let namesServer = client.isLongRunning || client.operations.values.contains(where: \.namesServer)
    return namesServer ? servers.map { Route(client: host, server: $0) } : [Route(client: host, server: nil)]
  }
}
