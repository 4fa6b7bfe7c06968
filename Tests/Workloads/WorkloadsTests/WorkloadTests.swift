import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineWorkloads
import Testing

@Suite("Workloads")
struct WorkloadTests {
  private static func workload(_ name: String) throws -> any Workload {
    try #require(AnyWorkload.all.first { $0.name == name })
  }

  /// - Parameter events: such as `1 invoke add 3; 1 ok add`: the client, the type, the function, and the value in JSON. The
  ///   key of `send` is `a`.
  private static func history(_ events: String, _ workload: any Workload) throws -> History {
    let lines = events.split(separator: "; ").map { event in
      let words = event.split(separator: " ", maxSplits: 3)
      let key = words[2] == "send" ? #", "key": "a""# : ""
      let value = words.count > 3 ? #", "value": \#(words[3])"# : ""
      return #"{"process": \#(words[0]), "type": "\#(words[1])", "f": "\#(words[2])"\#(key)\#(value)}"#
    }
    return try Array(lines.joined(separator: "\n").utf8).withUnsafeBufferPointer { bytes throws(HistoryError) in
      try JSONHistory.read(bytes, file: "h", workload.vocabulary)
    }
  }

  private static let sent = "1 invoke send 7; 1 ok send 1; 1 invoke send 8; 1 ok send 2"

  @Test(
    "A checker accepts the right answer, and names the invariant that the wrong one breaks",
    arguments: [
      ("echo", #"1 invoke echo "a"; 1 ok echo"#, #""a""#, #""b""#, "echo-returns-the-text"),
      (
        "unique-ids", "1 invoke generate; 1 ok generate 1; 2 invoke generate; 2 ok generate", #""1""#, "1",
        "identifiers-are-unique"
      ),
      ("g-set", "1 invoke add 1; 1 info add; 2 invoke read; 2 ok read", "[1]", "[1, 2]", "nothing-invented"),
      ("g-set", "1 invoke add 1; 1 fail add; 2 invoke read; 2 ok read", "[]", "[1]", "nothing-invented"),
      ("g-set", "2 invoke read; 2 ok read", "[]", "77", "replies-are-valid"),
      ("broadcast", "1 invoke add 1; 1 ok add; 2 invoke read; 2 ok read", "[]", "[2]", "nothing-invented"),
      ("counter", "1 invoke add 3; 1 ok add; 2 invoke read; 2 ok read", "3", "0", "no-addition-is-lost"),
      ("counter", "2 invoke read; 1 invoke add 3; 1 ok add; 2 ok read", "0", "6", "nothing-invented"),
      ("counter", "1 invoke add 3; 1 fail add; 2 invoke read; 2 ok read", "0", "3", "nothing-invented"),
      ("counter", "1 invoke add 3; 1 info add; 2 invoke read; 2 ok read", "3", #""three""#, "nothing-invented"),
      ("g-counter", "1 invoke add 3; 1 ok add; 2 invoke read; 2 ok read", "0", "4", "nothing-invented"),
      ("pn-counter", "1 invoke add -3; 1 ok add; 2 invoke read; 2 ok read", "-3", "1", "nothing-invented"),
      ("kafka", "\(sent); 1 invoke send 9; 1 ok send", "3", "2", "one-message-at-each-offset"),
      (
        "kafka", "\(sent); 1 invoke send 9; 1 ok send 3; 2 invoke poll; 2 ok poll", #"{"a": [[1, 7], [2, 8]]}"#,
        #"{"a": [[1, 7], [3, 9]]}"#, "no-message-is-skipped"
      ),
      (
        "kafka", "\(sent); 2 invoke poll; 2 ok poll", #"{"a": [[2, 8]]}"#, #"{"a": [[2, 8], [1, 7]]}"#,
        "offsets-ascend"
      ),
    ])
  func twins(name: String, events: String, right: String, wrong: String, invariant: String) throws {
    let workload = try Self.workload(name)
    #expect(workload.anomaly(in: try Self.history("\(events) \(right)", workload))?.detail == nil)
    let anomaly = workload.anomaly(in: try Self.history("\(events) \(wrong)", workload))
    #expect(anomaly?.invariant.description == invariant)
  }

  @Test(
    "A read that begins at the time at which an addition ends need not have it", arguments: [(5, true), (6, false)])
  func touching(time: Int, isRight: Bool) throws {
    let counter = try Self.workload("counter")
    let events = #"1 invoke add 1, "time": 1; 1 ok add 1, "time": 5; "#
    let history = try Self.history(
      events + #"2 invoke read null, "time": \#(time); 2 ok read 0, "time": 9"#, counter)
    #expect((counter.anomaly(in: history) == nil) == isRight)
  }

  @Test(
    "A counter that goes back is within its bounds, but not linearizable", arguments: [("3", true), ("0", false)])
  func counterModel(second: String, isRight: Bool) throws {
    let counter = try Self.workload("counter")
    let history = try Self.history(
      "1 invoke add 3; 2 invoke read; 2 ok read 3; 2 invoke read; 2 ok read \(second); 1 ok add", counter)
    #expect(counter.anomaly(in: history) == nil)
    switch Linearizability(try #require(counter.model)).check(history) {
    case .linearizable: #expect(isRight)
    case .unexplained: #expect(!isRight)
    case .violated, .inconclusive: Issue.record("the search for any model has no explanation, and enough budget")
    }
  }

  @Test(
    "A generator uses exactly the functions that its workload declares, and follows the seed",
    arguments: AnyWorkload.all.filter { $0.isGenerated }.map { $0.name })
  func generators(name: String) throws {
    let workload = try Self.workload(name)
    let operations = (0..<300).map { workload.operation(number: $0, choices: Choices(seed: 1)) }
    #expect(Set(operations.map(\.function)) == Set(workload.functions))
    #expect(workload.finalReads.allSatisfy { workload.functions.contains($0.function) })
    let others = (0..<300).map { workload.operation(number: $0, choices: Choices(seed: 2)) }
    #expect(others != operations || workload.functions.count == 1)
  }
}
