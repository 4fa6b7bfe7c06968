import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineScenarios
import FaultlineWorkloads
import FaultlineWorld

/// The settings of the program `raft-kv`.
package struct RaftSettings: Hashable, Sendable {
  /// The rules with which nodes begin, unless `randomises` is true.
  package var rules: Rules
  /// The maximum number of client sessions that the store keeps open.
  package var sessions: Int
  /// Whether each seed chooses its own limits and timeouts at random, the latter around those of `rules`, and may switch
  /// some rules off.
  package var randomises: Bool
  /// nil if servers take no snapshots.
  package var snapshots: SnapshotSettings?
  /// Whether each seed also chooses the snapshot settings at random.
  package var drawsSnapshots: Bool
  /// The highest wire version of messages that a server sends, unless `ownVersions` has one for it.
  package var wireVersion: WireVersion
  /// Nodes whose highest wire version differs from the group's at the start, in the order of their numbers.
  package var ownVersions: [OwnVersion] = []
  /// Other settings with which nodes may be restarted.
  package var variants: [Variant] = []
  /// The initial voters of the group, in ascending order; nil for all nodes.
  package var voters: [NodeID]?
  package var begin = Begin()
  package var election = ElectionMeasure()

  package struct Variant: Hashable, Sendable {
    package var name: String
    package var rules: Rules
    /// nil if each node keeps the version with which it began.
    package var wireVersion: WireVersion?
  }

  package struct OwnVersion: Hashable, Sendable {
    package var node: NodeID
    package var wireVersion: WireVersion
  }

  package init(
    rules: Rules = .standard, sessions: Int = 1_024, randomises: Bool = false,
    snapshots: SnapshotSettings? = .standard, drawsSnapshots: Bool = false, wireVersion: WireVersion = .newest
  ) {
    self.rules = rules
    self.sessions = sessions
    self.randomises = randomises
    self.snapshots = snapshots
    self.drawsSnapshots = drawsSnapshots
    self.wireVersion = wireVersion
  }
}

extension RaftSettings: VariedSettings, DrawnSettings {
  /// Its checker sees the log of each server after each step.
  package func finalReads(of workload: any Workload) -> FinalReads { .never }

  package static let about = ProgramDescription(
    "raft-kv", section: "raft",
    roles: [
      .init("leader", tag: "leader"), .init("follower", tag: "follower"),
      .init("followers", tag: "follower", selectsAll: true), .init("candidate", tag: "candidate"),
    ],
    faults: [MembershipCommand.self, LeadershipTransfer.self],
    client: ClientDescription(
      KVRequests.functions, standard: "register", keys: ["reads", "value_size", "sessions", "retry"]),
    measures: ownMeasures, marks: ownMarks)

  package var variantNames: [String] { variants.map(\.name) }

  package func without(node: Int) -> RaftSettings? {
    func moved(_ host: NodeID) -> NodeID? {
      host.index == node ? nil : host.index > node ? NodeID(host.rawValue - 1) : host
    }
    var raft = self
    // If no voter is left, all nodes are voters.
    raft.voters = voters.map { $0.compactMap(moved) }.flatMap { $0.isEmpty ? nil : $0 }
    raft.begin.leader = begin.leader.flatMap(moved)
    if case .each(var lengths) = begin.logs {
      lengths.remove(at: node)
      raft.begin.logs = .each(lengths)
    }
    raft.ownVersions = ownVersions.compactMap { own in
      moved(own.node).map { OwnVersion(node: $0, wireVersion: own.wireVersion) }
    }
    return raft
  }

  package func drawn(by seed: UInt64, in scenario: Scenario) -> RaftSettings {
    var raft = self
    raft.rules = rules(seed: seed, keepsLeaders: scenario.keepsLeaders)
    raft.snapshots = snapshots(seed: seed)
    raft.randomises = false
    raft.drawsSnapshots = false
    return raft
  }

  package func lengths(seed: UInt64) -> [Distribution] { [rules(seed: seed).timing.electionTimeout] }

  package static var simplifications: [@Sendable (inout RaftSettings) -> Void] {
    [
      { $0.variants = [] }, { $0.ownVersions = [] }, { $0.reset(to: RaftSettings()) },
      {
        $0.reset(
          to: RaftSettings(
            rules: $0.rules, randomises: $0.randomises, snapshots: $0.snapshots, drawsSnapshots: $0.drawsSnapshots,
            wireVersion: $0.wireVersion))
      },
      { ($0.snapshots, $0.drawsSnapshots) = (nil, false) }, { $0.wireVersion = .newest },
      { $0.rules.limits = RaftSettings().rules.limits },
    ]
  }
}

extension RaftSettings {
  /// Replaces the settings of the group. What single nodes and variants change, and what is measured, stays as it is,
  /// because a failure may be about that.
  fileprivate mutating func reset(to settings: RaftSettings) {
    var settings = settings
    settings.variants = variants
    settings.ownVersions = ownVersions
    settings.election = election
    self = settings
  }
}

extension Scenario.Cluster {
  /// The settings of `raft-kv`; nil if another program runs.
  package var raft: RaftSettings? { program.settings as? RaftSettings }
}
