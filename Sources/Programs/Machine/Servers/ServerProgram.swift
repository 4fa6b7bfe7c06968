import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSystem
import FaultlineWorkloads

extension ServerSettings {
  /// What runs on a node. `ServerKeys.swift` explains the settings.
  struct Program: Hashable, Sendable {
    struct Leadership: Hashable, Sendable {
      var from: String?
      var until: String?
      var command: ServerCommand?
      var interval = Nanoseconds.milliseconds(500)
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
    var onExit = Exit.violation
    var container = ContainerSettings()
    var health: Health?
    /// By the names of nodes.
    var dependencies: [String: Condition] = [:]
    var hostname: String?
    var aliases: [String] = []
    var address: UInt32?
    var allowedCrashes: [TextPattern] = []
    var leader: Leadership?
    var highlight: TextPattern?
    var metrics: Metrics?
    var exportsTraces = false
    var client = Client()
    private(set) var isClient = false

    /// The server, and then the further processes.
    func commands(expandingLists expand: (String) -> String = { $0.replacingLists { _ in "list" } }) -> [(
      name: String?, command: ServerCommand
    )] {
      guard let server = container.command(command?.mapTexts(expand)) else { return [] }
      return [(nil, server)] + processes.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    var wholeEnvironment: [String: String] {
      var usual = MachineImage.environment.merging(exportsTraces ? TraceReceiver.environment : [:]) { $1 }
      if let image = container.image {
        for name in ["HOME", "USER", "LANG", "TZ"] { usual[name] = nil }
        usual["HOSTNAME"] = hostname ?? "${name}"
        usual.merge(image.environment.mapValues(\.withoutPlaceholders)) { $1 }
      }
      // Assertions in any other file would be lost in silence.
      let forced = MachineImage.environment.filter { $0.key.hasPrefix("ANTITHESIS_") }
      return environment.merging(usual) { own, _ in own }.merging(forced) { $1 }
    }

    /// Clients have the image of their servers, without its volumes. A ready client needs Python, which few images have.
    var ofClients: Program {
      var program = self
      program.isClient = true
      program.hostname = nil
      program.container = ContainerSettings(source: client.image ?? (client.ready == nil ? container.source : nil))
      if client.ready != nil, client.image != nil { program.container.directory = MachineImage.workingDirectory }
      return program
    }

    func portable(in place: String) -> Program {
      var program = self
      program.container.makePortable(in: place)
      program.client.image = client.image?.relative(to: place)
      return program
    }

    /// New tasks that take metrics and traces. A client has the settings of its servers, but nothing to scrape.
    func listeners(isClient: Bool) -> [any HostTask] {
      var tasks: [any HostTask] = []
      if let metrics, !isClient { tasks.append(Scraper(metrics)) }
      if exportsTraces { tasks.append(TraceReceiver()) }
      return tasks
    }

    /// Starts a command with this environment.
    ///
    /// - Parameter more: the values of further placeholders.
    func launch(
      _ command: ServerCommand, number: UInt64, _ more: [String: String] = [:], hasInput: Bool = false,
      mergesOutput: Bool, on host: MachineHost
    ) throws -> any HostedProcess {
      try host.launch(
        expand(command, more, on: host), number: number, hasInput: hasInput, mergesOutput: mergesOutput)
    }

    /// A list can become several words, and any other placeholder stays one.
    func expand(_ command: ServerCommand, _ more: [String: String] = [:], on host: MachineHost) -> ProcessCommand {
      var expanded = ProcessCommand(
        command.mapTexts(host.expandLists).words.map { host.expand(host.secrets.revealed(in: $0), more) },
        environment: wholeEnvironment.mapValues { host.expand(host.secrets.revealed(in: $0)) },
        shufflesThreads: shufflesThreads)
      if host.life.template != nil { expanded.environment["ANTITHESIS_STOP_FAULTS"] = MachineImage.quietProgram }
      guard let image = container.image, let account = try? image.account(container.user ?? image.user) else {
        return expanded
      }
      expanded.account = account
      expanded.directory = container.directory ?? image.directory
      expanded.environment["HOME"] = expanded.environment["HOME"] ?? account.home
      return expanded
    }
  }

  struct Client: Hashable, Sendable {
    /// Names of nodes and of roles.
    var servers: [String]?
    var operations: [Function: OperationCommand] = [:]
    var command: ServerCommand?
    var ready: ReadyClient?
    var image: String?
    var options: [String: String] = [:]

    /// Whether generated operations go to one program that stays alive.
    var staysAlive: Bool { ready != nil || command != nil && operations.isEmpty }
  }
}

/// What one client machine runs, and whom it asks.
struct ClientSetup: Sendable {
  var program: ServerSettings.Program
  /// The indices of the nodes.
  let servers: [Int]
  /// Its number among the clients with the same settings, from 0.
  var number = 0
  /// Whether nodes can join or leave, or clients differ, so that operations cannot name their servers in advance.
  var choosesServers = false
  /// Whether any server exports traces.
  var passesContext = false

  var client: ServerSettings.Client { program.client }

  /// The node that gets an operation which names none.
  ///
  /// - Parameter choice: decides among the nodes.
  func server(choice: UInt64, on host: MachineHost) -> String {
    let serving = choosesServers ? servers.filter(host.life.serving.contains) : []
    let candidates = serving.isEmpty ? servers : serving
    return host.cluster.names[candidates[Int(choice % UInt64(candidates.count))]]
  }

  /// - Parameter host: the index of a client with these settings.
  func routes(from host: Int) -> [Route] {
    let namesServer = client.staysAlive || client.operations.values.contains(where: \.namesServer)
    return namesServer ? servers.map { Route(client: host, server: $0) } : [Route(client: host, server: nil)]
  }
}
