import FaultlineClients
import FaultlineConfiguration
import FaultlineEngine
import FaultlineIncidents
import FaultlineNode
import FaultlineObservation
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineScenarios
import FaultlineSockets
import FaultlineSystem
import FaultlineTestControl
import FaultlineWorkloads

/// The settings of the `server` program. `ServerKeys.swift` documents each setting.
package struct ServerSettings: Hashable, Sendable, SandboxedSettings {
  /// The settings that a variant overrides.
  struct Variant: Hashable, Sendable {
    let keys: [String]
    /// The settings of each node under this variant.
    let programs: [Program]
  }

  let nodes: [String]
  var program = Program()
  /// The cluster-wide `init` command.
  var initialization: ServerCommand?
  var readyWithin = Nanoseconds.seconds(120)
  var absent: [NodeID] = []
  var membership: MembershipSettings?
  var healing: ServerHealingSettings?
  var directory = ""
  var mounts: [String] = []
  var allowedVolumes: [String] = []
  package var privileges: Privileges?
  package var secrets = Secrets()
  package internal(set) var notes: [String] = []
  var limits = MachineLimits()
  /// Whether names resolve only through the name server, even if no fault requires that.
  var usesNameServer = false
  /// Per-node overrides, keyed by node index.
  var overrides: [Int: Program] = [:]
  /// The keys that each node sets to the cluster's value. The node keeps that value if a hunt varies the cluster's.
  var pinnedKeys: [Int: [String]] = [:]
  package internal(set) var variantNames: [String] = []
  var variants: [Variant] = []

  func program(of node: Int) -> Program { trusting(overrides[node] ?? program) }

  /// An untrusted project must not replace the programs that the user's commands name.
  private func trusting(_ original: Program) -> Program {
    var program = original
    program.usesVirtualEnvironment = privileges == nil
    return program
  }

  func members(of role: String) -> [Int] { nodes.indices.filter { Hosts.role(of: nodes[$0]) == role } }

  /// The node whose network each sidecar shares, keyed by node index.
  var networkOwners: [Int: Int] { overrides.compactMapValues { $0.networkOwner.flatMap(nodes.firstIndex) } }

  /// Whether the cluster has a startup phase: readiness or health checks, `init` commands, or dependencies.
  var hasStartUp: Bool {
    initialization != nil
      || nodes.indices.map(program(of:)).contains {
        $0.readiness != nil || $0.initialization != nil || !$0.after.isEmpty || !$0.dependencies.isEmpty
          || $0.health != nil
      }
  }

  /// The cluster-wide and per-role client configurations, which are assigned to client machines round-robin.
  var clients: [(program: Program, setup: ClientSetup)] {
    func setup(_ program: Program, _ fallback: [Int]) -> (Program, ClientSetup) {
      let named = program.client.servers?.flatMap { name in
        nodes.firstIndex(of: name).map { [$0] } ?? members(of: name)
      }
      var client = trusting(program).clientProgram
      // Without servers and faults, only the schedule can make a test fail.
      client.isContended = isSuiteAlone && client.shufflesThreads
      return (client, ClientSetup(program.client, servers: named ?? fallback))
    }
    guard program.client.suite == nil else { return [setup(program, candidates)] }
    let ofRoles = Hosts.roles(of: nodes).map(members(of:)).filter { program(of: $0[0]).client != program.client }
    let ofCluster = ofRoles.isEmpty || program.client != ClientSettings() ? [setup(program, candidates)] : []
    return ofCluster + ofRoles.map { setup(program(of: $0[0]), $0) }
  }
}

extension ServerSettings: ProcessSettings {
  /// A long-running client stays with one server. Commands and plain requests choose one each time.
  package func defaultClients(for workload: any Workload) -> Int {
    guard workload.isGenerated, !(workload is HTTPRequests), clients.count == 1, let setup = clients.first?.setup,
      setup.client.isLongRunning
    else { return 1 }
    return setup.servers.count
  }

  package static let about = ProgramDescription(
    "server",
    roles: [
      .init("leader", tag: "leader"), .init("follower", tag: "follower"),
      .init("followers", tag: "follower", selectsAll: true),
    ],
    faults: actions + NetworkFaults.all + [Burst.self],
    client: ClientDescription(
      AnyWorkload.all.flatMap { $0.functions } + Register.functions, aliases: ["commands": "register"],
      choosesOperations: true), measures: [.automaticRestarts])
  package func finalReads(of workload: any Workload) -> FinalReads {
    let clients = clients.map(\.setup.client)
    let canRead = clients.allSatisfy { client in
      client.isLongRunning || workload.finalReads.allSatisfy { client.operations[$0.function] != nil }
    }
    return canRead ? .afterSettling : .never
  }

  package var findsLeader: Bool {
    nodes.indices.map(program(of:)).contains { $0.findsLeader }
  }
  package var hasHealthChecks: Bool {
    let programs = nodes.indices.map(program(of:))
    // The first test needs no images.
    return programs.contains { $0.declaredHealth != nil } || programs.contains { $0.health != nil }
  }
  package var runsCommands: Bool { true }
  /// The limit on the number of servers and, separately, of clients. It is low because each host runs real
  /// processes.
  private static let maxHosts = 250

  package mutating func read(_ field: Field, ofNode node: NodeID) throws(ScenarioError) {
    // The cluster-level `server` section is optional.
    if directory.isEmpty { directory = absolutePath(".", in: field.value.location.directory) }
    let settings = try Program.keys(nodes).read(field, over: program)
    overrides[node.index] = settings == program ? nil : settings
    let pinned = Program.keys(nodes).keys.filter {
      field.inner($0.name) != nil && $0.value(settings) != nil && $0.value(settings) == $0.value(program)
    }
    pinnedKeys[node.index] = pinned.isEmpty ? nil : pinned.map(\.name)
    var earlier = Set(settings.dependencies.keys)
    for _ in nodes {
      earlier.formUnion(earlier.compactMap(nodes.firstIndex).flatMap { program(of: $0).dependencies.keys })
    }
    guard !earlier.contains(nodes[node.index]) else {
      throw (field.inner("depends_on") ?? field).error(
        "\(nodes[node.index]) would wait for itself; expected no dependency cycle")
    }
    if let address = settings.address, overrides.values.count(where: { $0.address == address }) > 1 {
      throw (field.inner("address") ?? field).mismatch(expected: "an address that no other node has")
    }
    if let sidecar = field.inner("network_of"), networkOwners.values.contains(where: networkOwners.keys.contains) {
      throw sidecar.mismatch(expected: "a node that has its own network")
    }
    let role = Hosts.role(of: nodes[node.index])
    var awaited = settings.after
    // The loop terminates, because the roles parsed earlier have no cycle.
    while let next = awaited.popLast() {
      guard next != role else {
        throw (field.inner("after") ?? field).error(
          "the role \(quoted(role)) would wait for itself; expected no dependency cycle")
      }
      awaited += Set(members(of: next).flatMap { overrides[$0]?.after ?? [] }).sorted()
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

  package func written(ofNode node: NodeID) -> Tree.Pairs {
    Program.keys(nodes).keys.compactMap { key in
      guard let value = key.value(program(of: node.index)) else { return nil }
      let isPinned = pinnedKeys[node.index]?.contains(key.name) == true
      return isPinned || value != key.value(program) ? (key.name, value) : nil
    }
  }

  package func written(ofVariant index: Int) -> Tree.Pairs {
    Program.variantKeys(nodes).keys.filter { variants[index].keys.contains($0.name) }.compactMap { key in
      key.value(variants[index].programs[0]).map { (key.name, $0) }
    }
  }

  /// Always returns nil. Nodes cannot be removed, because commands may refer to them by name.
  package func without(node: Int) -> ServerSettings? { nil }

  package func portable(in base: String) -> ServerSettings {
    var settings = self
    settings.directory = relativePath(directory, from: base)
    let fixedPaths = (allowedVolumes + mounts).compactMap { resolvedPath($0) }
    settings.privileges?.paths = (privileges?.paths ?? []).map {
      fixedPaths.contains($0) ? $0 : relativePath($0, from: base)
    }
    settings.secrets.sources.makeRelative(to: base)
    settings.program = program.portable(in: base)
    settings.overrides = overrides.mapValues { $0.portable(in: base) }
    settings.variants = variants.map {
      Variant(keys: $0.keys, programs: $0.programs.map { $0.portable(in: base) })
    }
    return settings
  }

  package func enabling(_ option: HuntOption) -> ServerSettings? {
    var settings = self
    switch option {
    case .reusedSetup: settings.enable(\.reusesSetup, key: "reuse_setup")
    case .randomThreads: settings.enable(\.shufflesThreads, key: "threads")
    case .nameServer: settings.usesNameServer = true
    }
    return settings
  }

  /// Sets a flag of the cluster, and of the nodes and variants that inherit it.
  private mutating func enable(_ flag: WritableKeyPath<Program, Bool>, key: String) {
    // Otherwise, a node without the flag has turned it off itself.
    guard !program[keyPath: flag] else { return }
    func enabled(_ original: Program) -> Program {
      var program = original
      program[keyPath: flag] = true
      return program
    }
    let shared = enabled(program)
    program = shared
    overrides = overrides.mapValues(enabled).filter { $0.value != shared }
    variants = variants.map {
      $0.keys.contains(key) ? $0 : Variant(keys: $0.keys, programs: $0.programs.map(enabled))
    }
  }

  package func check(_ section: Field?, _ cluster: FileLocation, nodes: Int) throws(ScenarioError) {
    guard nodes <= Self.maxHosts else {
      throw ScenarioError(at: cluster, "cluster.nodes: found \(nodes) servers; expected at most \(Self.maxHosts)")
    }
  }

  package func notes(lasting duration: Nanoseconds) -> [String] { notes }

  package func check(lasting duration: Nanoseconds, _ workload: ClientOperations?, _ cluster: Field)
    throws(ScenarioError)
  {
    if cluster.inner(Self.section) == nil, overrides.isEmpty {
      throw ScenarioError(
        at: cluster.value.location, "cluster has no key 'server'; add one, such as {command: redis-server}")
    }
    if let node = nodes.indices.first(where: {
      hasServer($0) && program(of: $0).command == nil && program(of: $0).container.source == nil
    }) {
      throw (cluster.inner(Self.section) ?? cluster).error(
        "there is no `command` for \(nodes[node]); it is required")
    }
    for program in nodes.indices.map(program(of:)) where program.metrics == nil {
      guard let name = program.values.filter({ $0.value.metric != nil && $0.value.request == nil }).keys.min()
      else { continue }
      throw (cluster.inner(Self.section)?.inner("values")?.inner(name) ?? cluster).error(
        "the value '\(name)' comes from a metric; add `metrics` with the port of the endpoint")
    }
    if nodes.indices.map(program(of:)).contains(where: { $0.leader != nil && $0.values[ValueName.role] != nil }) {
      throw (cluster.inner(Self.section)?.inner("leader") ?? cluster).error(
        "`leader` defines the value 'role' too; remove one of them")
    }
    try checkContainers(cluster)
    if let section = cluster.inner(Self.section) { try checkHealing(section) }
    guard let (plan, field) = workload else { return }
    _ = try field.inner("clients")?.integer(in: 1...UInt64(Self.maxHosts))
    guard plan.clients >= clients.count else {
      throw (field.inner("clients") ?? field).error(
        "there are \(clients.count) kinds of clients; set `clients` to at least \(clients.count)")
    }
    if let workload = plan.operations.base as? HTTPRequests { return try check(workload, field) }
    for (_, setup) in clients { try Self.check(setup.client, plan, field) }
  }

  private func check(_ workload: HTTPRequests, _ field: Field) throws(ScenarioError) {
    guard clients.allSatisfy({ $0.setup.client == ClientSettings() }) else {
      throw (field.inner("type") ?? field).error("this workload has its own client; remove the section `client`")
    }
    guard !workload.requests.isEmpty else {
      throw field.error("there are no `requests`; expected at least one, such as GET http://\(nodes[0]):8000/")
    }
    for text in workload.requests.map(\.line) + workload.headers.values.sorted() {
      try Placeholders(nodes: nodes, extraNames: ["id"]).check(text, field)
    }
    let hosts = (nodes + Hosts.roles(of: nodes) + nodes.indices.flatMap { program(of: $0).otherNames }).distinct
    guard let host = workload.requests.map(\.host).first(where: { !hosts.contains($0) }) else { return }
    throw (field.inner("requests") ?? field).error(
      "found the host \(quoted(host)); expected \(alternatives(hosts))")
  }

  private static func check(_ client: ClientSettings, _ plan: Scenario.WorkloadPlan, _ field: Field)
    throws(ScenarioError)
  {
    guard plan.isSuite == (client.suite != nil) else {
      throw (field.inner("type") ?? field).error(
        "the workload `suite` and the key cluster.server.client.suite require each other")
    }
    if plan.isSuite {
      guard plan.clients > 1 else { return }
      throw (field.inner("clients") ?? field).mismatch(expected: "1, because one client runs the suite")
    }
    guard plan.isGenerated else {
      guard client.command == nil else { return }
      throw (field.inner("type") ?? field).error(
        "the clients have no program; set cluster.server.client.command")
    }
    if let builtIn = client.builtIn, !builtIn.canRun(plan.operations.base) {
      let others = AnyWorkload.all.filter { $0.isGenerated && builtIn.canRun($0) }.map { $0.name }
      throw (field.inner("mix") ?? field.inner("type") ?? field).error(
        "the built-in client '\(builtIn.rawValue)' does not support these operations; "
          + "use the workload \(alternatives(others))"
      )
    }
    guard !client.isLongRunning else { return }
    let needed =
      plan.operations.base.functions
      + (plan.finalReads == nil ? [] : plan.operations.base.finalReads.map(\.function))
    guard needed.allSatisfy(OperationCommand.functions.contains) else {
      throw (field.inner("type") ?? field).error(
        "this workload needs a long-running client; set cluster.server.client.builtin or cluster.server.client.command"
      )
    }
    guard let name = needed.first(where: { client.operations[$0] == nil })?.name else { return }
    let other = plan.operations.base is Register ? ", or a `mix` without it" : ""
    throw (field.inner("mix") ?? field).error(
      "there is no command for '\(name)'; expected cluster.server.client.\(name)\(other)")
  }

  package func check(_ trigger: FaultTrigger, _ field: Field) throws(ScenarioError) {
    try trigger.check(field, commands: trigger.nodes.compactMap { program(of: $0.index).command?.arguments })
  }

  // MARK: Run planning

  package func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<
    MachineProgram
  > {
    if let settings = awaitingPorts(of: scenario.workload?.operations.base as? HTTPRequests) {
      return settings.plan(scenario, seed: seed, telemetry)
    }
    let cluster = MachineCluster(
      names: scenario.processNames, nodes: nodes.count, fixed: overrides.compactMapValues(\.address))
    cluster.networkOwners = networkOwners
    let addresses = cluster.names.enumerated().flatMap { index, name in
      let others = overrides[index]?.otherNames ?? []
      return ([name] + Set(others).subtracting([name]).sorted()).map { (name: $0, ip: cluster.ip(of: index)) }
    }
    let configuration = HostConfiguration(
      scenario, cluster, telemetry, connectsHosts: true, limits: limits, secrets: secrets)
    let lifecycle = ClusterLifecycle(self)
    let listsHosts = !needsNameServer(in: scenario)
    let hosts = cluster.names.indices.map { ClusterHost($0, configuration, lifecycle) }
    let machines = hosts.map { host in
      MachineHost(
        host,
        .isolated { [name = host.name] program in
          var image = try machine(
            for: program, named: name, hosts: addresses.map { ($0.name, cluster.currentAddress(of: $0.ip)) })
          image.cpus = program.cpus(seed: seed)
          image.listsHosts = listsHosts
          return image
        })
    }
    lifecycle.register(hosts)
    SharedNetwork.connect(hosts.map(\.context.interface), owners: cluster.networkOwners)
    lifecycle.healing = healingRun(in: scenario)
    if scenario.workload?.isSuite == true, let suite = program.client.suite {
      let aliases = nodes.indices.map { program(of: $0).aliases }
      lifecycle.suite = SuiteRun(
        scenario, suite, aliases: aliases, isAlone: isSuiteAlone, recoveryLimit: readyWithin, lifecycle.proxyChanges
      )
    }
    for client in hosts.dropFirst(nodes.count) {
      client.context.network.publishedPorts = publishedPorts(in: cluster)
    }
    let retires = scenario.faults.flatMap(\.actions).contains { ($0.fault as? any Action)?.retires == true }
    // An operation's server is assigned before it is known which client sends it and which nodes are present by
    // then.
    let namesServers = absent.isEmpty && !retires && membership == nil && clients.count == 1
    let requests = scenario.workload.flatMap {
      $0.isGenerated ? arrivals(of: $0, namingServers: namesServers) : nil
    }
    let sendsRequests = scenario.workload?.operations.base is HTTPRequests
    let routes = clients.map(\.setup).enumerated().flatMap { number, setup in
      let namesServer = setup.client.isLongRunning || setup.client.operations.values.contains(where: \.namesServer)
      return (namesServer ? setup.servers.map(Int?.some) : [nil]).map {
        Route(client: nodes.count + number, server: $0)
      }
    }
    let passesContext = nodes.indices.contains { program(of: $0).exportsTraces }
    var plan = scenario.plan(seed: seed, hosts: machines, variants: variants, requests, routes: routes, telemetry) {
      [clients] index, variant in
      if index < nodes.count, !hasServer(index) { return .idle(program(of: index)) }
      guard index >= nodes.count else {
        var own = trusting(variant?.programs[index] ?? program(of: index))
        // Sysctls belong to the network.
        if let owner = cluster.networkOwners[index] { own.tcp = program(of: owner).tcp }
        for name in healing?.valueNames ?? [] { own.values[name] = nil }
        return .server(ServerNode(own, of: hosts[index]))
      }
      // Clients start when the cluster is ready.
      guard let workload = scenario.delayed(by: (hosts[index].history.firstStart ?? .zero) - .zero).workload else {
        preconditionFailure("a scenario with clients must have a workload")
      }
      var (program, setup) = clients[(index - nodes.count) % clients.count]
      setup.number = (index - nodes.count) / clients.count
      setup.choosesServers = !namesServers
      setup.passesContext = passesContext
      setup.hosts = addresses
      setup.usesNameServer = !listsHosts
      if sendsRequests { setup.client.builtIn = .http }
      let host = hosts[index]
      if let suite = host.lifecycle.suite, let settings = setup.client.suite {
        return .client(SuiteClient(settings, suite), program)
      }
      guard workload.isGenerated else {
        return .reportingClient(
          ReportingClient(setup, workload, host.ledger, stopsEarly: !scenario.continuesWorkload), program)
      }
      return .client(
        setup.client.isLongRunning ? WorkloadClient(setup, workload, host.ledger) : CommandClient(setup, workload),
        program)
    }
    plan.startUp = lifecycle.startUp
    plan.absent = absent
    plan.faults = plan.faults.map { $0.redirected(toOwners: cluster.networkOwners) }
    return plan
  }

  /// Returns the settings in which a node that gets requests is ready once it listens, unless it has a check of its
  /// own. Returns nil if that changes nothing.
  private func awaitingPorts(of workload: HTTPRequests?) -> ServerSettings? {
    var settings = self
    for (node, name) in nodes.enumerated() {
      var own = program(of: node)
      let names = [name] + [Hosts.role(of: name)].filter { !nodes.contains($0) } + own.otherNames
      guard own.readiness == nil, own.health == nil,
        let request = workload?.requests.first(where: { names.contains($0.host) })
      else { continue }
      own.readiness = Program.Readiness(port: request.port)
      settings.overrides[node] = own
    }
    return settings == self ? nil : settings
  }

  /// Whether `/etc/hosts` would keep a fault from having an effect. A test may request any fault.
  private func needsNameServer(in scenario: Scenario) -> Bool {
    usesNameServer || scenario.workload?.isSuite == true
      || scenario.faults.flatMap(\.actions).contains { $0.fault is DNSFault || $0.fault is NewAddress }
  }

  /// If several nodes publish a port, such as the replicas of a service, it leads to the first one.
  private func publishedPorts(in cluster: MachineCluster) -> [UInt16: SocketAddress] {
    let ports = nodes.indices.flatMap { node in
      program(of: node).ports.map { ($0.published, SocketAddress(ip: cluster.ip(of: node), port: $0.target)) }
    }
    return Dictionary(ports) { first, _ in first }
  }

  /// The members are the initially present servers that clients use, and their peers that run the same command.
  package func group(nodes count: Int) -> GroupPlan {
    guard membership == nil else { return reportedGroup }
    let commands = clients.flatMap(\.setup.servers).map { program(of: $0).command }
    let servers = nodes.indices.filter { commands.contains(program(of: $0).command) }.map { NodeID(UInt32($0)) }
    var group = GroupPlan(members: servers.filter { !absent.contains($0) })
    group.spares = absent
    return group
  }

  /// The names of the nodes that clients may send requests to.
  private var targetNodes: [String] { clients.flatMap(\.setup.servers).distinct.map { nodes[$0] } }

  private func arrivals(of workload: Scenario.WorkloadPlan, namingServers: Bool) -> Arrivals<Generator> {
    let servers = targetNodes
    let client = clients[0].setup.client
    var arrivals = workload.arrivals(nodes: nodes.count) { $0 }
    let isStore = workload.operations.base is Register
    arrivals.source.adapt = { operation, number, choices in
      if isStore { operation.key = operation.key.map { .text("k\($0)") } }
      if !namingServers { operation.server = nil }
      guard namingServers, !client.isLongRunning else { return }
      let chosen = choices.choose(.clientServer, Entities(number), 0, below: UInt64(servers.count))
      let isUsed = client.operations[operation.function]?.namesServer ?? false
      operation.server = isUsed ? operation.server ?? servers[Int(chosen)] : nil
    }
    return arrivals
  }

  package func checker(_ scenario: Scenario, seed: UInt64) -> MachineChecker {
    var checker = MachineChecker()
    if hasServices { checker.serviceSettings = self }
    if membership != nil { checker.groupRecorder = GroupRecorder(scenario, healing: healing?.healer) }
    return checker
  }
}
