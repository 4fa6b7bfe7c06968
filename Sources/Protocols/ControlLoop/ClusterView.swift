import FaultlinePrimitives

/// A consensus cluster as one control loop sees it. The view has the same form for simulated nodes, live nodes and
/// real servers, so one planner can manage all of them.
public struct ClusterView: Hashable, Sendable {
  public enum Role: String, Sendable { case voter, learner, spare }

  /// A member of the cluster, or a spare.
  public struct Member: Hashable, Sendable {
    private struct Value: Hashable, Sendable {
      let metric: Metric
      let value: Double
    }

    public let node: NodeID
    public let role: Role
    /// Whether the node responds to the loop.
    public let isReachable: Bool
    /// The names of the node's zone and rack, as far as it has them.
    public package(set) var domains: [String] = []
    /// Whether the node has all entries that were committed one cycle ago.
    public package(set) var isCaughtUp = false
    /// Whether the node is behind, but has received entries or a part of a snapshot since the last cycle.
    public package(set) var isCatchingUp = false
    /// The causes that the node's current sensor values indicate, including unconfirmed ones.
    public package(set) var symptoms: [Cause] = []

    /// Whether the node has responded to the loop or to another member since the last cycle.
    package var isAlive: Bool
    /// The index of the node's last log entry; nil if it is unknown.
    package var logIndex: UInt64?
    /// A number that changes whenever the node's process restarts; nil if it is unknown.
    package var incarnation: UInt64?
    /// Whether the program can tell if a renewal of the node's identity is hopeless, and has not found that yet.
    package var mayRenewIdentity = false
    private var values: [Value] = []

    package init(_ node: NodeID, _ role: Role, isReachable: Bool) {
      self.node = node
      self.role = role
      self.isReachable = isReachable
      isAlive = isReachable
    }

    public var isHealthy: Bool { isReachable && symptoms.isEmpty }

    /// The value of a sensor in the sensor's unit; 0 if it is not measured.
    public package(set) subscript(metric: Metric) -> Double {
      get { values.first { $0.metric == metric }?.value ?? 0 }
      set {
        if let index = values.firstIndex(where: { $0.metric == metric }) { values.remove(at: index) }
        if newValue > 0, newValue.isFinite { values.append(Value(metric: metric, value: newValue)) }
      }
    }
  }

  /// The voters, the learners and some of the spares.
  public package(set) var members: [Member]
  /// The leader; nil if the loop knows of none.
  public let leader: NodeID?
  /// The configured number of voters.
  public package(set) var size = 0
  /// The leader's commit index.
  package var commit: UInt64 = 0
  /// Whether the loop's own node has entries beyond `commit`.
  package var hasUncommittedEntries = false
  /// For how long most clients say that they have not been served.
  package var reportedOutage = Nanoseconds.zero
  /// Whether a configuration is joint or not yet committed.
  package var isChanging = false
  /// Whether a quorum also requires a leader. A loop outside of the cluster has no other evidence that the voters
  /// reach each other.
  package var needsLeader = false
  /// Whether `rebuild` can erase a node's data. Otherwise it only restores a node that has already lost its data.
  package var canWipeNodes = false

  package init(members: [Member], leader: NodeID?) {
    self.members = members
    self.leader = leader
  }

  public var voters: [Member] { members.filter { $0.role == .voter } }

  /// Whether a majority of the voters responds to the loop.
  public var hasQuorum: Bool {
    if needsLeader, leader == nil { return false }
    return members.count { $0.role == .voter && $0.isReachable } * 2 > members.count { $0.role == .voter }
  }

  public subscript(node: NodeID) -> Member? { members.first { $0.node == node } }
}
