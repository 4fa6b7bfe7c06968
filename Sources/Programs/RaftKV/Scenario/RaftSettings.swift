import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineEngine
import FaultlineHealing
import FaultlineNode
import FaultlineOutcomes
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineScenarios
import FaultlineWorkloads

/// The settings of the program `raft-kv`.
package struct RaftSettings: Hashable, Sendable {
  /// The Raft protocol options that nodes start with. If `randomizes` is true, they are varied for each seed.
  package var rules: Rules
  /// The maximum number of client sessions that the store keeps open.
  package var sessions: Int
  /// Whether each seed randomizes the size limits, varies the timeouts, and may disable protocol extensions.
  package var randomizes: Bool
  /// The snapshot settings, or nil if snapshots are disabled.
  package var snapshots: SnapshotSettings?
  /// Whether each seed also chooses the snapshot settings at random.
  package var randomizesSnapshots: Bool
  /// The highest wire version that a server uses.
  package var wireVersion: WireVersion
  /// The selected extensions. Setting one also updates `rules`.
  var electionPolicy = ExtensionChoice(builtIn: .electionPolicy) {
    didSet { rules.electionPolicy = electionPolicy.value as? any ElectionPolicy }
  }
  var quorums = ExtensionChoice(builtIn: .quorums) {
    didSet { rules.quorumSystem = quorums.value as? any QuorumSystem }
  }
  /// The settings in which nodes differ from the cluster. Never iterated without sorting.
  package var nodeOverrides: [NodeID: RaftOverride] = [:]
  /// The names that the parameters of an extension can refer to.
  var nodeNames: [String] {
    get { names.all }
    set { names.all = newValue }
  }
  private var names = NodeNames()
  /// Alternative settings that nodes can be restarted with.
  package var variants: [Variant] = []
  /// The initial voters of the group, in ascending order, or nil if every node is a voter.
  package var voters: [NodeID]?
  /// The settings of the control loop; nil if the cluster does not heal itself.
  package var healing: ClusterHealingSettings?
  package var scoring = ServiceScoring()
  /// The CPU time of each client request; nil for the default.
  package var requestWork: Nanoseconds?
  package var begin = Begin()
  package var election = ElectionMeasure()

  package struct Variant: Hashable, Sendable {
    package var name: String
    package var override: RaftOverride
  }

  /// The names belong to the cluster, so they do not make its Raft settings unequal.
  private struct NodeNames: Hashable, Sendable {
    var all: [String] = []

    static func == (left: Self, right: Self) -> Bool { true }
    func hash(into hasher: inout Hasher) {}
  }

  package init(
    rules: Rules = .standard, sessions: Int = 1_024, randomizes: Bool = false,
    snapshots: SnapshotSettings? = .standard, randomizesSnapshots: Bool = false, wireVersion: WireVersion = .newest
  ) {
    self.rules = rules
    self.sessions = sessions
    self.randomizes = randomizes
    self.snapshots = snapshots
    self.randomizesSnapshots = randomizesSnapshots
    self.wireVersion = wireVersion
  }
}

extension RaftSettings: OverridableSettings, RandomizedSettings, PolicySettings {
  /// Returns `.never`: final reads are unnecessary, because the checker inspects each server's log after every
  /// step.
  package func finalReads(of workload: any Workload) -> FinalReads { .never }

  package static let about = ProgramDescription(
    "raft-kv", section: "raft",
    roles: [
      .init("leader", tag: "leader"), .init("follower", tag: "follower"),
      .init("followers", tag: "follower", selectsAll: true), .init("candidate", tag: "candidate"),
    ],
    faults: [MembershipCommand.self, LeadershipTransfer.self],
    client: ClientDescription(
      KVRequests.functions, defaultWorkload: "register", keys: ["reads", "value_size", "sessions", "retry"]),
    measures: ownMeasures, marks: ownMarks)

  package var usesResources: Bool { requestWork != .zero || overrides("work") }
  /// Includes the cluster's command even if all nodes override it, so that a broken program never passes.
  package var policyCommands: [PolicyCommand] { ([self] + mix.servers).compactMap(\.healing?.command).distinct }
  package var scoreReferences: ScoreReferences? {
    // Such a server would keep its own policy in every run.
    guard !allOverrides.contains(where: \.setsHealingPolicy) else { return nil }
    var references = ScoreReferences(policyKey: "cluster.raft.healing.policy", included: Policy.included)
    // The safeguards make almost any choice from the playbook work, so following it must not earn points.
    references.fixed = [.guarded]
    return references
  }
  package var startsProcesses: Bool { !policyCommands.isEmpty }

  package var additionalRoles: [ProgramTraits.Role] {
    mix.healing == nil ? [] : ["voter", "learner", "spare"].map { .init($0, tag: $0) }
  }

  package var variantNames: [String] { variants.map(\.name) }

  package func without(node: Int) -> RaftSettings? {
    func moved(_ host: NodeID) -> NodeID? {
      host.index == node ? nil : host.index > node ? NodeID(host.rawValue - 1) : host
    }
    // The parameters of an extension may depend on the nodes, and so do these overrides.
    guard !usesExtensions, !overrides("voters"), !overrides("initial_state") else { return nil }
    var raft = self
    // If no voter is left, all nodes are voters.
    raft.voters = voters.map { $0.compactMap(moved) }.flatMap { $0.isEmpty ? nil : $0 }
    raft.begin.leader = begin.leader.flatMap(moved)
    if case .each(var lengths) = begin.logs {
      lengths.remove(at: node)
      raft.begin.logs = .each(lengths)
    }
    if node < nodeNames.count { raft.nodeNames.remove(at: node) }
    raft.nodeOverrides = Dictionary(
      uniqueKeysWithValues: nodeOverrides.compactMap { node, override in moved(node).map { ($0, override) } })
    return raft
  }

  package func drawn(by seed: UInt64, in scenario: Scenario) -> RaftSettings {
    // The cluster's values cannot describe servers of which only some are randomized.
    overrides("randomize") ? self : withDrawnValues(seed: seed, in: scenario)
  }

  func withDrawnValues(seed: UInt64, in scenario: Scenario) -> RaftSettings {
    var raft = self
    raft.rules = rules(seed: seed, keepsLeaders: scenario.keepsLeaders)
    raft.snapshots = snapshots(seed: seed)
    raft.randomizes = false
    raft.randomizesSnapshots = false
    return raft
  }

  package func lengths(seed: UInt64) -> [Distribution] {
    // Fixing the draws of one distribution would change a run in which servers use others.
    let isUniform = !usesExtensions && !nodeOverrides.values.contains(where: \.changesRules)
    return isUniform ? [rules(seed: seed).timing.electionTimeout] : []
  }

  private var usesExtensions: Bool {
    quorums.value != nil || electionPolicy.value != nil || overrides("quorums") || overrides("election_policy")
  }

  /// Returns whether any node or variant sets the key.
  private func overrides(_ key: String) -> Bool { allOverrides.contains { $0.sets(key) } }

  private var allOverrides: [RaftOverride] { nodeOverrides.values + variants.map(\.override) }

  package static var simplifications: [@Sendable (inout RaftSettings) -> Void] {
    [
      { $0.variants = [] }, { $0.nodeOverrides = [:] }, { $0.reset(to: RaftSettings()) },
      {
        $0.reset(
          to: RaftSettings(
            rules: $0.rules, randomizes: $0.randomizes, snapshots: $0.snapshots,
            randomizesSnapshots: $0.randomizesSnapshots,
            wireVersion: $0.wireVersion))
      },
      {
        $0.snapshots = nil
        $0.randomizesSnapshots = false
      },
      { $0.wireVersion = .newest },
      { $0.rules.limits = RaftSettings().rules.limits },
    ]
  }
}

extension RaftSettings {
  /// Replaces the group's settings during shrinking. Keeps overrides, extensions and the election measure,
  /// because the failure being reproduced may depend on them.
  fileprivate mutating func reset(to settings: RaftSettings) {
    var settings = settings
    settings.variants = variants
    settings.nodeOverrides = nodeOverrides
    settings.nodeNames = nodeNames
    // An override of the heartbeat or the election timeout is valid only with the other's present value.
    if !variants.isEmpty || !nodeOverrides.isEmpty { settings.rules.timing = rules.timing }
    settings.electionPolicy = electionPolicy
    settings.quorums = quorums
    settings.election = election
    settings.healing = healing
    settings.scoring = scoring
    if mix.healing != nil || usesExtensions { settings.voters = voters }
    self = settings
  }
}

extension Scenario.Cluster {
  /// The settings of `raft-kv`; nil if another program runs.
  package var raft: RaftSettings? { program.settings as? RaftSettings }
}
