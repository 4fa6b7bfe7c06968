import FaultlinePrimitives

/// The use of one node's TCP port by a node of another role, or by the clients, as seen in a run without faults.
package struct Dependency: Hashable, Codable, Sendable {
  /// The name of the calling node; nil for the clients.
  package let caller: String?
  package let callee: String
  package let port: UInt16
  /// The first words of each distinct request, such as `INSERT INTO orders`, the most frequent first.
  package var calls: [String] = []
  /// The rate of requests and connection attempts.
  package var attemptsPerSecond = 0.0
  /// Whether the caller outlives its errors. Most clients are replaced after an error, so they need not recover.
  package var mustRecover = false
  /// Whether the caller has asked its name server for the callee.
  package var usesName = false
  /// Whether nothing depends on the callee's address.
  package var canCalleeMove = false
  /// Whether the requests are plain HTTP/1.
  package var speaksHTTP = false

  package init(caller: String?, callee: String, port: UInt16) {
    self.caller = caller
    self.callee = callee
    self.port = port
  }

  /// A name such as `api → db:5432`.
  package var name: String { "\(caller ?? "clients") → \(callee):\(port)" }
}

/// What an experiment is performed on: a dependency, or a node on which nothing depends.
package struct ExperimentTarget: Sendable {
  package let node: NodeID
  package let dependency: Dependency?
  /// The hosts that use the dependency.
  package let callers: [NodeID]
  /// The nodes that have the role of `node`.
  package let replicas: [NodeID]

  /// Returns nil if the scenario has no host with one of the names.
  package init?(node name: String, _ dependency: Dependency?, in hosts: Hosts) {
    guard let node = hosts.number(of: name) else { return nil }
    self.node = node
    self.dependency = dependency
    replicas = hosts.nodes(ofRole: Hosts.role(of: name)) ?? [node]
    let clients = (0..<hosts.clients).map { NodeID(UInt32(hosts.nodes.count + $0)) }
    callers = dependency?.caller.map { [hosts.number(of: $0)].compactMap(\.self) } ?? clients
    guard dependency == nil || !callers.isEmpty else { return nil }
  }

  package var nodeSelector: Selector { .hosts([node]) }
  package var callerSelector: Selector { dependency?.caller == nil ? .clients : .hosts(callers) }
  /// Whether there is a caller that has to recover from the fault by itself.
  package var testsRecovery: Bool { dependency?.mustRecover == true }
}

/// One way in which a dependency or a node can fail, tried in a run of its own.
package struct Experiment: Sendable {
  /// The order in which a hunt performs experiments.
  package enum Rank: Comparable, Sendable { case common, uncommon, singleCall, variation }

  package enum Course: Sendable {
    case once
    /// The fault is injected several times, which exhausts a pool that loses a connection each time.
    case repeated
    /// The fault lasts for `hunt.longest_outage`.
    case long
  }

  /// The name in the resilience matrix.
  package let name: String
  package let rank: Rank
  package let actions: [FaultAction]
  package let course: Course
  /// Faults that start together with `actions`, and end earlier.
  package var briefActions: [FaultAction] = []

  package init(_ name: String, _ rank: Rank, _ actions: FaultAction..., course: Course = .once) {
    self.name = name
    self.rank = rank
    self.actions = actions
    self.course = course
  }
}

extension FaultSource {
  /// Returns the experiments of a fault kind that the scenario allows on a target.
  package func experiments(of kind: any HuntedFault.Type, on target: ExperimentTarget, lasting length: Nanoseconds)
    -> [Experiment]
  {
    guard victims.contains(target.node) else { return [] }
    return kind.experiments(on: target, lasting: length).filter { experiment in
      (experiment.actions + experiment.briefActions).allSatisfy { action in
        let hosts = action.fault is any HostFault ? action.sides.joined() : [].joined()
        let sparesExempt = hosts.allSatisfy { victims.contains($0) || $0.index >= space.hosts.nodes.count }
        return sparesExempt && allowedKinds.contains(action.kind)
      }
    }
  }

  /// Returns the faults of a random experiment, on `node` if it has one. Empty if the scenario has none.
  package func randomExperiment(of kind: any HuntedFault.Type, near node: Selector, lasting length: Nanoseconds)
    -> [FaultAction]
  {
    func candidates(_ targets: [ExperimentTarget]) -> [Experiment] {
      targets.flatMap { experiments(of: kind, on: $0, lasting: length) }.filter { $0.course == .once }
    }
    let near = candidates(targets.filter { $0.nodeSelector == node })
    let all = near.isEmpty ? candidates(targets) : near
    return all.isEmpty ? [] : draws.one(of: all).actions
  }
}
