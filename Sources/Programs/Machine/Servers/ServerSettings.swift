import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineWorkloads
import FaultlineWorld

/// The settings of the program `server`. `ServerKeys.swift` explains them.
package struct ServerSettings: Hashable, Sendable, SandboxedSettings {
  /// The settings that a variant replaces.
  struct Variant: Hashable, Sendable {
    let keys: [String]
    /// What each node runs as this variant.
    let programs: [Program]
  }

  let nodes: [String]
  var program = Program()
  /// The `init` of the whole cluster.
  var initialization: ServerCommand?
  var readyWithin = Nanoseconds.seconds(120)
  var absent: [NodeID] = []
  var directory = ""
  var mounts: [String] = []
  var allowedVolumes: [String] = []
  package var privileges: Privileges?
  package var secrets = Secrets()
  var templateDirectory: String?
  /// The name of one template, or `none`; nil if the seed chooses.
  var template: String?
  package internal(set) var notes: [String] = []
  var limits = MachineLimits()
  /// By the number of the node.
  var own: [Int: Program] = [:]
  package internal(set) var variantNames: [String] = []
  var variants: [Variant] = []

  func program(of node: Int) -> Program { own[node] ?? program }
  func members(of role: String) -> [Int] { nodes.indices.filter { Hosts.role(of: nodes[$0]) == role } }

  /// Whether anything tells when the cluster is ready.
  var hasStartUp: Bool {
    initialization != nil
      || nodes.indices.map(program(of:)).contains {
        $0.readiness != nil || $0.initialization != nil || !$0.after.isEmpty || !$0.dependencies.isEmpty
          || $0.health != nil
      }
  }

  /// The kinds of clients: that of the cluster, and those of roles. The client machines have them in turn.
  var clients: [ClientSetup] {
    func setup(_ program: Program, _ usual: [Int]) -> ClientSetup {
      let named = program.client.servers?.flatMap { name in
        nodes.firstIndex(of: name).map { [$0] } ?? members(of: name)
      }
      return ClientSetup(program: program.ofClients, servers: named ?? usual)
    }
    let ofRoles = Hosts.roles(of: nodes).map(members(of:)).filter { program(of: $0[0]).client != program.client }
    let ofCluster = ofRoles.isEmpty || program.client != Client() ? [setup(program, Array(nodes.indices))] : []
    return ofCluster + ofRoles.map { setup(program(of: $0[0]), $0) }
  }
}

extension ServerSettings: ProcessSettings {
  package static let about = ProgramDescription(
    "server",
    roles: [
      .init("leader", tag: "leader"), .init("follower", tag: "follower"),
      .init("followers", tag: "follower", selectsAll: true),
    ],
    faults: actions,
    client: ClientDescription(
      AnyWorkload.all.flatMap { $0.functions } + Register.functions, aliases: ["commands": "register"],
      chooses: true), measures: [.automaticRestarts])
  package func finalReads(of workload: any Workload) -> FinalReads {
    let clients = clients.map(\.client)
    let canRead = clients.allSatisfy { client in
      client.staysAlive || workload.finalReads.allSatisfy { client.operations[$0.function] != nil }
    }
    return canRead ? .afterSettling : .never
  }

  package var findsLeader: Bool { nodes.indices.contains { program(of: $0).leader != nil } }
  package var hasHealthChecks: Bool { nodes.indices.contains { program(of: $0).health != nil } }
  package var runsCommands: Bool { true }
  package var isRealTime: Bool { false }
  package var realTimeReason: String? { nil }
  /// Each host is a set of real processes.
  private static let mostHosts = 250

  package mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError) {
    // The cluster need not have a section of its own.
    if directory.isEmpty { directory = absolutePath(".", in: field.value.place.directory) }
    let settings = try Program.keys(nodes).read(field, over: program)
    own[node.index] = settings == program ? nil : settings
    var earlier = Set(settings.dependencies.keys)
    for _ in nodes {
      earlier.formUnion(earlier.compactMap(nodes.firstIndex).flatMap { program(of: $0).dependencies.keys })
    }
    guard !earlier.contains(nodes[node.index]) else {
      throw (field.inner("depends_on") ?? field).error(
        "\(nodes[node.index]) would wait for itself; expected no cycle")
    }
    if let address = settings.address, own.values.count(where: { $0.address == address }) > 1 {
      throw (field.inner("address") ?? field).mismatch(expected: "an address that no other node has")
    }
    let role = Hosts.role(of: nodes[node.index])
    var awaited = settings.after
    // The roles that were read before have no cycle, so this ends.
    while let next = awaited.popLast() {
      guard next != role else {
        throw (field.inner("after") ?? field).error(
          "the role \(quoted(role)) would wait for itself; expected no cycle")
      }
      awaited += Set(members(of: next).flatMap { own[$0]?.after ?? [] }).sorted()
    }
  }

  package mutating func read(_ field: Field, ofVariant name: String) throws(ScenarioError) {
    let keys = Program.variantKeys(nodes)
    let programs = try nodes.indices.map { node throws(ScenarioError) in
      try keys.read(field, over: program(of: node))
    }
    variants.append(Variant(keys: keys.names.filter { field.inner($0) != nil }, programs: programs))
    variantNames.append(name)
  }

  package func written(ofNode node: NodeID) -> Spelling.Pairs {
    let keys = Program.keys(nodes).keys.map {
      (name: $0.name, own: $0.value(program(of: node.index)), usual: $0.value(program))
    }
    return keys.compactMap { key in key.own.flatMap { $0 == key.usual ? nil : (key.name, $0) } }
  }

  package func written(ofVariant place: Int) -> Spelling.Pairs {
    Program.variantKeys(nodes).keys.filter { variants[place].keys.contains($0.name) }.compactMap { key in
      key.value(variants[place].programs[0]).map { (key.name, $0) }
    }
  }

  /// Commands name other nodes, so none can be removed.
  package func without(node: Int) -> ServerSettings? { nil }

  package func portable(in place: String) -> ServerSettings {
    var settings = self
    settings.directory = relativePath(directory, from: place)
    let fixedPaths = (allowedVolumes + mounts).compactMap { resolvedPath($0) }
    settings.privileges?.paths = (privileges?.paths ?? []).map {
      fixedPaths.contains($0) ? $0 : relativePath($0, from: place)
    }
    settings.secrets.sources.makeRelative(to: place)
    settings.program = program.portable(in: place)
    settings.own = own.mapValues { $0.portable(in: place) }
    settings.variants = variants.map {
      Variant(keys: $0.keys, programs: $0.programs.map { $0.portable(in: place) })
    }
    return settings
  }

  package func check(_ section: Field?, _ cluster: Place, nodes: Int) throws(ScenarioError) {
    guard nodes <= Self.mostHosts else {
      throw ScenarioError(at: cluster, "cluster.nodes: found \(nodes) servers; expected at most \(Self.mostHosts)")
    }
  }

  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {
    if cluster.inner(Self.section) == nil, own.isEmpty {
      throw ScenarioError(
        at: cluster.value.place, "cluster has no key 'server'; expected one such as {command: redis-server}")
    }
    if let node = nodes.indices.first(where: {
      program(of: $0).command == nil && program(of: $0).container.source == nil
    }) {
      throw (cluster.inner(Self.section) ?? cluster).error(
        "there is no `command` for \(nodes[node]); it is required")
    }
    try checkContainers(cluster)
    guard let (plan, field) = workload else { return }
    _ = try field.inner("clients")?.integer(in: 1...UInt64(Self.mostHosts))
    guard plan.clients >= clients.count else {
      throw (field.inner("clients") ?? field).error(
        "there are \(clients.count) kinds of clients; expected at least as many `clients`")
    }
    for setup in clients { try Self.check(setup.client, plan, field) }
  }

  private static func check(_ client: Client, _ plan: Scenario.WorkloadPlan, _ field: Field) throws(ScenarioError) {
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
    try place.check(field, commands: place.nodes.compactMap { program(of: $0.index).command?.words })
  }

  // MARK: The run

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<
    MachineProgram
  > {
    let cluster = MachineCluster(
      names: scenario.processNames, nodes: nodes.count, fixed: own.compactMapValues(\.address))
    let addresses = cluster.names.enumerated().flatMap { index, name in
      let others = own[index].map { [$0.hostname].compactMap { $0 } + $0.aliases } ?? []
      return ([name] + Set(others).subtracting([name]).sorted()).map { (name: $0, ip: cluster.ip(of: index)) }
    }
    let template = TemplateRun((try? templates()) ?? [], in: scenario, seed: seed)
    let hosts = cluster.names.enumerated().map { index, name in
      let kind = MachineHost.Kind.isolated { program in
        var image = try machine(for: program, named: name, hosts: addresses)
        image.runsTemplates = template != nil
        return image
      }
      return MachineHost(index, of: cluster, kind, limits: limits, reachesOthers: true)
    }
    let life = ClusterLife(self, hosts: hosts, template: template)
    for host in hosts { host.life = life }
    for host in hosts { host.secrets = secrets }
    let retires = scenario.faults.flatMap(\.actions).contains { ($0.fault as? any Action)?.retires == true }
    // An operation names its server before anyone knows which client gets it, and which nodes are there then.
    let namesServers = absent.isEmpty && !retires && clients.count == 1
    let requests = scenario.workload.flatMap {
      $0.isGenerated ? arrivals(of: $0, namingServers: namesServers) : nil
    }
    let routes = clients.enumerated().flatMap { $1.routes(from: nodes.count + $0) }
    let passesContext = nodes.indices.contains { program(of: $0).exportsTraces }
    var plan = scenario.plan(seed: seed, hosts: hosts, variants: variants, requests, routes: routes, telemetry) {
      [clients] index, variant in
      guard index >= nodes.count else { return ServerNode(variant?.programs[index] ?? program(of: index)) }
      // Clients start when the cluster is ready.
      guard let workload = scenario.delayed(by: (hosts[index].firstStart ?? .zero) - .zero).workload else {
        preconditionFailure("only a workload has clients")
      }
      var setup = clients[(index - nodes.count) % clients.count]
      setup.number = (index - nodes.count) / clients.count
      setup.choosesServers = !namesServers
      setup.passesContext = passesContext
      guard workload.isGenerated else {
        return ReportingClient(setup, workload, stopsEarly: scenario.workload?.stop != .zero + scenario.duration)
      }
      return setup.client.staysAlive ? LineClient(setup, workload) : CommandClient(setup, workload)
    }
    plan.startUp = life.startUp
    plan.absent = absent
    return plan
  }

  /// The names of the nodes that clients may ask.
  private var askedNodes: [String] {
    var seen: Set<Int> = []
    return clients.flatMap(\.servers).filter { seen.insert($0).inserted }.map { nodes[$0] }
  }

  private func arrivals(of workload: Scenario.WorkloadPlan, namingServers: Bool) -> Arrivals<Generator> {
    let servers = askedNodes
    let client = clients[0].client
    var arrivals = workload.arrivals(nodes: nodes.count) { $0 }
    let isStore = workload.operations.base is Register
    arrivals.source.adapt = { operation, number, choices in
      if isStore { operation.key = operation.key.map { .text("k\($0)") } }
      if !namingServers { operation.server = nil }
      guard namingServers, !client.staysAlive else { return }
      let chosen = choices.choose(.clientServer, Entities(number), 0, below: UInt64(servers.count))
      let isUsed = client.operations[operation.function]?.namesServer ?? false
      operation.server = isUsed ? operation.server ?? servers[Int(chosen)] : nil
    }
    return arrivals
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> MachineChecker { MachineChecker() }
}
