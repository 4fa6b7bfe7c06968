import KeyValue
import Language
import Node
import Primitives
import Processes
import Scenarios
import Telemetry
import World

/// The settings of the program `external`: which program runs on each node.
package struct ExternalSettings: Hashable, Sendable {
  /// Another command for a single node, or for a variant.
  private struct Other: Hashable, Sendable {
    let name: String
    let command: ProcessCommand
  }

  private let nodes: [String]
  private var command = ProcessCommand([])
  /// By the names of the nodes.
  private var own: [Other] = []
  private var variants: [Other] = []

  private init(_ nodes: [String]) { self.nodes = nodes }
}

extension ExternalSettings: ProgramSettings {
  package static let name = "external"
  /// The section stands in the place of the program's name.
  package static let section = "program"
  package static let hasClients = true
  package static let operationsKey: String? = "a workload"
  package static let workloads = ExternalWorkload.allCases.map {
    WorkloadType($0.rawValue, isStore: $0 == .store, mix: [.get: 50_000, .put: 25_000, .cas: 25_000])
  }
  package static let measures: [Scenario.Measure] = [.spreadTime, .messagesPerOperation]
  /// As in Maelstrom, whose programs may compute the names.
  package static let firstNodeNumber = 0
  package static let usesRealProcesses = true
  package static let services = ExternalService.Kind.allCases.map(\.rawValue)

  package static func keys(_ nodes: [String]) -> Section<ExternalSettings> {
    Section("An unmodified program of any language that speaks Maelstrom's protocol.", ExternalSettings(nodes)) {
      Key(
        "command", \.command.words, .command,
        "The program and its arguments: `[./node, --verbose]` or `[python3, node.py]`. Files are relative to the scenario."
      ).required
      Key(
        "environment", \.command.environment, .texts,
        "More environment variables: `{LOG_LEVEL: debug}`. Each process has `PATH`, `HOME`, `LANG` and `TZ`."
      ).otherwise("none")
      Key(
        "threads", \.command.shufflesThreads, .word(["in_order": false, "random": true]),
        "Which thread of a process runs next: the one that has waited longest, or a random one, which finds races.")
      Key("allow_crashes", \.command.allowedCrashes, .patterns, ProcessCrash.allowance).otherwise("none")
        .written { !$0.command.allowedCrashes.isEmpty }
      Key(
        "time", \.command.isRealTime, .word(["virtual": false, "real": true]),
        "With `real`, the processes run in real time, and the run cannot be repeated. This is also how they run if the system does not allow `ptrace`."
      )
    }
  }

  /// A node can have another program, which is also how nodes of two versions form a cluster.
  package static var nodeKeys: Section<ExternalSettings>? { keys([]) }
  package static var variantKeys: Section<ExternalSettings>? { keys([]) }

  package mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError) {
    let command = try Self.keys(nodes).read(field, over: self).command
    own.append(Other(name: nodes[node.index], command: command))
  }

  package func written(ofNode node: NodeID) -> Spelling.Pairs {
    own.first { $0.name == nodes[node.index] }.map { written($0.command) } ?? []
  }

  package var variantNames: [String] { variants.map(\.name) }

  package mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError) {
    let command = try Self.keys(nodes).read(field, over: self).command
    variants.append(Other(name: name, command: command))
  }

  package func written(ofVariant place: Int) -> Spelling.Pairs { written(variants[place].command) }

  private func written(_ command: ProcessCommand) -> Spelling.Pairs {
    var settings = self
    settings.command = command
    return Self.keys(nodes).write(settings)
  }

  package func check(_ section: Field?, _ cluster: Place, nodes: Int) throws(ScenarioError) {
    guard section == nil else { return }
    throw ScenarioError(at: cluster, "the program 'external' has no command; expected {command: [./node]}")
  }

  package var impossibleFaults: [String] {
    command.isRealTime || VirtualMachine.obstacle != nil ? ["pause", "power", "wipe", "clock", "disk"] : []
  }
  package var realTimeReason: String? { command.isRealTime ? nil : VirtualMachine.obstacle }

  package func without(node: Int) -> ExternalSettings? {
    // The nodes get new names.
    let (rest, names) = (nodes.filter { $0 != nodes[node] }, Self.nodeNames(count: nodes.count - 1))
    var settings = ExternalSettings(names)
    settings.command = command
    settings.variants = variants
    settings.own = own.compactMap { other in
      rest.firstIndex(of: other.name).map { Other(name: names[$0], command: other.command) }
    }
    return settings
  }

  package func portable(in folder: String) -> ExternalSettings {
    func portable(_ command: ProcessCommand) -> ProcessCommand {
      var command = command
      command.words = ProcessCommand.portable(command.words, in: folder)
      return command
    }
    var settings = self
    settings.command = portable(command)
    settings.own = own.map { Other(name: $0.name, command: portable($0.command)) }
    settings.variants = variants.map { Other(name: $0.name, command: portable($0.command)) }
    return settings
  }

  // MARK: The run

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<External> {
    let plan = hosts(of: scenario)
    let (run, start) = (RunFolder(), RealTimeProcess.Start())
    let places = nodes.map { ExternalServer.Place(run, start, node: $0) }
    func programs(_ variant: ProcessCommand?) -> [External] {
      let servers = nodes.enumerated().map { place, node in
        var command = variant ?? own.first { $0.name == node }?.command ?? command
        command.environment.merge(ProcessCommand.standardEnvironment) { own, _ in own }
        command.environment["TMPDIR"] = run.temporaryFolder(for: node)
        return External(ExternalServer(id: place, plan, command, places[place]))
      }
      let clients = (0..<plan.clients).map { External(ExternalClient(number: $0, plan)) }
      return servers + clients + ExternalService.Kind.allCases.map { External(ExternalService($0, plan)) }
    }
    let requests = scenario.workload.map { ExternalRequests(workload: plan.workload, store: $0.operations) }
    var simulation = scenario.plan(
      seed: seed, programs: programs(nil),
      workload: requests.flatMap { scenario.workload?.requests($0, nodes: nodes.count) }, telemetry)
    simulation.variants = variants.map { programs($0.command) }
    // A client or a service cannot tell a copy from a second request, and Maelstrom never sends one.
    simulation.kindsWithoutCopies = [ExternalMessage.Kind.request, .reply, .service].map(\.rawValue)
    return simulation
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> ExternalChecker {
    ExternalChecker(hosts(of: scenario))
  }

  private func hosts(of scenario: Scenario) -> ExternalPlan {
    ExternalPlan(
      workload: scenario.workload?.type.flatMap { ExternalWorkload(rawValue: $0) } ?? .echo,
      names: scenario.processNames, nodes: nodes.count, clients: scenario.workload?.clients ?? 0,
      timeout: scenario.workload?.timeout ?? .seconds(1), logs: scenario.workload?.operations.keys.count ?? 0,
      topology: scenario.workload?.topology ?? .grid)
  }
}

extension Scenario.Measure {
  static let messagesPerOperation = Scenario.Measure(
    "messages_per_operation", .count, needsOperations: true,
    "The messages between nodes, and between nodes and services, for each operation of a client.")
}

extension Format<[String]> {
  /// The words of a command line, of which the first one names a program.
  fileprivate static let command = Format(
    read: { field throws(ScenarioError) in
      let expected = "a program and its arguments, such as [./node, --verbose]"
      var words: [String] = []
      for element in try field.list(expected) { words.append(try element.text("a text")) }
      guard let name = words.first else { throw field.mismatch(expected: expected) }
      guard let found = ProcessCommand.resolve(words, in: field.value.place.folder) else {
        throw field.error(
          name.contains("/")
            ? "there is no program \(quoted(name)); expected an executable file"
            : "there is no program \(quoted(name)) in PATH; a file beside the scenario is ./\(name)")
      }
      return found
    },
    write: { Spelling.list($0.map(Spelling.quoted)) },
    schema: ["type": "array", "items": ["type": ["string", "number", "boolean"]], "minItems": 1])
}
