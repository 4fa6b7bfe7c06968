import KeyValue
import Language
import Node
import Primitives
import Processes
import Scenarios
import World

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
  }

  struct Client: Hashable, Sendable {
    var servers: [String]?
    var operations: [KVOperation.Kind: OperationCommand] = [:]
    var command: ServerCommand?
  }

  let nodes: [String]
  var program = Program()
  var client = Client()
  var folder = ""
  var mounts: [String] = []
  /// By the number of the node.
  var own: [Int: Program] = [:]
  package internal(set) var variantNames: [String] = []
  var variants: [Program] = []
}

extension ServerSettings: ProgramSettings {
  package static let name = "server"
  package static let section = "server"
  package static let hasClients = true
  package static let operationsKey: String? = "a workload"
  package static let workloads = [
    WorkloadType(
      "commands", isStore: true, mix: [.get: 50_000, .put: 50_000, .delete: 0, .cas: 0, .append: 0, .add: 0]),
    WorkloadType("own", isStore: true, isGenerated: false),
  ]
  package static let measures: [Scenario.Measure] = []
  package static let usesRealProcesses = true
  package static let roles = [
    ProgramTraits.Role("leader", tag: "leader"), ProgramTraits.Role("followers", tag: "follower", selectsAll: true),
  ]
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
    guard let (operations, field) = workload else { return }
    _ = try field.inner("clients")?.integer(in: 1...UInt64(Self.mostHosts))
    if let type = field.inner("type"), try type.text("a type") == "own" {
      guard client.command == nil else { return }
      throw type.error("the clients have no program; expected cluster.server.client.command")
    }
    for (kind, weight) in zip(KVOperation.Kind.allCases, operations.weights)
    where weight > 0 && client.operations[kind] == nil {
      throw (field.inner("mix") ?? field).error(
        "there is no command for '\(kind.name)'; expected cluster.server.client.\(kind.name), or a `mix` without it"
      )
    }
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
    let programs = nodes.indices.map { own[$0] ?? program } + variants
    let clients = [client.command] + KVOperation.Kind.allCases.map { client.operations[$0]?.command }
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

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<Server> {
    let cluster = ServerCluster(names: scenario.processNames, nodes: nodes.count)
    let addresses = cluster.names.enumerated().map { (name: $1, ip: cluster.ip(of: $0)) }
    let hosts = cluster.names.enumerated().map { ServerHost($0, of: cluster, image($1, hosts: addresses)) }
    func programs(_ variant: Program?) -> [Server] {
      hosts.enumerated().map { index, host in
        Server(host: host) {
          guard index >= nodes.count, let workload = scenario.workload else {
            return ServerNode(variant ?? own[index] ?? program)
          }
          return role(ofClientIn: workload)
        }
      }
    }
    var requests: Workload<ServerRequests>?
    if let workload = scenario.workload, workload.type != "own" {
      let source = ServerRequests(store: workload.operations, client: client, servers: client.servers ?? nodes)
      requests = workload.requests(source, nodes: nodes.count)
    }
    var plan = scenario.plan(seed: seed, programs: programs(nil), workload: requests, telemetry)
    plan.variants = variants.map(programs)
    plan.system = ServerSystem(hosts)
    return plan
  }

  private func role(ofClientIn workload: Scenario.WorkloadPlan) -> any HostRole {
    guard workload.type != "own" else { return ProgramClient(self, from: workload.start, until: workload.stop) }
    let readsLists = [KVOperation.Kind.append, .add].contains { workload.operations.weights[Int($0.rawValue)] > 0 }
    return CommandClient(self, timeout: workload.timeout, readsLists: readsLists)
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> ServerChecker {
    ServerChecker(clientsReport: scenario.workload?.type == "own")
  }
}
