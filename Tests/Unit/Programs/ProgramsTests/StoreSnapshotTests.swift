import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import Testing

@Suite("Snapshots of the key-value store")
struct StoreSnapshotTests {
  static func key(_ number: Int) -> KVKey { KVKey(number: number) }

  /// A server that takes a snapshot after every `entries` entries, and then keeps none of them in its log.
  static func server(entries: Int = 1, level: Int = 1) -> ProgramHarness<RaftKV> {
    var rules = Rules.standard
    rules.limits.trailing = 0
    let settings = RaftKVSettings(
      servers: 1, rules: rules, sessions: 16, snapshots: SnapshotSettings(entries: entries, level: level))
    return ProgramHarness(RaftKV(server: NodeID(0), settings: settings))
  }

  /// The content of a server's disk according to its effects.
  struct DiskImage {
    var state: HardState?
    var first = 0
    var log: ContiguousArray<RaftRecord> = []
    var snapshot: Snapshot?

    mutating func take(_ effects: [Effect<RaftKV>]) {
      for effect in effects {
        switch effect {
        case .append(let record, let file) where file == RaftRecord.logFile: log.append(record)
        case .truncate(let file, let keeping) where file == RaftRecord.logFile:
          log.removeLast(max(0, first + log.count - keeping))
        case .discard(let file, let position) where file == RaftRecord.logFile:
          log.removeFirst(min(log.count, position - first))
          first = position
        case .replace(_, .hardState(let found)): state = found
        case .replace(_, .snapshot(let found)): snapshot = found
        default: break
        }
      }
    }

    var recovered: Recovered<RaftRecord> { recovered(damaged: false) }

    /// Returns the state that a restart recovers, optionally with a damaged snapshot.
    func recovered(damaged: Bool) -> Recovered<RaftRecord> {
      let state = ContiguousArray(state.map { [RaftRecord.hardState($0)] } ?? [])
      return Recovered(
        files: [
          StoredFile(state), StoredFile(log, from: first), StoredFile(state),
          StoredFile(
            ContiguousArray(snapshot.map { [RaftRecord.snapshot($0)] } ?? []),
            damagedRecords: damaged ? [.init(position: 0, kind: .damaged)] : []),
        ], restarts: 1)
    }
  }

  /// A single server that has handled these operations, and its disk.
  static func asked(
    _ operations: [KVOperation], entries: Int = 3, level: Int = 1
  ) -> (server: ProgramHarness<RaftKV>, disk: DiskImage) {
    var harness = server(entries: entries, level: level)
    var disk = DiskImage()
    var written: UInt64 = 0
    func complete(_ effects: [Effect<RaftKV>]) -> [Effect<RaftKV>] {
      var all = effects
      var pending = effects
      while pending.contains(where: { if case .sync = $0 { true } else { false } }) {
        written += 1
        pending = harness.step(.writeCompleted(WriteToken(written)))
        all += pending
      }
      return all
    }
    func act(_ input: Input<RaftKV>, after time: Nanoseconds = .zero) -> [Effect<RaftKV>] {
      let effects = complete(harness.step(input, after: time))
      disk.take(effects)
      return effects
    }
    _ = act(.started(Recovered(files: [ContiguousArray<RaftRecord>](), restarts: 0)))
    _ = act(.timerFired(TimerID(0)), after: .milliseconds(400))
    _ = act(.message(.openSession(SessionRequest(requestID: RequestID(0))), from: Endpoint(NodeID(5))))
    let opened = act(.timerFired(TimerID(2)))
    var session: LogIndex = 0
    for case .send(.sessionOpened(let answer), _, _, _) in opened { session = answer.session }
    for (number, operation) in operations.enumerated() {
      let request = KVRequest(
        request: RequestID(UInt64(number) + 1), attempt: 1, session: session, oldestOpen: RequestID(1),
        operation: operation)
      _ = act(.message(.request(request), from: Endpoint(NodeID(5))))
      _ = act(.timerFired(TimerID(2)))
    }
    return (harness, disk)
  }

  static let operations: [KVOperation] =
    (0..<40).map { .put(key($0 % 11), Array(repeating: UInt8($0), count: Int($0) % 5)) }
    + (0..<9).flatMap { [.append(key(20), [0x30 + $0]), .add(key(21), [0x30 + $0 / 2])] }
    + [
      .delete(key(3)), .compareAndSet(key(4), expected: nil, new: [1]), .put(KVKey([]), []), .delete(key(99)),
      .compareAndSet(key(5), expected: [38, 38, 38], new: [7]), .get(key(4), .log),
    ]

  @Test(
    "A restarted server recovers its store from its snapshot and log",
    arguments: [1, 3, 7, 1_000])
  func restarted(entries: Int) {
    let (before, disk) = Self.asked(Self.operations, entries: entries)
    #expect((disk.snapshot != nil) == (entries < 1_000))
    #expect((disk.first > 0) == (disk.snapshot != nil), "the log is compacted")
    var after = Self.server(entries: 1_000)
    after.step(.started(disk.recovered))
    // Entries in the snapshot are applied immediately, the others when they are committed again.
    after.step(.timerFired(TimerID(0)), after: .milliseconds(400))
    for token in 1...4 { after.step(.writeCompleted(WriteToken(UInt64(token)))) }
    #expect(after.program.fingerprint == before.program.fingerprint)
    #expect(after.program.serverStatus.applied == before.program.serverStatus.applied + 1)
  }

  @Test("Equal stores have identical snapshots, whatever snapshots were taken before")
  func canonical() throws {
    let (_, one) = Self.asked((0..<24).map { .put(Self.key($0), [1]) }, entries: 26)
    let (_, other) = Self.asked((0..<24).map { .put(Self.key($0), [1]) }, entries: 5)
    let first = try #require(one.snapshot)
    #expect(first.lastIndex == 26)
    // The same entries, with earlier snapshots in between.
    var last: Snapshot?
    for entries in [5, 13, 26] {
      let (_, disk) = Self.asked((0..<24).map { .put(Self.key($0), [1]) }, entries: entries)
      if disk.snapshot?.lastIndex == 26 { last = disk.snapshot }
      if let last { #expect(last == first) }
    }
    #expect(other.snapshot != nil)
  }

  @Test("A server with a damaged snapshot starts impaired")
  func damaged() throws {
    var (_, disk) = Self.asked(Self.operations, entries: 3)
    var after = Self.server()
    after.step(.started(disk.recovered(damaged: true)))
    #expect(after.program.serverStatus.isImpaired && after.program.serverStatus.applied == 0)
    // Even if the log is intact: later entries in the snapshot may have been acknowledged.
    disk.first = 0
    disk.log = [.entry(.noop(term: 1))]
    var other = Self.server()
    other.step(.started(disk.recovered(damaged: true)))
    #expect(other.program.serverStatus.isImpaired && other.program.serverStatus.lastIndex == 1)
  }

  @Test("A server that cannot read an intact snapshot exits without changing its disk")
  func foreign() throws {
    var (_, disk) = Self.asked(Self.operations, entries: 3)
    let snapshot = try #require(disk.snapshot)
    var content = snapshot.content
    // Changes the version in the snapshot's frame header.
    content[4] ^= 4
    disk.snapshot = Snapshot(lastIndex: snapshot.lastIndex, lastTerm: snapshot.lastTerm, content: content)
    var after = Self.server()
    let effects = after.step(.started(disk.recovered))
    guard effects.count == 1, case .exit = effects[0] else {
      Issue.record("expected only an exit, found \(effects)")
      return
    }
  }

  @Test("The bytes of snapshot format 1 do not change")
  func golden() throws {
    let (_, disk) = Self.asked([.put(KVKey([0x6B]), [0x76])], entries: 3, level: 0)
    let snapshot = try #require(disk.snapshot)
    let content = snapshot.content
    #expect(content.starts(with: Array("FLKV".utf8) + [1, 0, 0, 0]) && snapshot.lastIndex == 3)
    let text = content.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    let frame =
      "464c4b56" + "01000000" + "6700000000000000" + "6700000000000000" + "b2b98868" + "e251fedc"
    // Format and checksum; one session with its one result; one value.
    let head = "01000000" + "c345de23559d8d7c"
    let session =
      "01000000" + "0200000000000000" + "0000050000000000" + "0300000000000000" + "0100000000000000" + "01000000"
      + "0100000000000000" + "66f713f74e0f7da5" + "01" + "0300000000000000"
    let value = "0100000000000000" + "80565b875396529d" + "01000000" + "6b" + "01000000" + "76"
    #expect(text == frame + head + session + value)
  }
}
