import FaultlineConfiguration
import FaultlineNode
import FaultlineRuntime
import FaultlineSockets

/// What one server reports about its cluster.
package struct MembershipReading {
  package struct Member: Equatable {
    package let node: Int
    package let id: String
    package let isVoter: Bool
  }

  /// The index of the last applied entry; nil if the server did not report its status.
  package var logIndex: UInt64?
  var claimsLeadership = false
  /// The members in node order; nil if the server did not list them, as is common for a learner.
  package var members: [Member]?
  /// The reason why the reading is incomplete.
  package var failure: String?
}

extension MembershipReading {
  /// Interprets the values of `node`, as far as they are present.
  package init(
    _ reading: ValueQuery.Reading, of node: Int, _ settings: MembershipSettings, _ cluster: MachineCluster
  ) {
    do throws(HTTPCall.Failure) {
      logIndex = UInt64(try reading.require(settings.logIndex).description)
      guard logIndex != nil else {
        throw .init(reason: "the value \(quoted(settings.logIndex)) is not a whole number")
      }
      let listed = try Self.members(in: reading.require(settings.members), settings, cluster)
      members = listed
      guard let leader = reading.values[settings.leader] else { return }
      claimsLeadership = (listed.first { $0.id == leader.description }?.node ?? cluster.node(in: leader)) == node
    } catch {
      failure = error.reason
    }
  }

  private static func members(in list: Value, _ settings: MembershipSettings, _ cluster: MachineCluster)
    throws(HTTPCall.Failure) -> [Member]
  {
    var members: [Member] = []
    for entry in list.elements {
      let address = try entry.field(settings.addressField)
      guard let node = cluster.node(in: address), !members.contains(where: { $0.node == node }) else {
        throw .init(
          reason: "the address \(quoted(address.description)) names no node, or the node of another member")
      }
      let id = settings.idField == nil ? cluster.names[node] : try entry.field(settings.idField).description
      // Many encoders omit a field that is false.
      func isSet(_ path: String) -> Bool { (try? entry.field(path))?.description == "true" }
      let isVoter = settings.voterField.map(isSet) != false && settings.learnerField.map(isSet) != true
      members.append(.init(node: node, id: id, isVoter: isVoter))
    }
    guard members.contains(where: \.isVoter) else { throw .init(reason: "the response lists no voter") }
    return members.sorted { $0.node < $1.node }
  }
}

/// Combines the readings of several servers. The server that has applied the most entries has the latest membership.
package struct KnownMembership {
  /// The members; empty until a server has listed them.
  package private(set) var members: [MembershipReading.Member] = []
  package private(set) var logIndex: UInt64 = 0
  package private(set) var leader: Int?
  private var source: Int?

  package init() {}

  package subscript(node: Int) -> MembershipReading.Member? { members.first { $0.node == node } }

  package mutating func take(_ reading: MembershipReading, from node: Int) {
    if leader == node, !reading.claimsLeadership { leader = nil }
    guard let index = reading.logIndex, let listed = reading.members else { return }
    // A deposed leader may not know it yet, but it falls behind.
    if reading.claimsLeadership, leader == nil || index >= logIndex { leader = node }
    guard source == nil || index > logIndex || index == logIndex && source == node else { return }
    members = listed
    logIndex = index
    source = node
  }
}

extension MachineCluster {
  /// Returns the node whose name or IP address occurs in a value such as `http://n1:2380`.
  fileprivate func node(in address: Value) -> Int? {
    let words = address.description.split { !$0.isLetter && !$0.isNumber && !"-_.".contains($0) }.map(String.init)
    return (0..<nodes).first { words.contains(names[$0]) || words.contains(SocketAddress.text(ip(of: $0))) }
  }
}
