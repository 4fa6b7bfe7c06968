import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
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
    }

    struct Metrics: Hashable, Sendable {
      var port: UInt16 = 0
      var path = "/metrics"
      var interval = Nanoseconds.seconds(1)
      var job: String?
    }

    var command: ServerCommand?
    var setup: ServerCommand?
    var reusesSetup = false
    var processes: [String: ServerCommand] = [:]
    var files: [String: String] = [:]
    var environment: [String: String] = [:]
    var readiness: Readiness?
    var after: [String] = []
    var initialization: ServerCommand?
    var shufflesThreads = false
    var mayExit = false
    var allowedCrashes: [TextPattern] = []
    var leader: Leadership?
    var highlight: TextPattern?
    var metrics: Metrics?
    var exportsTraces = false
    var client = Client()

    /// The server, and then the further processes.
    var commands: [(name: String?, command: ServerCommand)] {
      (command.map { [(nil, $0)] } ?? []) + processes.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    var wholeEnvironment: [String: String] {
      let usual = MachineImage.environment.merging(exportsTraces ? TraceReceiver.environment : [:]) { $1 }
      return environment.merging(usual) { own, _ in own }
    }

    /// New tasks that take metrics and traces. A client has the settings of its servers, but nothing to scrape.
    func listeners(isClient: Bool) -> [any HostTask] {
      (metrics.flatMap { isClient ? nil : [Scraper($0)] } ?? []) + (exportsTraces ? [TraceReceiver()] : [])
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
      ProcessCommand(
        command.mapTexts(host.expandLists).words.map { host.expand($0, more) },
        environment: wholeEnvironment.mapValues { host.expand($0) }, shufflesThreads: shufflesThreads)
    }
  }

  struct Client: Hashable, Sendable {
    /// Names of nodes and of roles.
    var servers: [String]?
    var operations: [Function: OperationCommand] = [:]
    var command: ServerCommand?
    var ready: ReadyClient?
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
  /// How many final reads go to each server, if the client chooses the servers; nil if its operations name them.
  var readsPerServer: UInt64?
  /// Whether any server exports traces.
  var passesContext = false

  var client: ServerSettings.Client { program.client }

  /// The node that gets an operation which names none.
  ///
  /// - Parameter choice: decides among the nodes, except for a final read.
  func server(for request: RequestID, choice: UInt64, on host: MachineHost) -> String {
    let serving = readsPerServer == nil ? [] : servers.filter(host.life.serving.contains)
    let candidates = serving.isEmpty ? servers : serving
    let isFinal = request.rawValue >= RequestID.firstFinal
    let place = isFinal ? (request.rawValue - RequestID.firstFinal) / (readsPerServer ?? 1) : choice
    return host.cluster.names[candidates[Int(place % UInt64(candidates.count))]]
  }
}
