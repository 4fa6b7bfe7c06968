import FaultlineConfiguration
import FaultlineEngine
import FaultlineObservation
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineScenarios
import FaultlineTestControl

/// Tracks cluster membership and startup progress. All hosts of a run share one instance.
///
/// A role starts when the roles in its `after` list are done, and is done when its nodes are ready and its `init`
/// has run. Then the cluster-wide `init` runs, the nodes pass their `after_init` checks, and
/// the clients start. A node with `depends_on` also waits for those nodes.
final class ClusterLifecycle: ClusterProgress {
  private struct Stage {
    enum State { case waiting, starting, initializing, done }

    let nodes: [Int]
    /// The indices of the stages that must complete before this one starts.
    let after: [Int]
    let job: ServerCommand?
    var state = State.waiting
  }

  private(set) var absent: Set<Int> = []
  /// The nodes that became ready at least once since they joined.
  private(set) var serving: Set<Int> = []
  private(set) var isReady = true
  private(set) var isInitialized = true
  /// The reason why the cluster cannot become ready, or nil if it still can.
  private(set) var failure: String?
  /// The startup stages: one per role, followed by one for the whole cluster.
  private var stages: [Stage] = []
  private var hosts: [Unmanaged<ClusterHost>] = []
  let volumes = RunVolumes()
  let control = NodeControl()
  private(set) var membership: TrueMembership?
  var healing: HealingRun?
  var suite: SuiteRun?
  let proxyChanges = ProxyChanges()
  private var limit = Nanoseconds.zero
  /// The `depends_on` conditions of each node that has not started yet.
  private var dependencies: [Int: [(node: Int, condition: ServerSettings.Program.Condition)]] = [:]
  /// The nodes whose one-off job completed at least once. These nodes count as ready while they restart.
  private var settled: Set<Int> = []
  private var jobs: Set<Int> = []

  /// Creates the lifecycle of a cluster that is ready immediately.
  init() {}

  /// Creates the startup stages from the settings.
  init(_ settings: ServerSettings) {
    control.variantNames = [Scenario.baseVariant] + settings.variantNames
    membership = settings.membershipSource.map(TrueMembership.init)
    guard settings.hasStartUp else { return }
    for (node, program) in settings.overrides
    where !program.dependencies.isEmpty && !settings.absent.contains(where: { $0.index == node }) {
      dependencies[node] = settings.nodes.enumerated().compactMap { other, name in
        program.dependencies[name].map { (other, $0) }
      }
    }
    jobs = Set(dependencies.values.joined().filter { $0.condition == .finished }.map(\.node))
    isReady = false
    isInitialized = false
    limit = settings.readyWithin
    let roles = Hosts.roles(of: settings.nodes)
    for role in roles {
      let nodes = settings.members(of: role)
      let programs = nodes.map(settings.program(of:))
      let after = programs.flatMap(\.after).compactMap(roles.firstIndex).filter { roles[$0] != role }
      let job = programs.lazy.compactMap(\.initialization).first
      stages.append(Stage(nodes: nodes, after: after, job: job, state: after.isEmpty ? .starting : .waiting))
    }
    stages.append(
      Stage(nodes: Array(settings.nodes.indices), after: Array(roles.indices), job: settings.initialization))
  }

  /// Registers the hosts that share this object. It does not retain them, because they own it.
  func register(_ hosts: [ClusterHost]) {
    precondition(self.hosts.isEmpty, "the hosts must be registered only once")
    self.hosts = hosts.map(Unmanaged.passUnretained)
  }

  /// The startup section of the simulation plan, or nil if the cluster is ready immediately.
  var startUp: StartUp? {
    guard let all = stages.last?.nodes else { return nil }
    let late = stages.dropLast().filter { $0.state == .waiting }.flatMap(\.nodes)
    return StartUp(waiting: late + dependencies.keys.sorted() + hosts.indices.dropFirst(all.count), limit: limit)
  }

  func setAbsence(of node: Int, to isAbsent: Bool) {
    if isAbsent {
      absent.insert(node)
      serving.remove(node)
    } else {
      absent.remove(node)
    }
  }

  /// Whether the node is a spare, a learner or a former member, and therefore need not serve clients.
  func isExcused(_ node: Int) -> Bool { membership?.isExcused(node) ?? false }
  func servesClients(_ node: Int) -> Bool { serving.contains(node) && !isExcused(node) }

  /// Returns the nodes that lists such as `${peers}` omit on the given host.
  func unlisted(for host: Int) -> Set<Int> {
    guard let membership else { return absent }
    let covered = membership.source.candidates.filter(membership.covers)
    return absent.subtracting(covered).union(covered.filter { membership.known[$0] == nil && $0 != host })
  }

  /// Creates the background tasks of a host's new incarnation. Only a server is observed, although a client inherits
  /// the settings of its servers.
  func tasks(on host: ClusterHost) -> [any HostTask] {
    let program = host.program
    var tasks: [any HostTask] = []
    if host.server != nil {
      if let metrics = program.metrics { tasks.append(Scraper(metrics, host.observations)) }
      tasks += ValueProbe.all(for: program.values, host.values) { [unowned host] in host.service == .ready }
      if let port = program.controlPort { tasks.append(ControlEndpoint(port: port, control)) }
    }
    if let toxiproxy = program.toxiproxy, !program.isClient { tasks.append(Toxiproxy(toxiproxy, proxyChanges)) }
    if program.exportsTraces { tasks.append(TraceReceiver(host.observations)) }
    if let membership, membership.source.candidates.contains(host.index) {
      tasks.append(MembershipProbe(membership))
    }
    if let healing, healing.settings.node == host.name { tasks.append(HealingTask(healing, on: host)) }
    return tasks
  }

  /// Returns whether `node` is a one-time job, meaning that another node waits for it to finish.
  func isJob(_ node: Int) -> Bool { jobs.contains(node) }

  /// The reasons why the run is inconclusive, one sentence each.
  var inconclusiveReasons: [String] {
    let isOver = stages.last?.nodes.allSatisfy { host($0).history.hasFinished } ?? false
    return isOver ? ["all nodes had finished before the end of the run"] : []
  }

  /// Marks a one-off job as completed and continues the cluster's startup. This must happen immediately, because
  /// the host's simulation step ends when the job exits.
  func settle(_ job: ClusterHost) {
    settled.insert(job.index)
    advanceStartup(job)
  }

  var allHosts: [ClusterHost] { hosts.indices.map(host) }
  private func host(_ index: Int) -> ClusterHost { hosts[index].takeUnretainedValue() }

  /// Whether a program is running on any host that mounts the volume.
  func isInUse(_ volume: SharedVolume) -> Bool {
    allHosts.contains { host in
      host.role != nil && host.context.disk?.shared.contains { $0 === volume } == true
        && host.context.processes.machine?.processes.isEmpty == false
    }
  }
  private func present(in stage: Stage) -> [Int] { stage.nodes.filter { !absent.contains($0) } }
  private func isServing(_ stage: Stage) -> Bool {
    present(in: stage).allSatisfy { host($0).service == .ready || settled.contains($0) }
  }

  /// Advances the cluster's startup after the host `current` has taken a step. Any resulting events are reported to
  /// the simulation through that host's observer.
  func advanceStartup(_ current: ClusterHost) {
    if !serving.contains(current.index), current.service == .ready { serving.insert(current.index) }
    guard !isReady, failure == nil else { return }
    while stages.indices.contains(where: { advance(stage: $0, telling: current.context.observer) }) {}
    for node in dependencies.keys.sorted() where awaited(by: node) == nil {
      guard stages.first(where: { $0.nodes.contains(node) })?.state != .waiting else { continue }
      dependencies[node] = nil
      current.context.observer.notifications.append(.wakes(node))
    }
    guard let whole = stages.last, whole.state == .done else { return }
    if !exchange(&isInitialized, with: true) {
      current.context.observer.notifications += present(in: whole).map { .wakes($0) }
    }
    guard isServing(whole) else { return }
    isReady = true
    // Entry points take the place of `setup`, and do not expect a power loss right afterward.
    for node in whole.nodes.map(host) where node.context.processes.image?.container != nil {
      node.context.disk?.syncAll()
    }
    current.context.log.note("the cluster is ready")
    current.context.observer.notifications +=
      hosts.indices.dropFirst(whole.nodes.count).map { .wakes($0) } + [.clusterIsReady]
    // Wake the hosts so that they start scraping metrics and recording crash points.
    current.context.observer.notifications += present(in: whole).map { .wakes($0) }
    for index in hosts.indices { host(index).context.observer.awaitsCluster = false }
  }

  /// Returns the first dependency that prevents `node` from starting.
  private func awaited(by node: Int) -> Int? {
    dependencies[node]?.first { other, condition in
      switch condition {
      case .started: host(other).history.firstStart == nil
      case .ready: host(other).service != .ready
      case .finished: !host(other).history.hasFinished
      }
    }?.node
  }

  /// Moves a stage to its next state if possible. Returns whether the state changed.
  private func advance(stage index: Int, telling observer: MachineObserver) -> Bool {
    let stage = stages[index]
    let nodes = present(in: stages[index])
    switch stage.state {
    case .waiting where stage.after.allSatisfy { stages[$0].state == .done }:
      stages[index].state = .starting
      observer.notifications += nodes.filter { dependencies[$0] == nil }.map { .wakes($0) }
    case .starting where isServing(stage):
      stages[index].state = .done
      guard let command = stage.job, let first = nodes.first else { break }
      stages[index].state = .initializing
      let task = CommandTask(RepeatingCommand(command, label: "init")) { [unowned self] error in
        stages[index].state = .done
        failure = error.map { "the cluster did not become ready: on \(host(first).name), the init command \($0)" }
        return true
      }
      host(first).context.tasks.append(task)
      observer.notifications.append(.wakes(first))
    default: return false
    }
    return true
  }

  /// A description of what is blocking startup, or nil if the cluster is ready.
  var notReadyReason: String? {
    guard !isReady,
      let stage = stages.first(where: { $0.state == .starting || $0.state == .initializing }) ?? stages.last
    else { return nil }
    let nodes = present(in: stage).map(host)
    let start = "the cluster was not ready within \(Units.text(limit))"
    guard var node = stage.state == .initializing ? nodes.first : nodes.first(where: { $0.service != .ready })
    else { return start }
    while let other = awaited(by: node.index) { node = host(other) }
    let state = node.service == .ready ? "the command had not finished" : "it was down"
    let reason = stage.state == .initializing ? "the init command was still running" : node.notReadyReason ?? state
    let last = node.context.log.output.recent.last.map { "; its last line was “\($0.prefix(300))”" } ?? ""
    return "\(start): on \(node.name), \(reason)\(last)"
  }
}
