import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives

/// How to read the members and the leader of a consensus cluster from its JSON API.
struct MembershipSettings: Hashable, Sendable {
  /// How often the checker reads the membership on each node.
  static let interval = Nanoseconds.milliseconds(500)

  /// The role of the members and spares, which is that of the first node.
  var role = ""
  var statusRequest = HTTPRequest()
  var leaderField = ""
  var logIndexField = ""
  var membersRequest = HTTPRequest()
  var listField: String?
  var addressField: String?
  var idField: String?
  var learnerField: String?
  var voterField: String?

  static func keys(_ nodes: [String]) -> Section<Self> {
    let request = Placeholders(nodes: nodes, extraNames: ["node"]).request.checked {
      request, field throws(ScenarioError) in
      if request.host != "${node}" { throw field.mismatch(expected: "a request to the host ${node}") }
    }
    let status = Section("The request that returns the state of one server as JSON.", Self()) {
      Key("request", \.statusRequest, request, "The request, such as `GET http://${node}:8080/status`.").required
      Key("leader", \.leaderField, .text, "The field with the leader's ID, name or address.").required
      Key("log_index", \.logIndexField, .text, "The field with the index of the last applied log entry.").required
    }
    let members = Section("The request that returns the members as JSON.", Self()) {
      Key("request", \.membersRequest, request, "The request, such as `GET http://${node}:8080/members`.").required
      Key("list", \.listField, .text, "The field with the list of members.").otherwise("the whole response")
      Key("address", \.addressField, .text, "The field of a member that contains its node's name or IP address.")
        .otherwise("the whole member")
      Key("id", \.idField, .text, "The field with a member's ID.").otherwise("the name of the node")
      Key("learner", \.learnerField, .text, "The field that is true for a member without a vote.")
      Key("voter", \.voterField, .text, "The field that is true for a member with a vote.")
    }
    return Section(
      "How to read the members and the leader of a consensus cluster. Clients and checks then follow the membership.",
      Self(role: Hosts.roles(of: nodes).first ?? "")
    ) {
      Key("status", within: status).required
      Key("members", within: members).required
    }
  }
}
