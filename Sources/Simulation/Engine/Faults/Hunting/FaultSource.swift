import FaultlinePrimitives

/// The properties of a scenario that decide which faults a hunt may inject.
package struct FaultSpace: Sendable {
  package let hosts: Hosts
  package var hasDatagrams = false
  /// Whether clients hold state, such as a lock, between operations, so that pausing them matters.
  package var clientsHoldState = false
  /// Whether faults must leave the clients alone, because the scenario limits outages.
  package var sparesClients = false
  /// Whether all faults of a run target the same minority of the nodes.
  package var targetsMinority = false
  /// Whether some nodes must not be targeted.
  package var hasExemptNodes = false
  /// Whether programs under test depend on each other, so that the faults of services are of interest.
  package var hasServices = false
  /// Whether an expectation needs to know when a majority is up and connected, which only some kinds can tell.
  package var tracksMajority = false
  /// Whether the clients can send bursts of writes to any node without invalidating a check.
  package var allowsBursts = false
  /// The maximum clock drift, in parts per million.
  package var drift: Int64 = 0

  package init(hosts: Hosts) { self.hosts = hosts }

  package var isReal: Bool { hosts.program.isReal }
  /// Whether there is only one node, so that network faults can affect only client traffic.
  package var isSingleNode: Bool { hosts.nodes.count == 1 }
}

/// What a kind of fault needs to generate itself in one run of a hunt.
package struct FaultSource {
  package let space: FaultSpace
  package let draws: Draws
  /// The nodes that faults may target. Never empty.
  package let victims: [NodeID]
  /// The typical duration of a fault in this run.
  package var timeScale = Nanoseconds.zero
  /// The largest allowed jump of a clock; zero if the run has used up its clock error.
  package var clockStep = Nanoseconds.zero
  /// The glob of each file that the program has written, with its number of writes in one run, the highest first.
  package var writtenFiles: [(path: String, count: Int)] = []
  /// The first of `writtenFiles`, which usually hold the clients' data.
  package var busiestFiles: [String] { writtenFiles.prefix(Self.maxBusiestFiles).map(\.path) }
  private static let maxBusiestFiles = 3
  /// The dependencies that the baseline run has shown, and the nodes on which nothing depends.
  package var targets: [ExperimentTarget] = []
  /// The keys of the fault kinds that the run may use.
  package var allowedKinds: [String] = []

  package init(_ space: FaultSpace, victims: [NodeID], _ draws: Draws) {
    precondition(!victims.isEmpty, "a hunt needs a node to target")
    self.space = space
    self.victims = victims
    self.draws = draws
  }

  /// All clients except the first, which can then get ahead of the others. Requires at least two clients.
  package var laterClients: Selector {
    .hosts((1..<space.hosts.clients).map { NodeID(UInt32(space.hosts.nodes.count + $0)) })
  }

  /// Returns `target`, or sometimes several nodes.
  package func widened(_ target: Selector) -> Selector {
    guard victims.count > 1, draws.happens(.targetsSeveral) else { return target }
    return space.hasExemptNodes ? .hosts(victims) : draws.one(of: [.all, .majority, .some])
  }

  /// Returns a random set of one-way links to or from `target`.
  package func links(of target: Selector) -> (from: Selector, to: Selector) {
    let hasClients = space.hosts.clients > 0
    let clients: Selector = hasClients && !space.sparesClients ? .clients : .others
    var other = draws.one(of: [.others, .others, .others, clients, .random, .random])
    if target == .all, other == .others { other = .random }
    if space.isSingleNode { other = clients }
    return draws.one(of: [(target, other), (other, target)])
  }

  /// Returns the worst drift for leases: the slowest allowed clock on `target`, and the fastest on all other nodes.
  package func drift(on target: Selector) -> [FaultAction] {
    let slow = FaultAction.clock(target, .drift(-space.drift))
    return space.hasExemptNodes ? [slow] : [.clock(.all, .drift(space.drift)), slow]
  }
}
