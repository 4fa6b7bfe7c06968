import FaultlineConfiguration
import FaultlineNode
import FaultlinePrimitives
import FaultlineSockets
import FaultlineSystem

/// What one server reports about its cluster.
struct MembershipReading {
  struct Member: Equatable {
    let node: Int
    let id: String
    let isVoter: Bool
  }

  /// The index of the last applied entry; nil if the server did not report its status.
  var logIndex: UInt64?
  var claimsLeadership = false
  /// The members in node order; nil if the server did not list them, as is common for a learner.
  var members: [Member]?
  /// The reason why the reading is incomplete.
  var failure: String?
}

/// Combines the readings of several servers. The server that has applied the most entries has the latest membership.
struct KnownMembership {
  /// The members; empty until a server has listed them.
  private(set) var members: [MembershipReading.Member] = []
  private(set) var logIndex: UInt64 = 0
  private(set) var leader: Int?
  private var source: Int?

  subscript(node: Int) -> MembershipReading.Member? { members.first { $0.node == node } }

  mutating func take(_ reading: MembershipReading, from node: Int) {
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

/// Requests the status of one server, and then its member list, so that the list is at least as new as the log index.
final class MembershipQuery {
  private let settings: MembershipSettings
  private let node: Int
  private var call: HTTPCall
  private var leader: Value?
  private var reading = MembershipReading()

  init(_ settings: MembershipSettings, of node: Int, until deadline: Instant, on host: MachineHost) {
    self.settings = settings
    self.node = node
    call = HTTPCall(settings.statusRequest, ["node": host.cluster.names[node]], until: deadline, on: host)
  }

  /// Returns the reading; nil while a request is in progress.
  func poll(on host: MachineHost) -> MembershipReading? {
    while reading.members == nil, reading.failure == nil {
      guard let result = call.poll(on: host) else { return nil }
      do throws(HTTPCall.Failure) {
        let body = try result.get()
        guard let response = try? Value(json: body) else { throw .init(reason: "the response is not JSON") }
        if reading.logIndex == nil {
          try take(status: response, on: host)
        } else {
          try take(list: response, host.cluster)
        }
      } catch {
        reading.failure = error.reason
      }
    }
    return reading
  }

  func close(on host: MachineHost) { call.close(on: host) }

  private func take(status: Value, on host: MachineHost) throws(HTTPCall.Failure) {
    guard let index = UInt64(try status.field(settings.logIndexField).description) else {
      throw .init(reason: "the field \(quoted(settings.logIndexField)) is not a whole number")
    }
    reading.logIndex = index
    leader = try? status.field(settings.leaderField)
    call = HTTPCall(settings.membersRequest, ["node": host.cluster.names[node]], until: call.deadline, on: host)
  }

  private func take(list: Value, _ cluster: MachineCluster) throws(HTTPCall.Failure) {
    var members: [MembershipReading.Member] = []
    for entry in try list.field(settings.listField).elements {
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
    reading.members = members.sorted { $0.node < $1.node }
    guard let leader else { return }
    reading.claimsLeadership =
      (members.first { $0.id == leader.description }?.node ?? cluster.node(in: leader)) == node
  }
}

extension Value {
  /// Returns the value at a path such as `header.term`, or the whole value if the path is nil.
  fileprivate func field(_ path: String?) throws(HTTPCall.Failure) -> Value {
    var value = self
    for name in path?.split(separator: ".").map(String.init) ?? [] {
      guard let inner = value[name] else {
        throw .init(
          reason: "the response has no field \(quoted(name))"
            + suggestion(for: name, among: value.members.map(\.key)))
      }
      value = inner
    }
    return value
  }
}

extension MachineCluster {
  /// Returns the node whose name or IP address occurs in a value such as `http://n1:2380`.
  fileprivate func node(in address: Value) -> Int? {
    let words = address.description.split { !$0.isLetter && !$0.isNumber && !"-_.".contains($0) }.map(String.init)
    return (0..<nodes).first { words.contains(names[$0]) || words.contains(SocketAddress.text(ip(of: $0))) }
  }
}
