import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives

/// How to read the members and the leader of a consensus cluster from its values.
package struct MembershipSettings: Hashable, Sendable {
  /// How often the checker reads the membership on each node.
  package static let interval = Nanoseconds.milliseconds(500)

  /// The role of the members and spares, which is that of the first node.
  package var role = ""
  // The names of values.
  package var leader = ""
  package var logIndex = ""
  package var members = ""
  // The fields of a member.
  var addressField: String?
  var idField: String?
  var learnerField: String?
  var voterField: String?

  /// The names of the values by key. The list comes last, so that it is at least as new as the log index.
  package var valueNames: KeyValuePairs<String, String> {
    ["log_index": logIndex, "leader": leader, "members": members]
  }

  package static func keys(_ nodes: [String]) -> Section<Self> {
    Section(
      "The `values` that describe a consensus cluster. Clients and checks then follow its membership.",
      Self(role: Hosts.roles(of: nodes).first ?? "")
    ) {
      Key("leader", \.leader, .text, "The value with the leader's ID, name or address.").required
      Key("log_index", \.logIndex, .text, "The value with the index of the last applied log entry.").required
      Key("members", \.members, .text, "The value with the JSON list of members.").required
      Key("address", \.addressField, .text, "The field of a member that contains its node's name or IP address.")
        .otherwise("the whole member")
      Key("id", \.idField, .text, "The field with a member's ID.").otherwise("the name of the node")
      Key("learner", \.learnerField, .text, "The field that is true for a member without a vote.")
      Key("voter", \.voterField, .text, "The field that is true for a member with a vote.")
    }
  }
}

/// Where a checker or a manager finds the membership.
package struct MembershipSource {
  package let settings: MembershipSettings
  /// The values to read, in order.
  package let values: [(name: String, source: ValueSource)]
  /// The nodes that are members or can become members.
  package let candidates: [Int]

  package init(_ settings: MembershipSettings, _ sources: [String: ValueSource], candidates: [Int]) {
    self.settings = settings
    self.candidates = candidates
    values = settings.valueNames.compactMap { _, name in sources[name].map { (name, $0) } }
  }
}
