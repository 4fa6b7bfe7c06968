import FaultlineClients
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineWorkloads
import Testing

@Suite("The client protocol")
struct ClientMessageTests {
  private static let choosers: [ClientMessage.Chooser] = [.workload, .client]
  private static let get = #""f": "get", "key": "x""#
  private static let put = #""f": "put", "key": "x", "value": 3"#
  private static let cas = #""f": "cas", "key": "x", "expected": 1, "value": 2"#
  private static let txn = #""f": "txn", "value": [["r", 1, null]]"#

  private func operation(_ fields: String) throws -> Operation {
    try ClientMessage(#"{"type": "invoke", \#(fields)}"#).operation()
  }

  private func outcome(_ line: String, of fields: String, _ chooser: ClientMessage.Chooser) throws -> Outcome {
    try ClientMessage(line).outcome(of: operation(fields), chosenBy: chooser)
  }

  /// Returns the invariant that `body` violates, "client" if it blames the client, or nil if it does not throw.
  private func blame(_ body: () throws -> Void) -> String? {
    do {
      try body()
      return nil
    } catch {
      switch (error as? ProcessFailure)?.cause {
      case .program(let invariant): return invariant.description
      case .client: return "client"
      case .limit, nil: return "\(error)"
      }
    }
  }

  @Test("An invocation names its arguments, its server and its thread")
  func invocation() throws {
    var expected = Operation(.cas, key: .text("x"), value: .integer(2), expected: .integer(1))
    expected.server = "n2"
    expected.thread = .integer(4)
    #expect(try operation(Self.cas + #", "server": "n2", "process": 4"#) == expected)
  }

  @Test(
    "Alternative spellings mean the same operation",
    arguments: [
      (#""f": "read", "key": "x""#, get), (#""f": "get_list", "key": "x""#, get),
      (#""f": "write", "key": "x", "value": 3"#, put), (#""f": "cas", "key": "x", "value": [1, 2]"#, cas),
      (#""f": "cas", "key": "x", "expected": 1, "value": [1, 2]"#, cas),
    ])
  func spellings(alternative: String, usual: String) throws {
    #expect(try operation(alternative) == operation(usual))
  }

  @Test("An error with a code can be reworded, and an error without one is identified by its words")
  func errorCodes() throws {
    func clues(_ fields: String) throws -> [Clue] {
      try outcome(#"{"type": "fail", \#(fields)}"#, of: Self.put, .workload).clues
    }
    let coded = try clues(#""error": "no leader", "code": "no-leader""#)
    #expect(try coded == clues(#""error": "nobody leads", "code": "no-leader""#))
    #expect(try coded != clues(#""error": "no leader", "code": "no-quorum""#))
    #expect(try clues(#""code": 14"#) != clues(#""code": 15"#))
    for none in [#""code": null"#, #""code": """#] {
      #expect(try clues(#""error": "no leader", \#(none)"#) != clues(#""error": "nobody leads", \#(none)"#))
    }
  }

  @Test("A new value that is a list of two elements is not mistaken for the old and the new value")
  func listComparison() throws {
    let cas = try operation(#""f": "cas", "key": "x", "expected": [1], "value": [1, 2]"#)
    #expect(cas.expected == Value.list([1]))
    #expect(cas.value == Value.list([1, 2]))
  }

  @Test("An incomplete invocation is the client's fault", arguments: ["put", "cas", "swap"])
  func incomplete(function: String) {
    let blamed = blame { _ = try operation(#""f": "\#(function)", "key": "x""#) }
    #expect(blamed == "client")
  }

  @Test("An outcome means the same whoever chose the operation", arguments: choosers)
  func outcomes(chooser: ClientMessage.Chooser) throws {
    let cases: [(fields: String, line: String, expected: Outcome)] = [
      (Self.get, #"{"type": "ok", "value": 3}"#, .ok(.integer(3))),
      (Self.get, #"{"type": "ok", "value": []}"#, .ok(.null)),
      (Self.put, #"{"type": "ok", "value": 3}"#, .ok()),
      (Self.put, #"{"type": "fail", "error": "read only"}"#, .failed("read only")),
      (Self.put, #"{"type": "info", "error": "timeout"}"#, .unknown("timeout")),
      (Self.cas, #"{"type": "ok", "value": true}"#, .ok()),
      (Self.cas, #"{"type": "ok", "value": false}"#, .mismatch),
    ]
    for (fields, line, expected) in cases { #expect(try outcome(line, of: fields, chooser) == expected, "\(line)") }
  }

  @Test("A `cas` that ends with `fail` claims nothing about the value of its key", arguments: choosers)
  func failedComparison(chooser: ClientMessage.Chooser) throws {
    let failed = try outcome(#"{"type": "fail"}"#, of: Self.cas, chooser)
    #expect(failed == Outcome(.fail))
  }

  @Test("A self-reporting client may omit the result of a successful `cas`, or repeat its arguments")
  func successfulComparison() throws {
    let ofBooleans = #""f": "cas", "key": "x", "value": [true, false]"#
    let outcomes = try [
      outcome(#"{"type": "ok"}"#, of: Self.cas, .client),
      outcome(#"{"type": "ok", "value": [1, 2]}"#, of: Self.cas, .client),
      outcome(#"{"type": "ok", "value": false}"#, of: ofBooleans, .client),
    ]
    #expect(outcomes == [Outcome.ok(), Outcome.ok(), Outcome.ok()])
  }

  @Test("Only the results of the workload's operations are validated")
  func validation() {
    let cases: [(fields: String, line: String, expected: String)] = [
      (Self.get, #"{"type": "ok", "value": "39xx"}"#, "replies-are-valid"),
      (Self.txn, #"{"type": "ok", "value": 5}"#, "replies-are-valid"),
      (Self.get, #"{"type": "ok", "value": "39"}"#, "client"),
      (Self.cas, #"{"type": "ok"}"#, "client"),
    ]
    for (fields, line, expected) in cases {
      let ofWorkload = blame { _ = try outcome(line, of: fields, .workload) }
      let ofClient = blame { _ = try outcome(line, of: fields, .client) }
      #expect(ofWorkload == expected, "\(line)")
      #expect(ofClient == nil, "\(line)")
    }
  }

  @Test("A protocol error is the client's fault, but what the client finds is a violation", arguments: choosers)
  func failures(chooser: ClientMessage.Chooser) {
    let cases = [
      (#"{"type": "ok""#, "client"), (#"{"type": "done"}"#, "client"), (#"{"type": "ok"}"#, "client"),
      (#"{"type": "invoke"}"#, "client"), (#"{"type": "violation", "error": "too old"}"#, "client-assertion"),
      (#"{"type": "malformed", "error": "no digits"}"#, "replies-are-valid"),
    ]
    for (line, expected) in cases {
      let blamed = blame { _ = try outcome(line, of: Self.get, chooser) }
      #expect(blamed == expected, "\(line)")
    }
  }
}
