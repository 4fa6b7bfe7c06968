import FaultlineHistories
import FaultlineNode
import FaultlineTestTraits
import Testing

@Suite("The values and processes of imported histories")
struct HistoryValueTests {
  private func isRead(_ read: String, afterWriting written: String, by process: String = "1") throws -> Bool? {
    let text = """
      {:process 0, :type :invoke, :f :write, :value \(written)}
      {:process 0, :type :ok, :f :write, :value \(written)}
      {:process \(process), :type :invoke, :f :read, :value nil}
      {:process \(process), :type :ok, :f :read, :value \(read)}
      """
    return try HistoryReadingTests.verdict(text, .register)
  }

  @Test(
    "Numbers are compared by value, and strings by their bytes",
    arguments: [
      ("1e-07", "1e-7", true), ("0.50", "5E-1", true), ("1e18", "1000000000000000000N", true), ("-0.0", "0", true),
      ("1e30", "1000000000000000000000000000000", true), ("1.5M", "1.5", true), ("1e-400", "0", false),
      ("1.00000000000000000001", "1", false), ("9007199254740993.0", "9007199254740992", false),
      (#""\u00e9""#, #""e\u0301""#, false), (#"[{"\u00e9" 1}]"#, #"[{"e\u0301" 1}]"#, false),
      (#""é""#, #""\u00e9""#, true),
    ])
  func equality(written: String, read: String, isEqual: Bool) throws {
    #expect(try isRead(read, afterWriting: written) == isEqual)
    #expect((Value(typed: written) == Value(typed: read)) == isEqual)
  }

  @Test("A process with a name is a client, unless it is the nemesis")
  func namedProcess() throws {
    #expect(try isRead("nil", afterWriting: "1", by: ":final") == false)
    let log = """
      INFO jepsen.core - Running test {:type :ok, :name "x"}
      INFO jepsen.util - 0\t:invoke\t:write\t1
      INFO jepsen.util - 0\t:ok\t:write\t1

      INFO jepsen.util - :nemesis\t:info\t:start\tnil
      INFO jepsen.util - :final\t:invoke\t:read\tnil
      INFO jepsen.util - :final\t:ok\t:read\tnil
       :type :ok,
      """
    #expect(try HistoryReadingTests.verdict(log, .register) == false)
    var skipped = HistoryReader.Skipped()
    try Array(log.utf8).withUnsafeBufferPointer { bytes in
      var reader = try HistoryReader(bytes, file: "log")
      reader.didEnd = { skipped = $0 }
      _ = try History(reader, .store(.register))
    }
    #expect(skipped.nemesisEvents == 1 && skipped.lines == 2)
  }

  /// Returns a random value, and two random spellings of it.
  private func value(_ random: inout SeededGenerator, depth: Int = 0) -> (value: Value, edn: String, json: String) {
    switch random.number(below: depth < 3 ? 6 : 4) {
    case 0: return random.pick([(.null, "nil", "null"), (.truth(true), "true", "true")])
    case 1:
      let integer = Int64(truncatingIfNeeded: random.next()) >> Int64(random.number(below: 64))
      return (.integer(integer), "\(integer)\(random.pick(["", "N", ".0"]))", "\(integer)00e-2")
    case 2:
      let digits = "\(1 + random.number(below: 999))5"
      return (.number("0.\(digits)"), "\(digits)e-0\(digits.count)", "0.\(digits)00")
    case 3:
      let text = random.text(of: ["a", "é", "e\u{301}", "\"", "\\", "\n", "😀", "}", ";", ":"], limit: 5)
      let escaped = text.utf16.map { "\\u" + String(0x10000 + Int($0), radix: 16).dropFirst() }.joined()
      let plain = text.unicodeScalars.map { $0 == "\"" || $0 == "\\" ? "\\\($0)" : "\($0)" }.joined()
      return (.text(text), "\"\(plain)\"", "\"\(escaped)\"")
    case let kind:
      let all = (0..<random.number(below: 4)).map { _ in value(&random, depth: depth + 1) }
      let gap = random.pick([" ", ", ", " ; remark\n", " #_ ignored "])
      guard kind == 5 else {
        return (
          .list(all.map(\.value)), "[\(all.map(\.edn).joined(separator: gap))]",
          "[\(all.map(\.json).joined(separator: ","))]"
        )
      }
      return (
        .map(Dictionary(uniqueKeysWithValues: all.enumerated().map { ("k\($0)", $1.value) })),
        "{\(all.enumerated().map { ":k\($0) \($1.edn)" }.joined(separator: gap))}",
        "{\(all.enumerated().reversed().map { "\"k\($0)\": \($1.json)" }.joined(separator: ","))}"
      )
    }
  }

  @Test("A value means the same in EDN and in JSON, however it is spelled", arguments: 1...20)
  func roundTrip(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    for _ in 0..<30 {
      let (value, edn, json) = value(&random)
      #expect(Value(typed: edn) == value, "\(edn)")
      #expect(Value(line: "{\"value\": \(json)}")?["value"] == value, "\(json)")
      #expect(Value(typed: edn)?.hashValue == value.hashValue)
      let history = """
        {"type": "invoke", "process": 0, "f": "write", "key": "x", "value": [\(json)]}
        {"type": "ok", "process": 0, "f": "write", "key": "x"}
        """
      #expect(try HistoryReadingTests.read(history).data.contains(.list([value])))
    }
  }
}
