import FaultlineLanguage
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineWorld

/// Which nodes belong to the cluster, and how far it has started. All hosts of a run share the object.
///
/// A role starts when the roles in its `after` are done. It is done when its nodes are ready and its `init` has run. Then the `init` of
/// the whole cluster runs, the nodes pass their checks `after_init`, and the clients start.
final class ClusterLife {
  private struct Stage {
    enum State { case waiting, starting, initializing, done }

    let nodes: [Int]
    /// The indices of the stages that must be done before.
    let after: [Int]
    let job: ServerCommand?
    var state = State.waiting
  }

  private(set) var absent: Set<Int> = []
  /// The nodes that have been ready since they joined.
  private(set) var serving: Set<Int> = []
  private(set) var isReady = true
  private(set) var isInitialized = true
  /// Why the cluster cannot become ready; nil if it still can.
  private(set) var failure: String?
  /// One for each role, and a last one for the whole cluster.
  private var stages: [Stage] = []
  private var hosts: [Unmanaged<MachineHost>] = []
  private var limit = Nanoseconds.zero

  /// The life of a cluster that is ready at once.
  init() {}

  /// - Parameter hosts: own this object.
  init(_ settings: ServerSettings, hosts: [MachineHost]) {
    guard settings.hasStartUp else { return }
    self.hosts = hosts.map(Unmanaged.passUnretained)
    (isReady, isInitialized, limit) = (false, false, settings.readyWithin)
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

  /// The part of the simulation's plan; nil if the cluster is ready at once.
  var startUp: StartUp? {
    guard let all = stages.last?.nodes else { return nil }
    let late = stages.dropLast().filter { $0.state == .waiting }.flatMap(\.nodes)
    return StartUp(waiting: late + hosts.indices.dropFirst(all.count), limit: limit)
  }

  func setAbsence(of node: Int, to isAbsent: Bool) {
    if isAbsent {
      absent.insert(node)
      serving.remove(node)
    } else {
      absent.remove(node)
    }
  }

  private func host(_ index: Int) -> MachineHost { hosts[index].takeUnretainedValue() }
  private func present(in stage: Stage) -> [Int] { stage.nodes.filter { !absent.contains($0) } }
  private func isServing(_ stage: Stage) -> Bool { present(in: stage).allSatisfy { host($0).service == .ready } }

  /// Called after each step of a host, through which the simulation learns of what follows.
  func follow(_ current: MachineHost) {
    if !serving.contains(current.index), current.service == .ready { serving.insert(current.index) }
    guard !isReady, failure == nil else { return }
    while stages.indices.contains(where: { advance(stage: $0, telling: current.observer) }) {}
    guard let whole = stages.last, whole.state == .done else { return }
    if !exchange(&isInitialized, with: true) { current.observer.news += present(in: whole).map { .wakes($0) } }
    guard isServing(whole) else { return }
    isReady = true
    current.note("the cluster is ready")
    current.observer.news += hosts.indices.dropFirst(whole.nodes.count).map { .wakes($0) } + [.clusterIsReady]
    // The hosts now begin to scrape their servers, and to list their crash points.
    current.observer.news += present(in: whole).map { .wakes($0) }
    for index in whole.nodes { host(index).observer.awaitsCluster = false }
  }

  /// Returns whether the stage has changed.
  private func advance(stage index: Int, telling observer: MachineObserver) -> Bool {
    let (stage, nodes) = (stages[index], present(in: stages[index]))
    switch stage.state {
    case .waiting where stage.after.allSatisfy { stages[$0].state == .done }:
      stages[index].state = .starting
      observer.news += nodes.map { .wakes($0) }
    case .starting where isServing(stage):
      stages[index].state = .done
      guard let command = stage.job, let first = nodes.first else { break }
      stages[index].state = .initializing
      let task = CommandTask(Job(command, label: "init")) { [unowned self] host, error in
        stages[index].state = .done
        failure = error.map { "the cluster did not become ready: on \(host.name), the init command \($0)" }
      }
      host(first).tasks.append(task)
      observer.news.append(.wakes(first))
    default: return false
    }
    return true
  }

  /// Says what the start waits for; nil if the cluster is ready.
  var obstacle: String? {
    guard !isReady,
      let stage = stages.first(where: { $0.state == .starting || $0.state == .initializing }) ?? stages.last
    else { return nil }
    let nodes = present(in: stage).map(host)
    let start = "the cluster was not ready within \(Units.text(limit))"
    guard let node = stage.state == .initializing ? nodes.first : nodes.first(where: { $0.service != .ready })
    else {
      return start
    }
    let reason =
      stage.state == .initializing ? "the init command was still running" : node.obstacle ?? "it was down"
    let last = node.recentOutput.last.map { "; its last line was “\($0.prefix(300))”" } ?? ""
    return "\(start): on \(node.name), \(reason)\(last)"
  }
}

extension MachineHost {
  /// Why its server is not ready, or what has gone wrong with a command; nil if nothing is known.
  var obstacle: String? { lastError ?? (role as? ServerNode)?.obstacle(on: self) }
}
