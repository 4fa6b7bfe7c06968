import FaultlineConsistency
import FaultlineHistories
import FaultlineTestTraits
import Testing

@Suite("Isolation")
struct IsolationTests {
  static func transactions(_ text: String) throws(HistoryError) -> Transactions {
    try Array(text.utf8).withUnsafeBufferPointer { bytes throws(HistoryError) in
      try Transactions(HistoryReader(bytes, file: "h"))
    }
  }

  /// Checks a history in which all transactions overlap. In `lines`, such as `ax1 ry12; fail wx1`, each step
  /// consists of its kind, its key, and one digit per element.
  static func isolation(_ lines: String) throws -> Isolation {
    let all = lines.split(separator: "; ").enumerated().map { process, line in
      let words = line.split(separator: " ")
      let type = ["fail", "info"].contains(words[0]) ? words[0] : "ok"
      let steps = words.dropFirst(type == "ok" ? 0 : 1).map { word in
        let key = word.dropFirst().prefix(1)
        let digits = word.dropFirst(2).map(String.init).joined(separator: " ")
        let value = digits.isEmpty ? "nil" : word.first == "r" && lines.contains(/\ba/) ? "[\(digits)]" : digits
        return "[:\(word.first == "a" ? "append" : word.prefix(1)) :\(key) \(value)]"
      }
      return "{:process \(process) :type :\(type) :f :txn :value [\(steps.joined())]}"
    }
    return Isolation(try transactions(all.joined(separator: "\n")))
  }

  @Test(
    "Each anomaly is identified and rules out its weakest models, and its fixed version is serializable",
    arguments: [
      ("ax1; ax2; rx121", "ax1; ax2; rx12", "duplicate-elements", "read-uncommitted"),
      ("ax1; rx17", "ax1; rx1", "garbage-read", "read-uncommitted"),
      ("info ay1 rx7; ry1", "info ay1 rx7; ry", "garbage-read", "read-uncommitted"),
      ("ax1 ay1; ax2 ay2; rx12; ry21", "ax1 ay1; ax2 ay2; rx12; ry12", "G0", "read-uncommitted"),
      ("fail ax1; rx1", "info ax1; rx1", "G1a", "read-committed"),
      ("wx1 wx2; rx1", "wx1 wx2; rx2", "G1b", "read-committed"),
      ("ax1 ry1; ay1 rx1", "ax1 ry; ay1 rx1", "G1c", "read-committed"),
      ("ax1; ax2; rx1; rx2", "ax1; ax2; rx1; rx12", "incompatible-order", "read-committed"),
      ("rx1 ax1", "ax1 rx1", "future-read", "read-committed"),
      ("rx wx1; rx wx2", "rx wx1; rx1 wx2", "lost-update G2-item", "cursor-stability"),
      ("ax1 rx", "rx ax1", "internal", "read-atomic"),
      ("ax1 ay1; ax2 ry; rx12", "ax1 ay1; ax2 ry1; rx12", "G-single-item", "consistent-view"),
      ("ax1 ay1; rx ry1", "ax1 ay1; rx1 ry1", "G-single-item fractured-read", "read-atomic consistent-view"),
      ("wx1 wy1; ry1 rx", "wx1 wy1; ry rx", "G-single-item non-monotonic-read", "monotonic-atomic-view"),
      (
        "ax1; rx1 ay1; ry1 rx", "ax1; rx1 ay1; ry1 rx1", "G-single-item causality-violation",
        "consistent-view causal"
      ),
      (
        "ax1; ay1; rx1 ry; ry1 rx", "ax1; ay1; rx1 ry; ry1 rx1", "G-nonadjacent-item",
        "repeatable-read snapshot-isolation"
      ),
      ("rx ay1; ry ax1", "rx ay1; ry1 ax1", "G2-item", "repeatable-read"),
      (
        "info ay1 ax1; rx ry1", "info ay1 ax1; rx ry", "G-single-item fractured-read", "read-atomic consistent-view"
      ),
    ])
  func anomalies(wrong: String, right: String, names: String, models: String) throws {
    let isolation = try Self.isolation(wrong)
    #expect(isolation.anomalies.map(\.anomaly.name).joined(separator: " ") == names)
    #expect(isolation.ruledOut.map(\.name).joined(separator: " ") == models)
    #expect(try Self.isolation(right).summary == nil)
  }

  @Test(
    "The checker agrees with a brute-force checker for each model on 20,000 histories", .slow,
    arguments: [true, false], 0..<4)
  func everyOrder(hasLists: Bool, part: Int) throws {
    var counts = Array(repeating: (held: 0, violated: 0, missed: 0), count: IsolationModel.all.count)
    #if DEBUG
    let size = 1_500
    #else
    let size = 5_000
    #endif
    for seed in UInt64(part * size)..<UInt64((part + 1) * size) {
      let small = SmallTransactions(seed: seed, hasLists: hasLists)
      let isolation = Isolation(try Self.transactions(small.text))
      let models = small.models
      for (slot, model) in IsolationModel.all.enumerated() {
        let isAccused = isolation.anomalies.contains { model.forbids($0.anomaly) }
        if isAccused { counts[slot].violated += 1 } else if models.contains(model) { counts[slot].held += 1 }
        guard isAccused == models.contains(model) else { continue }
        counts[slot].missed += 1
        guard isAccused || isolation.isComplete(for: model) else { continue }
        Issue.record("\(model.name), seed \(seed): \(isolation.summary ?? "nothing was found")\n\(small.text)")
        return
      }
    }
    // Both verdicts are frequent, and incomplete checks still find most violations.
    for (model, count) in zip(IsolationModel.all, counts) {
      #expect(
        count.held > size / 5 && count.violated > size / 100 && count.missed < count.violated / 10 + 20,
        "\(model.name): \(count)")
    }
  }

  @Test("A stale register read violates only strict models, and the proof explains why it is stale")
  func staleRegister() throws {
    let text = ["[:w :x 1]", "[:w :x 2]", "[:r :x 1]"].enumerated().flatMap { process, step in
      ["invoke", "ok"].map { "{:process \(process) :type :\($0) :value [\(step)]}" }
    }
    let isolation = Isolation(try Self.transactions(text.joined(separator: "\n")))
    #expect(isolation.ruledOut.map(\.name) == ["strong-snapshot-isolation"])
    #expect(
      isolation.anomalies[0].proof.text == """
        G-single-item-realtime: a transaction read stale data, and missed the effect of one that had ended before.
          T3, process 1: write 2 to key x (line 3)
          T5, process 2: read key x = 1 (line 5)
          T1, process 0: write 1 to key x (line 1)
        Each would have to come before the next one, in the shortest cycle:
          T3 → T5 (realtime): T3 had ended before T5 began
          T5 → T3 (rw): T5 read 1 in key x, and missed 2, which T3 wrote (T1 had 1 before T3 had 2)
        """)
  }

  /// Returns a history in which each transaction misses the append of the next one, forming a cycle.
  private static func ring(_ count: Int, shortcut: Bool) -> String {
    (0..<count).map { index in
      let more = shortcut && index == count / 2 ? "[:r \(index - 2) []]" : ""
      return "{:process \(index) :type :ok :value [[:append \(index) 1] [:r \((index + 1) % count) []] \(more)]}"
    }.joined(separator: "\n")
  }

  @Test("A component of 20,000 transactions yields its shortest cycle, or any cycle if no budget is left", .slow)
  func hugeComponent() throws {
    let short = try #require(
      Isolation(try Self.transactions(Self.ring(20_000, shortcut: true))).anomalies.first?.proof)
    #expect(short.edges.count == 3 && short.isShortest)
    let long = try #require(
      Isolation(try Self.transactions(Self.ring(2_000, shortcut: false)), budget: 5_000).anomalies.first?.proof)
    #expect(long.edges.count == 2_000 && !long.isShortest)
  }

  @Test(
    "A list that shares a byte prefix with an earlier one is parsed in full",
    arguments: [("100 200 300 4", 0), ("100 200 3000", 2)])
  func commonBytes(list: String, anomalies: Int) throws {
    let appends = "[:append 1 100] [:append 1 200] [:append 1 300]"
    let text = [appends, "[:r 1 [100 200 300]]", "[:append 1 4]", "[:r 1 [\(list)]]"].map {
      "{:type :ok :value [\($0)]}"
    }
    #expect(Isolation(try Self.transactions(text.joined())).anomalies.count == anomalies)
  }

  @Test("An unknown outcome keeps the writes of its invocation, and a read may be invoked without a value")
  func partialOutcome() throws {
    let text =
      "{:type :invoke :value [[:r :y] [:append :x 1]]} {:type :info :value [[:r :y nil]]} {:type :ok :value [[:r :x [1]]]}"
    #expect(Isolation(try Self.transactions(text)).summary == nil)
  }

  @Test("A check that exhausts its budget is inconclusive")
  func budget() throws {
    let history = try Self.transactions(Self.ring(100, shortcut: false))
    guard case .inconclusive = Isolation(history, budget: 10).verdict(on: .model(.strictSerializable)) else {
      Issue.record("expected an inconclusive result, because edges were omitted")
      return
    }
  }

  @Test(
    "A history that cannot be checked is rejected with its line",
    arguments: [
      ("[[:append :x 1]]", "h:2:1: 1 is written to key x a second time; each write must use a unique value"),
      (
        "[[:w :y 1]]",
        "h:2:1: found both lists and single values; expected either appends and lists, or writes and values"
      ),
      (
        "[[:cas :x 1]]",
        "h:2:1: found [cas, x, 1] in a transaction; expected a list of micro-operations such as [r, x, [1, 2]], [append, x, 3] or [w, x, 3]"
      ),
      ("[[:r :x [1 2", "h:2:27: this list is unterminated; expected ']'"),
    ])
  func rejection(value: String, message: String) {
    let error = #expect(throws: HistoryError.self) {
      try Self.transactions(
        "{:type :ok :value [[:append :x 1]]}\n{:type :ok :value \(value)\(value.hasSuffix("]") ? "}" : "")")
    }
    #expect(error?.description == message)
  }

  @Test("Damaged transaction histories never trap", .slow)
  func damaged() {
    for seed in 0..<UInt64(40) {
      let bytes = Array(SmallTransactions(seed: seed, hasLists: seed % 2 == 0).text.utf8)
      for position in bytes.indices {
        for change in "[]} 1-:".utf8 {
          var other = bytes
          other[position] = change
          _ = try? Isolation(Self.transactions(String(decoding: other, as: UTF8.self))).anomalies.map(\.proof.text)
        }
      }
    }
  }
}
