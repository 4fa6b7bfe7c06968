/// The history of a consensus group: its members, its leaders, and what its control loop did. All lists are in
/// chronological order.
package struct GroupRecord: Hashable, Sendable, Codable {
  package struct Membership: Hashable, Sendable, Codable {
    package let atNS: Int64
    package let voters: [String]
    /// The old voters of a joint configuration, whose majority is also required; otherwise empty.
    package let outgoing: [String]
    package let learners: [String]

    private enum CodingKeys: String, CodingKey {
      case atNS = "at_ns"
      case voters, outgoing, learners
    }

    package init(atNS: Int64, voters: [String], outgoing: [String] = [], learners: [String] = []) {
      self.atNS = atNS
      self.voters = voters
      self.outgoing = outgoing
      self.learners = learners
    }
  }

  package struct Leader: Hashable, Sendable, Codable {
    package let atNS: Int64
    /// The leader from this time on; nil if there is none.
    package let node: String?

    private enum CodingKeys: String, CodingKey {
      case atNS = "at_ns"
      case node
    }

    package init(atNS: Int64, node: String?) {
      self.atNS = atNS
      self.node = node
    }
  }

  /// A refused request of the policy, or an alert for an operator.
  package struct Notice: Hashable, Sendable, Codable {
    package let atNS: Int64
    /// The node that runs the loop.
    package let node: String
    /// The remediation that was refused, or the cause of the alert.
    package let name: String
    package let subject: String
    package let reason: String

    private enum CodingKeys: String, CodingKey {
      case atNS = "at_ns"
      case node, name, subject, reason
    }

    package init(atNS: Int64, node: String, name: String, subject: String, reason: String) {
      self.atNS = atNS
      self.node = node
      self.name = name
      self.subject = subject
      self.reason = reason
    }
  }

  /// What only the program can tell about a node.
  package enum Condition: Hashable, Sendable {
    case intact
    /// A fault has destroyed data that the node has not recovered yet.
    case damaged
    /// The host is up, but its server does not run.
    case stopped
  }

  package struct ConditionChange: Hashable, Sendable {
    package let atNS: Int64
    package let node: String
    package let condition: Condition

    package init(atNS: Int64, node: String, condition: Condition) {
      self.atNS = atNS
      self.node = node
      self.condition = condition
    }
  }

  /// A period in which a node lacked entries that had been committed long before.
  package struct Lag: Hashable, Sendable {
    package let node: Int
    package let fromNS: Int64
    package var untilNS = Int64.max

    package init(node: Int, fromNS: Int64) {
      self.node = node
      self.fromNS = fromNS
    }
  }

  /// The configured number of voters.
  package let size: Int
  /// The committed configurations, beginning with the initial one.
  package var memberships: [Membership]
  package var leaders: [Leader] = []
  package var refusals: [Notice] = []
  package var alerts: [Notice] = []

  // The following properties are not encoded.

  /// The incidents of the group's loop. A summary lists them in its own `incidents`.
  package var incidents: [RunSummary.Incident] = []
  /// The configurations at the time when they first entered a log. In Raft, they apply before they are committed.
  package var proposals: [Membership] = []
  package var conditions: [ConditionChange] = []
  package var lags: [Lag] = []

  private enum CodingKeys: String, CodingKey { case size, memberships, leaders, refusals, alerts }

  package init(voters: [String]) {
    size = voters.count
    memberships = [Membership(atNS: 0, voters: voters)]
  }
}
