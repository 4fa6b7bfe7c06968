import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRun
import FaultlineTestTraits
import Testing

@Suite("Event traces")
struct TraceTests {
  static let paths = [
    "scenarios/raft/leader-crash.yaml", "scenarios/raft/nemesis.yaml",
    "Tests/Fixtures/Scenarios/hunt/datagrams.yaml",
    "scenarios/gossip/spread.yaml",
    "Tests/Fixtures/Scenarios/crdt/restarts.yaml",
    "scenarios/mesh/heal-crash.yaml",
  ]

  static func trace(_ path: String) throws -> (trace: EventTrace, result: RunResult) {
    let scenario = try Repository.read(path)
    let result = try Run(scenario, telemetry: .off).perform()
    let (trace, end) = try #require(Run(scenario, telemetry: .off).trace())
    #expect(end.digest == result.digest, "tracing must not change the run")
    #expect(end.events == result.events)
    return (trace, result)
  }

  @Test("A trace has every event, and every message with its outcome", .slow, arguments: paths)
  func complete(path: String) throws {
    let (trace, result) = try Self.trace(path)
    let counts = result.recording.messages
    #expect(trace.events.count == Int(result.events))
    #expect(trace.processes == result.recording.processes)
    var sent = UInt64(0)
    var delivered = UInt64(0)
    var copies = UInt64(0)
    var dropped = [UInt64](repeating: 0, count: DropReason.allCases.count)
    for message in trace.messages {
      if message.isCopy { copies += 1 } else { sent += 1 }
      switch message.outcome {
      case .inFlight: break
      case .delivered, .waited: delivered += 1
      case .lost(let reason): dropped[reason.rawValue] += 1
      }
    }
    #expect(sent == counts.sent && delivered == counts.delivered && copies == counts.duplicated)
    #expect(dropped == counts.dropped)
    // A process handles a waiting message at most once.
    let takenUp = trace.events.filter { $0.kind == .request && $0.detail > 0 }.map(\.detail)
    #expect(Set(takenUp).count == takenUp.count)
    #expect(takenUp.allSatisfy { trace.messages[Int($0) - 1].outcome == .waited })
    #expect(trace.operations.count == result.recording.history.count { $0.kind == .invoke })
    let ended = trace.events.count { $0.kind == .sync && $0.cause > 0 }
    let begun = result.recording.draws.reduce(0) { $0 + Int($1.syncs) }
    // A sync that a crash interrupts never ends.
    let lost = result.recording.incidents.crashes == 0 ? 0 : begun
    #expect((begun - lost...begun).contains(ended + trace.openSyncs.count))
  }

  @Test(
    "A cause precedes its event, and a message arrives at its destination after it was sent", .slow,
    arguments: paths
  )
  func causes(path: String) throws {
    let (trace, _) = try Self.trace(path)
    #expect(zip(trace.events, trace.events.dropFirst()).allSatisfy { $0.at <= $1.at })
    #expect(trace.events.indices.allSatisfy { trace.events[$0].cause < UInt32($0 + 1) })
    for (index, message) in trace.messages.enumerated() where message.endIn > 0 {
      #expect(message.sentIn <= message.endIn)
      guard message.outcome == .delivered else { continue }
      let arrival = trace.events[Int(message.endIn) - 1]
      #expect(arrival.kind == .message && arrival.process == message.to)
      #expect(arrival.detail == UInt32(index + 1) && arrival.cause == message.sentIn)
    }
  }

  @Test(
    "A scene of the trace shows the same state as an inspection at that time", .slow,
    arguments: [
      ("scenarios/raft/leader-crash.yaml", 6_500), ("Tests/Fixtures/Scenarios/crdt/restarts.yaml", 9_000),
      ("scenarios/mesh/heal-crash.yaml", 40_000),
    ])
  func scenes(path: String, milliseconds: Int64) throws {
    let scenario = try Repository.read(path)
    let (trace, _) = try #require(Run(scenario, telemetry: .off).trace())
    let moment = Nanoseconds.milliseconds(milliseconds)
    let visibleState = trace.visibleState(at: moment.count)
    let inspection = try Run(scenario).inspect(at: .time(.zero + moment))
    for (shown, process) in zip(visibleState, inspection.processes) {
      #expect(shown["condition"] ?? "down" == process.state, "\(process.name)")
      for detail in process.details
      where ["role", "term", "commit", "log", "changes", "counter", "mode", "registry"].contains(detail.name) {
        #expect(shown[detail.name] ?? "" == detail.value, "\(process.name) \(detail.name)")
      }
    }
  }

  @Test("A message lost in a partition refers to the fault that dropped it", .slow)
  func blame() throws {
    let (trace, result) = try Self.trace("Tests/Fixtures/Scenarios/raft/majority-minority.yaml")
    let lost = trace.messages.filter { $0.outcome == .lost(.cut) }
    #expect(lost.count > 10)
    #expect(lost.allSatisfy { $0.fault >= 0 })
    let effects = result.recording.faults.map { $0.effects[FaultRecord.Effect.messagesCut.rawValue] }
    for (fault, count) in effects.enumerated() {
      #expect(lost.count { $0.fault == Int32(fault) } <= Int(count))
    }
  }
}

@Suite("String columns of a trace")
struct TraceStringsTests {
  private static func roundTrip(_ texts: [String]) -> [String] {
    var table = TraceStrings()
    var column = TraceStrings.Column()
    for text in texts { table.append(text, to: &column) }
    return texts.indices.map { table.text(column, row: $0) }
  }

  @Test("Strings round-trip unchanged, including their numbers")
  func wholeTexts() {
    let texts = [
      "", "leader", "term 3, after 41 of term 3, commit 41, 1 entry",
      "term 4, after 9 of term 3, commit 41, 2 entries",
      "0", "00", "007", "1–4 of term 1", "999999999999999", "1234567890123456", "12345678901234567890", "x1y2",
      "-5",
      "no more than 0.5 %", "ünïcödé 7",
    ]
    #expect(Self.roundTrip(texts) == texts)
  }

  @Test("Strings that differ only in their numbers share a template")
  func templates() {
    var table = TraceStrings()
    var column = TraceStrings.Column()
    for number in 0..<1_000 { table.append("term \(number), vote n\(number % 5)", to: &column) }
    #expect(table.templates.count == 1)
  }

  @Test("Hashes are truncated to twelve digits; a truncated string reports the number of omitted bytes")
  func shortened() {
    var table = TraceStrings()
    var column = TraceStrings.Column()
    table.append(Detail.hash(0x00f4_bf2c_1a9d_3e7b), to: &column)
    #expect(table.text(column, row: 0) == "00f4bf2c1a9d…")
    let long = String(repeating: "k7 ", count: 200)
    let cut = Self.roundTrip([long])[0]
    #expect(cut.hasPrefix("k7 k7 ") && cut.hasSuffix("(200 more bytes)"))
    let wide = String(repeating: "ä", count: 300)
    #expect(Self.roundTrip([wide])[0].hasSuffix("(200 more bytes)"))
  }
}
