import FaultlinePrimitives

/// The use of one node's TCP port by a node of another role, or by the clients, as seen in a run without faults.
package struct Dependency: Hashable, Codable, Sendable {
  /// One of the calls that the caller makes again and again. It is identified by its position, so it may be encrypted.
  package struct Call: Hashable, Codable, Sendable {
    /// The name in reports, such as `INSERT INTO orders` or `call 4 of 5`.
    package let label: String
    /// In the baseline run, the call was the `nth` request after this many milliseconds of the scenario.
    package let afterMS: Int64
    package let nth: Int
    /// Whether the request is plain HTTP/1.
    package let isHTTP: Bool

    package init(label: String, afterMS: Int64, nth: Int, isHTTP: Bool) {
      self.label = label
      self.afterMS = afterMS
      self.nth = nth
      self.isHTTP = isHTTP
    }
  }

  /// The name of the calling node; nil for the clients.
  package let caller: String?
  package let callee: String
  package let port: UInt16
  /// The distinct calls, the most frequent first.
  package var calls: [Call] = []
  /// The rate of requests and connection attempts.
  package var attemptsPerSecond = 0.0
  /// Whether the caller has asked its name server for the callee.
  package var usesName = false
  /// Whether nothing depends on the callee's address.
  package var canCalleeMove = false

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
  /// Whether there is a caller, which has to recover from the fault by itself.
  package var testsRecovery: Bool { dependency != nil }

  /// Whether both targets are the same dependency, but for the node of its role.
  package func isLike(_ other: ExperimentTarget) -> Bool {
    replicas == other.replicas && callers == other.callers && dependency?.port == other.dependency?.port
  }
}

/// One way in which a dependency or a node can fail, tried in a run of its own.
package struct Experiment: Sendable {
  /// The order in which a hunt performs experiments.
  package enum Rank: Comparable, Sendable { case common, uncommon, singleCall(position: Int), variation }

  package enum Course: Sendable {
    case once
    /// The fault is injected several times, which exhausts a pool that loses a connection each time.
    case repeated
    /// The fault outlasts common limits on retries.
    case long
    /// The fault lasts for `hunt.longest_outage`. That is affordable only while the dependency is down and costs nothing.
    case longest
  }

  /// The name in the resilience matrix.
  package let name: String
  package let rank: Rank
  package let actions: [FaultAction]
  package let course: Course
  /// Faults that start together with `actions`, and end earlier.
  package var briefActions: [FaultAction] = []
  /// The time at which the faults must start; nil if any time will do.
  package var start: Nanoseconds?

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
        return sparesExempt && (allowedKinds.contains(action.kind) || !(action.fault is any HuntedFault))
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
