import FaultlineConsistency
import FaultlineHistories
import FaultlineNode
import Testing

@Suite("Imported histories")
struct HistoryReadingTests {
  static func read(
    _ text: String, _ model: StoreModel = .kv, initial: Value = .null
  ) throws -> History {
    try Array(text.utf8).withUnsafeBufferPointer { bytes throws(HistoryError) in
      try History(HistoryReader(bytes, file: "h"), .store(model), initial: initial)
    }
  }

  static func verdict(
    _ text: String, _ model: StoreModel, initial: Value = .null
  ) throws -> Bool? {
    switch Linearizability(.store(model)).check(try read(text, model, initial: initial)) {
    case .linearizable: true
    case .violated, .unexplained: false
    case .inconclusive: nil
    }
  }

  @Test(
    "A register history in Jepsen's format is checked for linearizability",
    arguments: [("nil", false), ("1", true), ("2", true), ("3", false)])
  func register(_ read: String, _ isRight: Bool) throws {
    let text = """
      {:process 0, :type :invoke, :f :write, :value 1, :index 0}
      {:process 0, :type :ok, :f :write, :value 1}
      {:process 1, :type :invoke, :f :write, :value 2} ; still open
      {:process :nemesis, :type :info, :f :start, :value nil}
      {:process 0, :type :invoke, :f :read, :value nil}
      {:process 0, :type :ok, :f :read, :value \(read)}
      {:process 1, :type :info, :f :write, :value 2, :error :timeout}
      """
    #expect(try Self.verdict(text, .register) == isRight)
  }

  @Test(
    "A Jepsen history may be a vector with independent keys and compare-and-set operations",
    arguments: [("[1 3]", true), ("[1 2]", false)])
  func independent(_ read: String, _ isRight: Bool) throws {
    let text = """
      [{:process 0, :type :invoke, :f :write, :value [1 2], :time 10}
       {:process 0, :type :ok, :f :write, :value [1 2], :time 20}
       {:process 1, :type :invoke, :f :cas, :value [1 [2 3]], :time 30}
       {:process 1, :type :ok, :f :cas, :value #jepsen.independent/tuple [1 [2 3]], :time 40}
       {:process 2, :type :invoke, :f :cas, :value [1 [9 4]], :time 50}
       {:process 2, :type :fail, :f :cas, :value [1 [9 4]], :time 60}
       {:process 0, :type :invoke, :f :read, :value [1 nil], :time 70}
       {:process 0, :type :ok, :f :read, :value \(read), :time 80}]
      """
    #expect(try Self.verdict(text, .casRegister) == isRight)
  }

  @Test(
    "A read of a set must return every acknowledged element and none that was never added",
    arguments: [("#{1 2}", true), ("[2 1]", true), ("#{2}", false), ("#{1 2 3}", false)])
  func set(_ read: String, _ isRight: Bool) throws {
    let text = """
      {:process 0, :type :invoke, :f :add, :value 1}
      {:process 0, :type :ok, :f :add, :value 1}
      {:process 1, :type :invoke, :f :add, :value 2}
      {:process 1, :type :info, :f :add, :value 2}
      {:process 0, :type :invoke, :f :read, :value nil}
      {:process 0, :type :ok, :f :read, :value \(read)}
      """
    #expect(try Self.verdict(text, .set) == isRight)
  }

  @Test(
    "A read of a string must return the appended parts in order",
    arguments: [("\"ab\"", true), ("\"ba\"", false), ("null", false)])
  func append(_ read: String, _ isRight: Bool) throws {
    let text = """
      {"process":"a","type":"invoke","op":"append","key":"k","value":"a","time_ns":1}
      {"process":"a","type":"ok","op":"append","time_ns":2}
      {"process":"a","type":"invoke","op":"append","key":"k","value":"b","time_ns":3}
      {"process":"a","type":"ok","op":"append","time_ns":4}
      {"process":"a","type":"invoke","op":"get","key":"k","time_ns":5}
      {"process":"a","type":"ok","op":"get","value":\(read),"time_ns":6}
      """
    #expect(try Self.verdict(text, .kv) == isRight)
  }

  @Test("Lines with equal times may be in any order, except those of the same client")
  func equalTimes() throws {
    func line(_ process: String, _ type: String, _ op: String, _ number: Int, _ value: String, _ time: Int)
      -> String
    {
      "{\"process\":\"\(process)\",\"type\":\"\(type)\",\"op\":\"\(op)\",\"operation\":\(number),\"key\":\"k\","
        + "\"value\":\(value),\"time_ns\":\(time)}"
    }
    let first = [line("a", "invoke", "put", 0, "1", 1)]
    let together = [
      line("a", "ok", "put", 0, "null", 5), line("b", "invoke", "get", 1, "null", 5),
    ]
    let last = [line("b", "ok", "get", 1, "null", 9)]
    for lines in [first + together + last, first + together.reversed() + last] {
      // The read began when the write ended: they are concurrent.
      #expect(try Self.verdict(lines.joined(separator: "\n"), .kv) == true)
    }
    let own =
      first + [line("a", "ok", "put", 0, "null", 5), line("a", "invoke", "get", 1, "null", 5)]
      + [line("a", "ok", "get", 1, "null", 9)]
    #expect(try Self.verdict(own.joined(separator: "\n"), .kv) == false)
    // The client invoked the read before its write was acknowledged: the two are concurrent.
    let overlapping =
      first + [line("a", "invoke", "get", 1, "null", 5), line("a", "ok", "put", 0, "null", 5)]
      + [line("a", "ok", "get", 1, "null", 9)]
    #expect(try Self.verdict(overlapping.joined(separator: "\n"), .kv) == true)
  }

  @Test("Jepsen histories are ordered by line, not by timestamp", arguments: [("1", false), ("2", true)])
  func jepsenTimes(_ read: String, _ isRight: Bool) throws {
    let lines = [
      "{:process 0, :type :invoke, :f :write, :value 1", "{:process 0, :type :ok, :f :write, :value 1",
      "{:process 1, :type :invoke, :f :write, :value 2", "{:process 1, :type :ok, :f :write, :value 2",
      "{:process 2, :type :invoke, :f :read, :value nil", "{:process 2, :type :ok, :f :read, :value \(read)",
    ]
    for times in [[0, 0, 0, 0, 0, 0], [9, 8, 7, 6, 5, 4], [1, 2, 3, 4, 5, 6], [-3, 5, 5, 2, 9, 1]] {
      let text = zip(lines, times).map { "\($0), :time \($1)}" }.joined(separator: "\n")
      #expect(try Self.verdict(text, .register) == isRight, "\(times)")
    }
  }

  @Test(
    "A read before the first write sees the initial value",
    arguments: [
      ("0", "0", true), ("nil", "0", false), ("0", "nil", false), ("nil", "nil", true), ("[1 2]", "[1, 2]", true),
    ])
  func initialValue(_ read: String, _ initial: String, _ isRight: Bool) throws {
    let text = "{:process 0 :type :invoke :f :read :value nil} {:process 0 :type :ok :f :read :value \(read)}"
    #expect(try Self.verdict(text, .register, initial: #require(Value(typed: initial))) == isRight)
  }

  static func lines(_ events: [(type: String, op: String, value: String)]) -> String {
    events.map {
      "{\"type\":\"\($0.type)\",\"process\":1,\"op\":\"\($0.op)\",\"key\":\"k\",\"value\":\($0.value)}"
    }.joined(separator: "\n")
  }

  @Test(
    "Values are compared by content, not by their JSON text",
    arguments: [
      ("[1,2,3]", "[1,2,3]", true), ("[1,2,3]", "[3,2,1]", false), ("1", "1.0", true), ("1", "\"1\"", false),
      ("{\"a\":1,\"b\":[2]}", "{\"b\":[2],\"a\":1}", true), ("{\"a\":1}", "{\"a\":2}", false),
      ("\"\"", "null", false),
    ])
  func values(_ written: String, _ read: String, _ isRight: Bool) throws {
    let text = Self.lines([
      ("invoke", "put", written), ("ok", "put", "null"), ("invoke", "get", "null"), ("ok", "get", read),
    ])
    #expect(try Self.verdict(text, .kv) == isRight)
  }

  @Test(
    "A read of a list must return all appended elements in order",
    arguments: [("[1 2]", true), ("[2 1]", false), ("[1]", false), ("nil", false)])
  func appendToList(_ read: String, _ isRight: Bool) throws {
    let text = """
      {:process 0, :type :invoke, :f :append, :value [:x 1]}
      {:process 0, :type :ok, :f :append, :value [:x 1]}
      {:process 0, :type :invoke, :f :append, :value [:x 2]}
      {:process 0, :type :ok, :f :append, :value [:x 2]}
      {:process 0, :type :invoke, :f :read, :value [:x nil]}
      {:process 0, :type :ok, :f :read, :value [:x \(read)]}
      """
    #expect(try Self.verdict(text, .kv) == isRight)
  }

  @Test(
    "The completion determines the value written, and a value may be a pair",
    arguments: [
      (":write :value 1", ":write :value 2", "2", true), (":write :value 1", ":write :value 2", "1", false),
      (":write :value [1 2]", ":write :value [1 2]", "[1 2]", true),
      (":write :value [1 2]", ":write :value [1 2]", "2", false),
      (":write :key 7 :value 3", ":write :key 7 :value 3", "3", false),
    ])
  func outcomes(_ invoked: String, _ answered: String, _ read: String, _ isRight: Bool) throws {
    let text = """
      {:process 0 :type :invoke :f \(invoked)} {:process 0 :type :ok :f \(answered)}
      {:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value \(read)}
      """
    #expect(try Self.verdict(text, .register) == isRight)
  }

  @Test("A key can be given in its own field")
  func keys() throws {
    let text = """
      {:process 0 :type :invoke :f :put :key "a" :value 1} {:process 0 :type :ok :f :put :key "a" :value 1}
      {:process 0 :type :invoke :f :cas :key "a" :value [1 2]} {:process 0 :type :ok :f :cas :key "a" :value [1 2]}
      {:process 0 :type :invoke :f :get :key "b"} {:process 0 :type :ok :f :get :key "b" :value nil}
      {:process 0 :type :invoke :f :get :key "a"} {:process 0 :type :ok :f :get :key "a" :value 2}
      """
    #expect(try Self.verdict(text, .kv) == true)
    #expect(try Self.verdict(text.replacing("\"a\" :value 2}", with: "\"a\" :value 1}"), .kv) == false)
  }

  @Test("A failed add can be repeated; a byte order mark and nested objects are accepted")
  func edgeCases() throws {
    let text = """
      \u{FEFF}{"type":"invoke","process":1,"op":"add","value":1,"extra":{"a":[{}]}}
      {"type":"fail","process":1,"op":"add","value":1,"error":{"code":{"x":null}}}
      {"type":"invoke","process":1,"op":"add","value":1}
      {"type":"ok","process":1,"op":"add","value":1}
      {"type":"invoke","process":1,"op":"read"}
      {"type":"ok","process":1,"op":"read","value":[1]}
      """
    #expect(try Self.verdict(text, .set) == true)
    #expect(try Self.verdict(text.replacing("[1]}", with: "[]}"), .set) == false)
  }

  @Test("A response at the greatest possible time counts as a response")
  func lastTime() throws {
    let text = """
      {"type":"invoke","process":1,"op":"get","time_ns":5,"key":"k"}
      {"type":"ok","process":1,"op":"get","time_ns":9223372036854775807,"key":"k","value":"never written"}
      """
    #expect(try Self.verdict(text, .kv) == false)
  }

  @Test(
    "A stale read is found in every supported third-party format",
    arguments: [
      "INFO  jepsen.util - 0\t:invoke\t:write\t1\nINFO  jepsen.core - Worker 3 starting\n0 :ok :write 1\n:nemesis :info :start nil\n0 :ok :read X",
      #"[{"type":"invoke","f":"write","value":1,"process":0,"time":9,"index":0},{"type":"ok","f":"write","process":0,"time":2,"index":1},"#
        + #"{"type":"info","f":"kill","process":"nemesis"},{"type":"ok","f":"read","value":X,"process":0}]"#,
      "({:type :invoke :f :write :value 1} {:type :ok :f :write :value 1} {:type :invoke :f :read} {:type :ok :f :read :value X})",
      "{:process 0 :type :ok :f :write :value 1} {:process 0 :type :ok :f :read :value X}",
      "#jepsen.history.Op{:process 0 :type :ok :f :write :value 1 :time -1}\n"
        + "{:process :nemesis :type :info :f :clock :value {\"n1\" 1/2, :a \\], :b ##Inf, :c #object[x 0x1f \"y\nz\"], :d ->e}}\n"
        + "#jepsen.history.Op{:process 0 :type :ok :f :read :value X}",
    ])
  func forms(_ text: String) throws {
    #expect(try Self.verdict(text.replacing("X", with: "1"), .register) == true)
    #expect(try Self.verdict(text.replacing("X", with: "null"), .register) == false)
  }

  @Test("An explanation names the lines and Jepsen's `:index` of an operation")
  func locations() throws {
    let text = """
      {:process :nemesis, :type :info, :f :start, :index 0}
      {:process 0, :type :invoke, :f :write, :value 1, :index 1}
      {:process 0, :type :ok, :f :write, :value 1, :index 2}

      {:process 1, :type :invoke, :f :read, :value nil, :index 3}
      {:process 1, :type :ok, :f :read, :value 2, :index 4}
      """
    guard
      case .violated(let explanation) = Linearizability(.store(.register)).check(
        try Self.read(text, .register))
    else {
      Issue.record("a read of an unwritten value was accepted")
      return
    }
    #expect(explanation.culprit.text == "process 1: read and got 2 (line 5, completed on line 6, :index 3 and 4)")
    #expect(explanation.culprit.line == 5)
    #expect(explanation.sentence == "process 1 read 2, but 2 was never written; the only possible value was 1")
  }

  static let hostile: [(String, Bool, String)] = [
    ("", false, "h:1:1: the file has no events; expected a history in EDN or JSON, or Jepsen's log"),
    ("{", false, "h:1:1: this map is unterminated; expected '}'"),
    ("[1]", false, "h:1:2: found '1'; expected an event such as {:type :invoke, :f :read, …}"),
    ("{\"process\":1}", false, "h:1:1: this event has no 'type'; it is required"),
    ("{\"type\":\"done\",\"process\":1}", false, "h:1:9: found the type done; expected invoke, ok, fail or info"),
    (
      "{\"type\":\"ok\",\"operation\":1,\"op\":\"get\",\"key\":1}", false,
      "h:1:1: operation 1 completes without being invoked; expected its invocation first"
    ),
    (
      "{\"type\":\"invoke\",\"process\":1,\"op\":\"add\",\"value\":1}", false,
      "h:1:1: found the operation 'add'; expected one of read, write, cas, delete, append for the model kv"
    ),
    (
      "{\"type\":\"invoke\",\"process\":1,\"op\":\"get\"}", false,
      "h:1:1: this operation has no key; expected a key-value pair"
    ),
    ("{\"time_ns\":-1}", false, "h:1:12: time_ns: found -1; expected a nonnegative integer"),
    (
      "{\"type\":\"invoke\",\"process\":1,\"op\":\"get\",\"key\":1}\n{\"type\":\"invoke\",\"process\":1,\"op\":\"get\",\"key\":1}",
      false, "h:2:1: process 1 already has a pending invocation; expected its outcome first"
    ),
    ("{\"a\":\"\u{1}\"}", false, "h:1:7: found the byte 0x1 within a string; expected '\"'"),
    (
      "{\"a\":" + String(repeating: "[", count: 99), false,
      "h:1:38: found more than 32 nested brackets; expected fewer"
    ),
    (
      lines([("invoke", "put", "1"), ("ok", "put", "null"), ("invoke", "append", "2")]), false,
      "h:1:1: found the value 1 of k, to which operations append; expected only strings or only lists"
    ),
    (
      "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :read :value 9}", true,
      "h:2:1: process 0 ends with the operation 'read'; expected 'write' to match its invocation"
    ),
    (
      "{:process 0 :type :invoke :f :read :value [1 nil]}\n{:process 0 :type :ok :f :read :value [2 9]}", true,
      "h:2:1: process 0 ends with the key 2; expected 1 to match its invocation"
    ),
    ("{:type :invoke", true, "h:1:1: this map is unterminated; expected '}'"),
    ("[{:process 0, :type :invoke, :f :read}", true, "h:1:1: this list is unterminated; expected ']'"),
    ("42", true, "h:1:1: the file has no events; expected a history in EDN or JSON, or Jepsen's log"),
    (
      "{:type :invoke :process 0}", true,
      "h:1:1: found no operation in 'f'; expected one of read, write for the model register"
    ),
    ("{:type}", true, "h:1:7: found '}' after 'type'; expected its value"),
    (
      "{:process 0 :type :invoke :f :read :time 1.5}", true,
      "h:1:42: time: found 1.5; expected a nonnegative integer"
    ),
  ]

  @Test("An invalid history is rejected with its position and a precise message", arguments: hostile)
  func rejection(_ text: String, _ edn: Bool, _ message: String) {
    do {
      _ = try Self.read(text, edn ? .register : .kv)
      Issue.record("'\(text)' was read")
    } catch {
      #expect("\(error)" == message)
    }
  }

  @Test("Reading a damaged or truncated history never crashes")
  func damaged() throws {
    let text = """
      {"time_ns":1,"process":"c1","type":"invoke","op":"cas","operation":3,"key":"k\\u0031","expected":null,"value":[1,-2]}
      {"time_ns":2,"process":"c1","type":"ok","op":"cas","operation":3,"result":"mismatch","index":7}
      """
    let edn = """
      [{:process 0, :type :invoke, :f :cas, :value #jepsen/tuple [1 [2 #{3 "x\\n"}]], :time 1N} #_ {:a b} ; c
       {:process 0, :type :info, :f :cas, :value nil, :time 2}]
      """
    for whole in [text, edn] {
      let bytes = Array(whole.utf8)
      _ = try Self.read(whole, .casRegister)
      for position in bytes.indices {
        for change in [nil, 0, UInt8(ascii: "}"), UInt8(ascii: "\""), UInt8(ascii: "["), 0xFF] as [UInt8?] {
          var other = change == nil ? Array(bytes[..<position]) : bytes
          if let change { other[position] = change }
          _ = try? other.withUnsafeBufferPointer { bytes throws(HistoryError) in
            try History(HistoryReader(bytes, file: "h"), .store(.casRegister))
          }
        }
      }
    }
  }
}
