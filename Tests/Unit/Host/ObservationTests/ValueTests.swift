import FaultlineNode
import FaultlineObservation
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSystem
import Testing

@Suite("The values of a server")
struct NodeValuesTests {
  private let values = NodeValues(ValueMonitor([], isSingleNode: false), secrets: Secrets())

  private func at(_ seconds: Int64) -> Instant { .zero + .seconds(seconds) }

  private func start(until: String? = nil) {
    values.start(["role": .role(from: "became leader", until: until)], keepsData: true) { TextPattern($0) }
  }

  @Test("The lines of `leader` set the value `role`")
  func transitions() {
    start(until: "stepped down")
    values.take(line: "n1 became leader", at: at(1))
    #expect(values.latest == ["role": "leader"] && values.leadsSince == at(1))
    values.take(line: "n1 stepped down", at: at(2))
    #expect(values.latest == ["role": "follower"] && values.leadsSince == nil)
  }

  @Test("A new claim to leadership counts from its own time, but a repeated role does not")
  func claims() {
    start()
    values.take(line: "became leader", at: at(1))
    values.take(polled: ["role": "Primary"], at: at(2))
    values.take(line: #"{"values": {"role": "leader"}}"#, at: at(3))
    #expect(values.leadsSince == at(1))
    values.take(line: "became leader", at: at(4))
    #expect(values.leadsSince == at(4))
  }

  @Test("A restart forgets the values")
  func restart() {
    start()
    values.take(line: "became leader", at: at(1))
    start()
    #expect(values.latest.isEmpty && values.leadsSince == nil)
  }

  @Test("Long values are shortened, and still differ")
  func longValues() {
    let prefix = String(repeating: "x", count: 500)
    values.take(polled: ["a": .text(prefix + "1"), "b": .text(prefix + "2")], at: at(1))
    #expect(values.latest["a"] != values.latest["b"])
    #expect(values.latest.values.allSatisfy { $0.count < 100 })
  }
}

@Suite("The membership")
struct MembershipTests {
  private func reading(of node: Int, index: Int64, leader: String, _ members: [String]) -> MembershipReading {
    var settings = MembershipSettings.keys(["n1"]).standard
    settings.leader = "leader"
    settings.logIndex = "index"
    settings.members = "all"
    var values = ValueQuery.Reading()
    values.values = ["leader": .text(leader), "index": .integer(index), "all": .list(members.map(Value.text))]
    return MembershipReading(values, of: node, settings, MachineCluster(names: ["n1", "n2", "n3"], nodes: 3))
  }

  @Test("Members are recognized by name or address")
  func addresses() {
    #expect(reading(of: 0, index: 1, leader: "n1", ["10.0.0.3:80", "http://n1"]).members?.map(\.node) == [0, 2])
    #expect(reading(of: 0, index: 1, leader: "n1", ["n9"]).failure?.contains("names no node") == true)
    #expect(reading(of: 0, index: 1, leader: "n1", []).failure == "the response lists no voter")
  }

  @Test("The server with the longest log is believed, and a deposed leader is not")
  func latest() {
    var known = KnownMembership()
    known.take(reading(of: 1, index: 9, leader: "n2", ["n2", "n3"]), from: 1)
    known.take(reading(of: 0, index: 5, leader: "n1", ["n1", "n2", "n3"]), from: 0)
    #expect(known.leader == 1 && known.members.map(\.node) == [1, 2])
  }
}
