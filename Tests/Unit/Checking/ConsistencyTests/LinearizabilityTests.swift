import FaultlineConsistency
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Linearizability")
struct LinearizabilityTests {
  static func isLinearizable(_ history: History, _ model: StoreModel) -> Bool? {
    switch Linearizability(.store(model)).check(history) {
    case .linearizable: true
    case .violated, .unexplained: false
    case .inconclusive: nil
    }
  }

  @Test(
    "For small histories the checker agrees with a brute-force search", .slow,
    arguments: StoreModel.allCases, 0..<16)
  func exhaustive(_ model: StoreModel, _ seed: UInt64) {
    var rng = SeededRandom(seed: seed)
    var right = 0
    let rounds = 1_500
    for round in 0..<rounds {
      let small = SmallHistory.random(model, &rng)
      let expected = small.isLinearizable
      if expected { right += 1 }
      let found = Self.isLinearizable(small.history(), model)
      #expect(found == expected, "\(model) seed \(seed) round \(round): \(small.operations)")
      if found != expected { return }
    }
    // Both verdicts occurred often enough.
    #expect(right > rounds / 10 && right < rounds * 9 / 10, "\(right) of \(rounds)")
  }
}

@Suite("Explanations of linearizability violations")
struct LinearizabilityExplanationTests {
  static func explain(_ small: SmallHistory) -> LinearizabilityExplanation? {
    if case .violated(let explanation) = Linearizability(.store(small.model)).check(small.history()) {
      explanation
    } else {
      nil
    }
  }

  static func write(_ process: Int, _ value: Int64, _ call: Int64, _ end: Int64) -> SmallHistory.Operation {
    .init(process: process, function: .write, value: [value], call: call * 1_000_000, end: end * 1_000_000)
  }

  static func read(_ process: Int, _ value: Int64?, _ call: Int64, _ end: Int64) -> SmallHistory.Operation {
    .init(
      process: process, function: .read, value: value.map { [$0] }, call: call * 1_000_000, end: end * 1_000_000)
  }

  @Test("An explanation names the wrong response, its cause, the possible values and the proof")
  func explains() throws {
    // The other two reads and the later write are unrelated.
    let explanation = try #require(
      Self.explain(
        SmallHistory(
          model: .register,
          operations: [
            Self.read(2, nil, 0, 0), Self.write(1, 1, 1, 2), Self.write(1, 2, 3, 4), Self.read(2, 1, 5, 7),
            Self.read(1, 2, 6, 8), Self.write(1, 3, 9, 10),
          ])))
    #expect(
      explanation.text.map { $0.isWhitespace && $0 != "\n" ? " " : $0 }
        == Array(
          """
          c2 read 1, but 1 was already overwritten by 2; the only possible value was 2.
          3 of the 6 operations prove it:
            c1: wrote 1 (operation 1, from 1.00 ms to 2.00 ms)
            c1: wrote 2 (operation 2, from 3.00 ms to 4.00 ms)
            c2: read and got 1 (operation 3, from 5.00 ms to 7.00 ms)
          """))
    #expect(explanation.order.map(\.number) == [1, 2])
  }

  static let causes: [([SmallHistory.Operation], String)] = [
    ([write(1, 1, 1, 2), read(2, 5, 3, 4)], "c2 read 5, but 5 was never written; the only possible value was 1"),
    (
      [read(2, 5, 1, 2), write(1, 5, 3, 4)],
      "c2 read 5, but 5 was written only later, by c1; the only possible value was nothing"
    ),
    (
      [write(1, 1, 1, 2), read(2, nil, 3, 4)],
      "c2 read and got nothing, but a value had already been written; the only possible value was 1"
    ),
    // The second read sees what the first one saw before it was overwritten; the write was still in progress then.
    (
      [read(2, 7, 0, 3), write(1, 7, 1, 9), write(2, 8, 4, 5), read(1, 7, 10, 11)],
      "c1 read 7, but 7 was already overwritten by 8; the write of 7 may have been applied twice; the only possible value was 8"
    ),
  ]

  @Test("An explanation names the right cause", arguments: causes)
  func cause(_ operations: [SmallHistory.Operation], _ sentence: String) throws {
    #expect(Self.explain(SmallHistory(model: .register, operations: operations))?.sentence == sentence)
  }

  @Test(
    "The first wrong response is blamed, and exactly the possible values are listed",
    arguments: [StoreModel.register, .casRegister], 0..<4)
  func blame(_ model: StoreModel, _ seed: UInt64) throws {
    var rng = SeededRandom(seed: 500 + seed)
    for _ in 0..<150 {
      let small = SmallHistory.random(model, &rng)
      guard let explanation = Self.explain(small) else { continue }
      let culprit = Int(explanation.culprit.number)
      #expect(!small.until(culprit, answering: small.operations[culprit].value).isLinearizable, "\(small)")
      if small.operations.count(where: { $0.end == small.operations[culprit].end }) == 1 {
        #expect(small.until(culprit).isLinearizable, "\(small)")
      }
      #expect(explanation.proof.contains(explanation.culprit))
      guard small.operations[culprit].function == .read else { continue }
      let values = Set(small.operations.map(\.value) + [small.initial]).filter {
        small.until(culprit, answering: .some($0)).isLinearizable
      }
      #expect(Set(explanation.states) == Set(values.map { small.datum($0).description }), "\(small)")
    }
  }

  @Test("A proof with a read includes every write of the value read", arguments: 0..<4)
  func closed(_ seed: UInt64) throws {
    var rng = SeededRandom(seed: 900 + seed)
    for _ in 0..<200 {
      let small = SmallHistory.random(.register, &rng)
      guard let explanation = Self.explain(small) else { continue }
      let proof = Set(explanation.proof.map { Int($0.number) })
      let end = small.operations[Int(explanation.culprit.number)].end
      for read in proof where small.operations[read].function == .read {
        for (position, write) in small.operations.enumerated()
        where write.function == .write && write.outcome != .fail {
          let isNeeded = write.value == small.operations[read].value && write.call <= end
          #expect(!isNeeded || proof.contains(position), "\(small)")
        }
      }
    }
  }

  @Test("The budget never changes a verdict; a small one can only make it inconclusive", .slow)
  func budgets() {
    var rng = SeededRandom(seed: 77)
    for _ in 0..<300 {
      let history = SmallHistory.random(.casRegister, &rng).history()
      let large = LinearizabilityTests.isLinearizable(history, .casRegister)
      for budget in [1, 3, 10, 100] {
        switch Linearizability(.store(.casRegister), budget: budget).check(history) {
        case .linearizable: #expect(large == true)
        case .violated, .unexplained: #expect(large == false)
        case .inconclusive: break
        }
      }
    }
  }

  typealias Line = (
    key: String, function: History.Access, value: Value, call: Int64, end: Int64?
  )

  /// Builds a history with one client per operation. An operation without an end time has an unknown outcome.
  static func history(_ lines: [Line]) -> History {
    var history = History()
    for (number, line) in lines.enumerated() {
      let position = history.invoke(
        History.Entry(
          process: history.process(named: "c\(number)"), function: line.function,
          key: history.number(of: .text(line.key)), value: history.number(of: line.value), call: line.call,
          number: UInt64(number)))
      if let end = line.end { history.end(position, .ok, value: nil, index: 0, at: end) }
    }
    return history
  }

  @Test("A key whose check is inconclusive does not hide a violation on another key")
  func hardKey() {
    // Any of many concurrent writes may be the last, but reads cannot see two values without a write between.
    var lines = (0..<16 as Range<Int64>).map { number -> Line in ("hard", .write, .integer(number / 2), number, 100)
    }
    lines += (0..<8 as Range<Int64>).map { number -> Line in
      ("hard", .read, .integer(number), 101 + 2 * number, 102 + 2 * number)
    }
    guard case .inconclusive = Linearizability(.store(.kv), budget: 5_000).check(Self.history(lines)) else {
      Issue.record("expected the check to be inconclusive")
      return
    }
    lines +=
      [
        ("easy", .write, .integer(1), 0, 1), ("easy", .write, .integer(1), 2, 3),
        ("easy", .write, .integer(2), 4, 5),
        ("easy", .read, .integer(1), 6, 7),
      ] as [Line]
    guard case .violated(let explanation) = Linearizability(.store(.kv), budget: 5_000).check(Self.history(lines))
    else {
      Issue.record("a stale read was not found")
      return
    }
    #expect(explanation.key == "easy")
  }

  @Test("Many appends with unknown outcomes are checked in few steps", arguments: [false, true], [false, true])
  func unknownAppends(_ hasWrites: Bool, _ isWrong: Bool) {
    var lines: [Line] = []
    var text = ""
    for number in 0..<60 {
      let isWrite = hasWrites && number % 10 == 7
      let time = Int64(4 * number)
      lines.append(("k", isWrite ? .write : .append, .text("\(number);"), time, nil))
      // Half of them take effect.
      if number % 2 == 1 { text = (isWrite ? "" : text) + "\(number);" }
      guard number % 6 == 5 else { continue }
      let answer = isWrong && number == 59 ? String(text.dropFirst()) : text
      lines.append(("k", .read, .text(answer), time + 1, time + 2))
    }
    switch Linearizability(.store(.kv), budget: 20_000).check(Self.history(lines)) {
    case .linearizable: #expect(!isWrong)
    case .violated, .unexplained: #expect(isWrong)
    case .inconclusive: Issue.record("the budget was exhausted")
    }
  }

  @Test("Operations with log indices are checked in log order, without a search", arguments: [false, true])
  func orderOfTheLog(_ isTold: Bool) {
    // Clients write the same two values concurrently, sometimes without a response, and read them in turn.
    var history = History()
    for number in 0..<60 as Range<UInt64> {
      let isRead = number % 3 == 2
      let position = history.invoke(
        History.Entry(
          process: history.process(named: "c\(number)"), function: isRead ? .read : .write, key: 1,
          value: history.number(of: .integer(Int64(number / 3 % 2))), call: Int64(number / 30), number: number))
      let outcome = number % 9 == 1 ? History.Completion.unknown : .ok
      history.end(position, outcome, value: nil, index: isTold && outcome == .ok ? number + 1 : 0, at: 100)
    }
    switch Linearizability(.store(.casRegister), budget: 1).check(history) {
    case .linearizable: #expect(isTold)
    case .violated, .unexplained: Issue.record("the history is linearizable")
    case .inconclusive: #expect(!isTold)
    }
  }

  @Test("Wrong log indices do not change a verdict", .slow, arguments: StoreModel.allCases)
  func falseIndices(_ model: StoreModel) {
    var rng = SeededRandom(seed: 79)
    var legal = 0
    for _ in 0..<1_500 {
      let small = SmallHistory.random(model, &rng)
      let indices = small.operations.map { _ in 1 + rng.below(5) }
      let isLegal = small.isLinearizable
      #expect(
        LinearizabilityTests.isLinearizable(small.history(index: { indices[$0] }), model) == isLegal, "\(small)")
      if isLegal { legal += 1 }
    }
    #expect((100...1_400).contains(legal))
  }

  @Test("Process names do not change a verdict", .slow)
  func renamed() {
    var rng = SeededRandom(seed: 78)
    for _ in 0..<500 {
      let small = SmallHistory.random(.kv, &rng)
      let once = small.history()
      let again = small.history { "z\(9 - $0)" }
      #expect(
        LinearizabilityTests.isLinearizable(once, .kv) == LinearizabilityTests.isLinearizable(again, .kv))
    }
  }

  @Test("A stale read is blamed, not the write before it, even after many concurrent operations")
  func blameAfterLongSearch() {
    // Twelve writes and twelve reads at once have so many orders that a million steps do not try them all.
    var lines = (0..<12 as Range<Int64>).flatMap { number -> [Line] in
      [
        ("k", .write, .integer(number), number, 100 + number), ("k", .read, .integer(number), number, 100 + number),
      ]
    }
    lines +=
      [
        ("k", .write, .integer(100), 200, 201), ("k", .write, .integer(101), 202, 203),
        ("k", .read, .integer(100), 204, 205),
      ] as [Line]
    guard case .violated(let explanation) = Linearizability(.store(.kv)).check(Self.history(lines)) else {
      Issue.record("a stale read was not found")
      return
    }
    #expect(explanation.culprit.number == 26 && explanation.proof.map(\.number) == [24, 25, 26])
  }
}

@Suite("Session guarantees")
struct SessionGuaranteeTests {
  static func history(
    _ lines: [(process: Int, function: History.Access, index: UInt64, call: Int64, end: Int64)]
  )
    -> History
  {
    var history = History()
    for (number, line) in lines.enumerated() {
      let position = history.invoke(
        History.Entry(
          process: history.process(named: "c\(line.process)"), function: line.function, key: 0, call: line.call,
          number: UInt64(number)))
      history.end(position, .ok, value: 0, index: line.index, at: line.end)
    }
    return history
  }

  static func passed(_ guarantee: SessionGuarantee, _ history: History) -> Bool? {
    switch guarantee.check(history) {
    case .passed: true
    case .violated: false
    case .unchecked: nil
    }
  }

  @Test(
    "A read that misses the client's own earlier write violates read-your-writes",
    arguments: [(7, false), (9, true)] as [(UInt64, Bool)])
  func readYourWrites(_ index: UInt64, _ isRight: Bool) {
    let history = Self.history([(1, .write, 8, 1, 2), (2, .read, 3, 3, 4), (1, .read, index, 3, 4)])
    #expect(Self.passed(.readYourWrites, history) == isRight)
  }

  @Test(
    "A read that is older than the client's earlier read violates monotonic reads",
    arguments: [(4, false), (5, true)] as [(UInt64, Bool)])
  func monotonicReads(_ index: UInt64, _ isRight: Bool) {
    let history = Self.history([(1, .read, 5, 1, 2), (2, .read, 3, 3, 4), (1, .read, index, 3, 4)])
    #expect(Self.passed(.monotonicReads, history) == isRight)
  }

  @Test(
    "Writes applied out of client order violate monotonic writes",
    arguments: [(4, false), (6, true)] as [(UInt64, Bool)])
  func monotonicWrites(_ index: UInt64, _ isRight: Bool) {
    let history = Self.history([(1, .write, 5, 1, 2), (2, .write, 3, 3, 4), (1, .write, index, 3, 4)])
    #expect(Self.passed(.monotonicWrites, history) == isRight)
  }

  @Test(
    "A read must return the value at its log index, or one whose write has an unknown outcome",
    arguments: [
      (5, 1, true), (5, 2, false), (9, 2, true), (9, 1, false), (3, 0, true), (12, 3, true), (12, 0, false),
    ]
      as [(UInt64, Int32, Bool)])
  func committedReads(_ index: UInt64, _ value: Int32, _ isRight: Bool) {
    var history = History()
    let process = history.process(named: "c1")
    func write(_ value: Int64, _ index: UInt64, _ outcome: History.Completion, at time: Int64) {
      let number = history.number(of: .integer(value))
      let position = history.invoke(
        .init(process: process, function: .write, key: 0, value: number, call: time, number: UInt64(time)))
      history.end(position, outcome, value: nil, index: index, at: time + 1)
    }
    // Values 1, 2 and 3: entry 4 writes the first, entry 8 the second, and the third has an unknown outcome.
    write(100, 4, .ok, at: 1)
    write(200, 8, .ok, at: 3)
    write(300, 0, .unknown, at: 5)
    let read = history.invoke(.init(process: process, function: .read, key: 0, call: 7, number: 7))
    history.end(read, .ok, value: value, index: index, at: 8)
    #expect(Self.passed(.committedReads, history) == isRight)
  }

  @Test("Overlapping operations and operations without a log index are not checked")
  func unchecked() {
    let overlapping = Self.history([(1, .write, 8, 1, 5), (1, .read, 3, 3, 4)])
    #expect(Self.passed(.readYourWrites, overlapping) == nil)
    #expect(Self.passed(.monotonicReads, Self.history([(1, .read, 0, 1, 2)])) == nil)
  }

  @Test("A read at the instant of the write's response must see the write only if it came after it")
  func oneInstant() {
    let closed = Self.history([(1, .write, 8, 1, 2), (1, .read, 3, 2, 4)])
    #expect(Self.passed(.readYourWrites, closed) == false)
    var overlapping = History()
    let process = overlapping.process(named: "c1")
    let write = overlapping.invoke(.init(process: process, function: .write, key: 0, call: 1, number: 0))
    let read = overlapping.invoke(.init(process: process, function: .read, key: 0, call: 2, number: 1))
    overlapping.end(write, .ok, value: nil, index: 8, at: 2)
    overlapping.end(read, .ok, value: 0, index: 3, at: 4)
    #expect(Self.passed(.readYourWrites, overlapping) == nil)
  }
}
