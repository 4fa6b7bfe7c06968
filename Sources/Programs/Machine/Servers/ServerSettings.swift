import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineWorkloads
import FaultlineWorld

/// The settings of the program `server`. `ServerKeys.swift` explains them.
package struct ServerSettings: Hashable, Sendable {
  /// What runs on a node.
  struct Program: Hashable, Sendable {
    struct Leadership: Hashable, Sendable {
      var from: TextPattern?
      var until: TextPattern?
    }

    var command: ServerCommand?
    var setup: ServerCommand?
    var files: [String: String] = [:]
    var environment: [String: String] = [:]
    var shufflesThreads = false
    var mayExit = false
    var allowedCrashes: [TextPattern] = []
    var leader: Leadership?
    var highlight: TextPattern?

    var wholeEnvironment: [String: String] { environment.merging(MachineImage.environment) { own, _ in own } }

    /// Starts a command with this environment.
    ///
    /// - Parameter more: the values of further placeholders.
    func launch(
      _ command: ServerCommand, number: UInt64, _ more: [String: String] = [:], hasInput: Bool = false,
      mergesOutput: Bool,
      on host: MachineHost
    ) throws -> any HostedProcess {
      let whole = ProcessCommand(
        command.words.map { host.expand($0, more) }, environment: wholeEnvironment.mapValues { host.expand($0) },
        shufflesThreads: shufflesThreads)
      return try host.launch(whole, number: number, hasInput: hasInput, mergesOutput: mergesOutput)
    }
  }

  struct Client: Hashable, Sendable {
    var servers: [String]?
    var operations: [Function: OperationCommand] = [:]
    var command: ServerCommand?
    var ready: ReadyClient?
    var options: [String: String] = [:]

    /// Whether generated operations go to one program that stays alive.
    var staysAlive: Bool { ready != nil || command != nil && operations.isEmpty }
  }

  let nodes: [String]
  var program = Program()
  var client = Client()
  var folder = ""
  var mounts: [String] = []
  var limits = MachineLimits()
  /// By the number of the node.
  var own: [Int: Program] = [:]
  package internal(set) var variantNames: [String] = []
  var variants: [Program] = []
}

extension ServerSettings: ProcessSettings {
  package static let about = ProgramDescription(
    "server", roles: [.init("leader", tag: "leader"), .init("followers", tag: "follower", selectsAll: true)],
    client: ClientDescription(
      AnyWorkload.all.flatMap { $0.functions } + Register.functions, aliases: ["commands": "register"],
      chooses: true))
  package func finalReads(of workload: any Workload) -> FinalReads {
    let canRead = workload.finalReads.allSatisfy { client.operations[$0.function] != nil }
    return client.staysAlive ? .always : canRead ? .ifThereIsTime : .never
  }

  package var isRealTime: Bool { false }
  package var realTimeReason: String? { nil }
  /// Each host is a set of real processes.
  private static let mostHosts = 250

  package mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError) {
    let settings = try Program.keys(nodes).read(field, over: program)
    own[node.index] = settings == program ? nil : settings
  }

  package mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError) {
    let settings = try Program.keys(nodes).read(field, over: program)
    guard settings.command != nil else { throw field.error("there is no `command`; it is required") }
    variants.append(settings)
    variantNames.append(name)
  }

  package func written(ofNode node: NodeID) -> Spelling.Pairs { own[node.index].map(differences) ?? [] }
  package func written(ofVariant place: Int) -> Spelling.Pairs { differences(of: variants[place]) }

  private func differences(of other: Program) -> Spelling.Pairs {
    let keys = Program.keys(nodes)
    let usual = keys.write(program)
    return keys.write(other).filter { pair in !usual.contains { $0 == pair } }
  }

  /// Commands name other nodes, so none can be removed.
  package func without(node: Int) -> ServerSettings? { nil }

  package func portable(in place: String) -> ServerSettings {
    var settings = self
    settings.folder = relativePath(folder, from: place)
    return settings
  }

  package func check(_ section: Field?, _ cluster: Place, nodes: Int) throws(ScenarioError) {
    guard section != nil else {
      throw ScenarioError(at: cluster, "cluster has no key 'server'; expected one such as {command: redis-server}")
    }
    guard nodes <= Self.mostHosts else {
      throw ScenarioError(at: cluster, "cluster.nodes: found \(nodes) servers; expected at most \(Self.mostHosts)")
    }
  }

  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {
    if let node = nodes.indices.first(where: { (own[$0] ?? program).command == nil }) {
      throw (cluster.inner(Self.section) ?? cluster).error(
        "there is no `command` for \(nodes[node]); it is required")
    }
    guard let (plan, field) = workload else { return }
    _ = try field.inner("clients")?.integer(in: 1...UInt64(Self.mostHosts))
    guard plan.isGenerated else {
      guard client.command == nil else { return }
      throw (field.inner("type") ?? field).error(
        "the clients have no program; expected cluster.server.client.command")
    }
    if let ready = client.ready, !ready.canRun(plan.operations.base) {
      let others = AnyWorkload.all.filter { $0.isGenerated && ready.canRun($0) }.map { $0.name }
      throw (field.inner("mix") ?? field.inner("type") ?? field).error(
        "the ready client '\(ready.rawValue)' does not have these operations; expected those of \(alternatives(others))"
      )
    }
    guard !client.staysAlive else { return }
    let needed =
      plan.operations.base.functions
      + (plan.finalReads == nil ? [] : plan.operations.base.finalReads.map(\.function))
    guard needed.allSatisfy(OperationCommand.functions.contains) else {
      throw (field.inner("type") ?? field).error(
        "this workload needs a client that stays alive; expected cluster.server.client.ready or cluster.server.client.command"
      )
    }
    guard let name = needed.first(where: { client.operations[$0] == nil })?.name else { return }
    let other = plan.operations.base is Register ? ", or a `mix` without it" : ""
    throw (field.inner("mix") ?? field).error(
      "there is no command for '\(name)'; expected cluster.server.client.\(name)\(other)")
  }

  package func check(_ place: FaultPlace, _ field: Field) throws(ScenarioError) {
    try place.check(field, commands: place.nodes.compactMap { (own[$0.index] ?? program).command?.words })
  }

  // MARK: The run

  private func image(_ name: String, hosts: [(name: String, ip: UInt32)]) -> MachineImage {
    MachineImage(
      name: name, hosts: hosts, mounts: [.init(folder, at: "/scenario")] + mounts.map { .init($0, at: $0) })
  }

  package var obstacle: String? {
    if let reason = VirtualMachine.isolationObstacle {
      return "servers cannot run here, because \(reason); docs/servers.md says how to allow this in a container"
    }
    let image = image("", hosts: [])
    if let path = image.missingMount { return "\(path) does not exist, and the hosts are to read it" }
    // Only a plain word is certain to be a file, and only a client is certain not to create it.
    let scripts = client.command?.words.dropFirst().prefix(1).filter { $0.hasPrefix("/scenario/") } ?? []
    if let path = scripts.map({ folder + $0.dropFirst("/scenario".count) }).first,
      !path.contains("${"), !CommandWords.exists(path)
    {
      return "there is no file \(path), and the clients are to run it"
    }
    let programs = nodes.indices.map { own[$0] ?? program } + variants
    let clients =
      [client.command, client.ready?.command]
      + OperationCommand.functions.map { client.operations[$0]?.command }
    for (command, program) in programs.flatMap({ [($0.setup, $0), ($0.command, $0)] })
      + clients.map({ ($0, program) })
    {
      let path = program.wholeEnvironment["PATH"] ?? ""
      guard let name = command?.words[0], !name.contains("${"), image.program(name, searching: path) == nil else {
        continue
      }
      // The setup command may create it.
      if program.setup != nil, name.hasPrefix("./") || name.hasPrefix(MachineImage.workingFolder) { continue }
      if name.hasPrefix("/scenario/") {
        return "there is no executable file \(folder + name.dropFirst("/scenario".count)); build it first"
      }
      return name.contains("/")
        ? "hosts find no program \(name); they can read /usr, /opt, their `mounts`, and the folder of the scenario as /scenario"
        : "there is no program \(quoted(name)) in \(path); install it"
    }
    return nil
  }

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<
    MachineProgram
  > {
    let cluster = MachineCluster(names: scenario.processNames, nodes: nodes.count)
    let addresses = cluster.names.enumerated().map { (name: $1, ip: cluster.ip(of: $0)) }
    let hosts = cluster.names.enumerated().map {
      MachineHost($0, of: cluster, .isolated(image($1, hosts: addresses)), limits: limits, reachesOthers: true)
    }
    let requests = scenario.workload.flatMap { $0.isGenerated ? arrivals(of: $0) : nil }
    return scenario.plan(seed: seed, hosts: hosts, variants: variants, requests, telemetry) { index, variant in
      guard index >= nodes.count, let workload = scenario.workload else {
        return ServerNode(variant ?? own[index] ?? program)
      }
      guard workload.isGenerated else { return ReportingClient(self, workload) }
      return client.staysAlive
        ? LineClient(self, workload, number: index - nodes.count) : CommandClient(self, workload)
    }
  }

  private func arrivals(of workload: Scenario.WorkloadPlan) -> Arrivals<Generator> {
    let servers = client.servers ?? nodes
    var arrivals = workload.arrivals(nodes: nodes.count, servers: servers) { $0 }
    let isStore = workload.operations.base is Register
    arrivals.source.adapt = { operation, number, choices in
      if isStore { operation.key = operation.key.map { .text("k\($0)") } }
      guard !client.staysAlive else { return }
      let chosen = choices.choose(.clientServer, Entities(number), 0, below: UInt64(servers.count))
      let isUsed = client.operations[operation.function]?.command.line.contains("${server}") ?? false
      operation.server = isUsed ? operation.server ?? servers[Int(chosen)] : nil
    }
    return arrivals
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> MachineChecker { MachineChecker() }
}
