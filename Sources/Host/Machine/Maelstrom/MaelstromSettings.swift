import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineScenarios
import FaultlineSystem
import FaultlineWorkloads

/// The settings of the `external` program, which runs a Maelstrom executable on each node.
package struct MaelstromSettings: Hashable, Sendable {
  /// The command and process settings of a node.
  struct Program: Hashable, Sendable {
    var command = ProcessCommand([])
    var mounts: [String] = []
    var isIsolated = true

    var effectiveCommand: ProcessCommand {
      var whole = command
      whole.environment.merge(ProcessCommand.defaultEnvironment) { overrides, _ in overrides }
      return whole
    }
  }

  private let nodes: [String]
  private var program = Program()
  /// Per-node overrides, keyed by node index.
  private var overrides: [Int: Program] = [:]
  package private(set) var variantNames: [String] = []
  private var variants: [Program] = []

  private init(_ nodes: [String]) { self.nodes = nodes }
}

extension MaelstromSettings: ProcessSettings {
  package var hasServices: Bool { false }
  // The settings section replaces the program name. Nodes are numbered as in Maelstrom, because programs may
  // compute node names.
  package static let about = ProgramDescription(
    "external", section: "program", messageKinds: LineMessage.kinds.map { "\($0)" },
    client: ClientDescription(
      MaelstromClient.functions, aliases: ["txn-list-append": "list-append", "txn-rw-register": "rw-register"]),
    services: MaelstromService.Kind.allCases.map(\.rawValue),
    firstNodeNumber: 0, measures: [.spreadTime, .messagesPerOperation])

  package static func keys(_ nodes: [String]) -> Section<MaelstromSettings> {
    Section(programKeys.explanation, MaelstromSettings(nodes)) { programKeys.keys.map { $0.within(\.program) } }
  }

  private static let programKeys =
    Section("An unmodified program in any language that speaks Maelstrom's protocol.", Program()) {
      Key(
        "command", \.command.arguments, .command,
        "The command that starts a node, such as `[./node, --verbose]` or `[python3, node.py]`. "
          + "Paths are relative to the scenario file."
      ).required
      Key(
        "environment", \.command.environment, .texts,
        "Additional environment variables, such as `{LOG_LEVEL: debug}`. "
          + "`PATH`, `HOME`, `LANG` and `TZ` are always set."
      ).otherwise("none")
      Key(
        "threads", \.command.shufflesThreads, .word(["in_order": false, "random": true]),
        "The thread scheduling policy: `in_order` runs the thread that has waited longest, "
          + "and `random` picks a random thread to expose race conditions.")
      Key(
        "isolated", \.isIsolated, .flag,
        "Whether each node gets its own file system, user and network, provided that the host supports isolation."
      ).page("how-to/your-own-nodes.md#isolation")
      Key(
        "mounts", \.mounts, .mounts, "Additional host files and directories that isolated nodes can read."
      )
      .written { !$0.mounts.isEmpty }.otherwise("none")
    }

  /// The scenario keys that a single node can override, for example to form a mixed-version cluster.
  package static var nodeKeys: Section<MaelstromSettings> { keys([]) }
  package static var variantKeys: Section<MaelstromSettings> { keys([]) }

  package mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError) {
    overrides[node.index] = try Self.programKeys.read(field, over: program)
  }

  package mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError) {
    variants.append(try Self.programKeys.read(field, over: program))
    variantNames.append(name)
  }

  package func written(ofNode node: NodeID) -> Tree.Pairs {
    overrides[node.index].map(Self.programKeys.write) ?? []
  }
  package func written(ofVariant index: Int) -> Tree.Pairs { Self.programKeys.write(variants[index]) }

  package func check(_ section: Field?, _ cluster: FileLocation, nodes: Int) throws(ScenarioError) {
    guard section == nil else { return }
    throw ScenarioError(at: cluster, "the program 'external' has no command; expected {command: [./node]}")
  }

  private var programs: [Program] { nodes.indices.map { overrides[$0] ?? program } + variants }

  package var unmetRequirement: String? {
    if let reason = VirtualMachine.unavailableReason {
      return "programs cannot run on virtual time here, because \(reason)"
    }
    return MachineImage(name: "", hosts: [], mounts: programs.flatMap(\.mounts).map { .init($0, at: $0) })
      .missingMount
      .map { "\($0) does not exist and cannot be mounted" }
  }
  package func finalReads(of workload: any Workload) -> FinalReads { .afterSettling }
  package var runsCommands: Bool { false }
  package var imageNotes: [String] { [] }
  package var hasHealthChecks: Bool { false }

  package func without(node: Int) -> MaelstromSettings? {
    var settings = MaelstromSettings(Self.nodeNames(count: nodes.count - 1))
    settings.program = program
    settings.variants = variants
    settings.variantNames = variantNames
    for other in nodes.indices where other != node {
      settings.overrides[other < node ? other : other - 1] = overrides[other]
    }
    return settings
  }

  package func enabling(_ option: HuntOption) -> MaelstromSettings? { nil }

  package func portable(in directory: String) -> MaelstromSettings {
    func portable(_ program: Program) -> Program {
      var program = program
      program.command.arguments = CommandResolver.portable(program.command.arguments, in: directory)
      return program
    }
    var settings = self
    settings.program = portable(program)
    settings.overrides = overrides.mapValues(portable)
    settings.variants = variants.map(portable)
    return settings
  }

  // MARK: Run planning

  /// Returns the machine kind for each node. All nodes use the same kind.
  private func machines(in cluster: MachineCluster) -> [MachineHost.Kind] {
    guard programs.allSatisfy(\.isIsolated), VirtualMachine.isolationUnavailableReason == nil,
      let mounts = MachineImage.mounts(
        showing: Set(programs).flatMap { $0.effectiveCommand.hostDirectories + $0.mounts })
    else { return Array(repeating: .shared(ScratchDirectory()), count: nodes.count) }
    return nodes.enumerated().map {
      let image = MachineImage(name: $1, hosts: [($1, cluster.ip(of: $0))], mounts: mounts)
      return .isolated { _ in image }
    }
  }

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<
    MachineProgram
  > {
    let shared = MaelstromPlan(scenario)
    let cluster = MachineCluster(names: shared.names, nodes: nodes.count)
    let kinds = machines(in: cluster) + Array(repeating: .simulated, count: shared.names.count - nodes.count)
    let configuration = HostConfiguration(scenario, cluster, telemetry, connectsHosts: false)
    let hosts = kinds.enumerated().map { MachineHost(ClusterHost($0, configuration, ClusterLifecycle()), $1) }
    var requests = scenario.workload?.arrivals(nodes: nodes.count) { $0 }
    // The protocol cannot express a compare-and-set that expects an absent key.
    requests?.source.adapt = { operation, _, _ in if operation.expected == .null { operation.expected = 0 } }
    let routes = nodes.indices.map { Route(client: nodes.count, server: $0) }
    var plan = scenario.plan(seed: seed, hosts: hosts, variants: variants, requests, routes: routes, telemetry) {
      index, variant in
      let client = index - nodes.count
      if client < 0 {
        return .maelstromNode(MaelstromNode(variant ?? overrides[index] ?? program, shared, of: hosts[index].node))
      }
      if client < shared.clients { return .maelstromClient(MaelstromClient(number: client, shared)) }
      return .maelstromService(MaelstromService(.allCases[client - shared.clients]))
    }
    plan.interface.messageKinds = Self.messageKinds
    // Clients and services cannot detect duplicates, and Maelstrom never duplicates their messages.
    plan.neverDuplicatedKinds = [LineMessage.Route.request, .reply, .service].map(\.rawValue)
    return plan
  }

  package func check(_ trigger: FaultTrigger, _ field: Field) throws(ScenarioError) {
    try trigger.check(field, commands: trigger.nodes.map { (overrides[$0.index] ?? program).command.arguments })
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> MachineChecker {
    MachineChecker(MaelstromObserver(MaelstromPlan(scenario)))
  }
}

extension MaelstromSettings: InputDeclaring {
  package var declaredInputs: [DeclaredInputs] { [DeclaredInputs(variables: ["PATH", "HOME"])] }
}

extension Scenario.Measure {
  static let messagesPerOperation = Scenario.Measure(
    "messages_per_operation", .count, needsOperations: true,
    "The number of messages between nodes, or between nodes and services, per client operation.")
}
