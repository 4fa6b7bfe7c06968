import FaultlinePrimitives
import FaultlineRaft
import Testing

@Suite("Compacted logs")
struct CompactedLogTests {
  @Test(
    "Compaction and truncation keep the remaining entries unchanged, for any segment size",
    arguments: [1, 2, 4, 1024])
  func compacted(segment: Int) {
    let terms: [Term] = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]
    let whole = Log(entries(terms), segment: segment)
    for base in 0...terms.count {
      for cut in base...terms.count {
        var log = whole
        log.compact(to: LogIndex(base))
        log.truncate(after: LogIndex(cut))
        #expect(log.base == LogIndex(base) && log.lastIndex == LogIndex(cut))
        #expect(Array(log.entries) == Array(whole.entries[base..<cut]))
        #expect(
          log.lastTerm == (cut == 0 ? 0 : terms[cut - 1]) && log.lastFingerprint == log.entries.last?.fingerprint)
        for index in base...cut { #expect(log.term(at: LogIndex(index)) == whole.term(at: LogIndex(index))) }
        for index in base..<cut { #expect(log[LogIndex(index + 1)] == whole[LogIndex(index + 1)]) }
        // The log does not contain compacted entries, but still knows the index and term of the last one.
        for index in 0...cut {
          #expect(log.contains(index: LogIndex(index), term: whole.term(at: LogIndex(index))) == (index >= base))
        }
        #expect(log.bytes(after: 0, through: log.lastIndex) == (cut - base) * entries([1])[0].count)
        log.append(entry(9, 1))
        #expect(log.lastIndex == LogIndex(cut + 1) && log[log.lastIndex].term == 9 && log.lastTerm == 9)
      }
    }
  }

  @Test("A log behaves like an array after any appends, truncations, compactions and resets")
  func model() {
    var log = Log(segment: 4)
    var model: [Entry] = []
    var base = 0
    for step in 0..<3_000 {
      let draw = Choices(seed: 3).choose(Purpose(903, "log"), Entities(0), UInt64(step), below: 1_000)
      switch draw {
      case ..<900:
        let entry = Entry(term: Term(step / 50 + 1), command: Array(repeating: 7, count: Int(draw) % 9))
        log.append(entry)
        model.append(entry)
      case ..<940:
        let kept = max(base, Int(draw) % (model.count + 1))
        log.truncate(after: LogIndex(kept))
        model.removeLast(model.count - kept)
      case ..<990:
        base = max(base, model.count * Int(draw % 10) / 10)
        log.compact(to: LogIndex(base))
      default:
        base = model.count + Int(draw % 7)
        log.reset(to: LogIndex(base), term: Term(step / 50 + 1))
        while model.count < base { model.append(.noop(term: Term(step / 50 + 1))) }
      }
      #expect(log.base == LogIndex(base) && log.lastIndex == LogIndex(model.count))
      #expect(Array(log.entries) == Array(model[base...]))
      #expect(log.lastFingerprint == model[base...].last?.fingerprint)
      let bytes = model[base...].reduce(0) { $0 + $1.count }
      #expect(log.bytes(after: LogIndex(base), through: log.lastIndex) == bytes)
    }
  }

  @Test("A log that is reset to a snapshot knows only the snapshot's last index and term")
  func reset() {
    var log = Log(entries([1, 1, 2]))
    log.reset(to: 7, term: 3)
    #expect(log.lastIndex == 7 && log.lastTerm == 3 && log.lastFingerprint == nil && log.entries.isEmpty)
    #expect(log.contains(index: 7, term: 3) && !log.contains(index: 3, term: 2))
    #expect(log.isUpToDate(lastIndex: 7, term: 3) && !log.isUpToDate(lastIndex: 9, term: 2))
    log.append(entry(3, 8))
    #expect(log.firstIndexOfTerm(at: 8) == 7 && log.lastIndex(ofTerm: 3, notAfter: 8) == 8)
  }
}

@Suite("Recovery from a stored snapshot")
struct RecoveredLogTests {
  static func snapshot(_ index: LogIndex, _ term: Term) -> Snapshot {
    Snapshot(lastIndex: index, lastTerm: term, content: [1])
  }

  static func server(_ snapshot: Snapshot?, from first: LogIndex, _ terms: [Term]) -> Server {
    Server(
      Raft(
        id: NodeID(0), members: [NodeID(0)], state: HardState(term: 9), snapshot: snapshot, from: first,
        entries: entries(terms)))
  }

  @Test(
    "Stored entries that agree with the snapshot and extend beyond it are kept",
    arguments: [(1, 0), (2, 2), (3, 3), (4, 3)] as [(LogIndex, LogIndex)])
  func agree(first: LogIndex, base: LogIndex) {
    let terms: [Term] = Array([1, 1, 2, 2, 3].dropFirst(Int(first) - 1))
    var server = Self.server(Self.snapshot(3, 2), from: first, terms)
    #expect(server.raft.log.base == base && server.raft.log.lastIndex == 5 && server.raft.commit == 3)
    #expect(server.raft.state.lost == .nothing)
    let actions = server.step { $0.start(at: .zero, &$1) }
    #expect(!actions.contains { if case .truncate = $0 { true } else { false } })
  }

  @Test(
    "Stored entries that end before the snapshot or conflict with it are removed",
    arguments: [(1, [1, 1]), (1, [1, 1, 1, 1]), (3, []), (2, [1])] as [(LogIndex, [Term])])
  func others(first: LogIndex, terms: [Term]) {
    var server = Self.server(Self.snapshot(3, 2), from: first, terms)
    #expect(server.raft.log.base == 3 && server.raft.log.lastIndex == 3 && server.raft.log.lastTerm == 2)
    #expect(server.raft.state.lost == .nothing)
    let actions = server.step { $0.start(at: .zero, &$1) }
    #expect(actions.contains(.truncate(after: 3)) && actions.contains(.discard(upTo: 3)))
  }

  @Test("A gap between the snapshot and the stored entries is treated as data loss")
  func hole() {
    for snapshot in [Self.snapshot(3, 2), nil] {
      var server = Self.server(snapshot, from: 6, [3, 3])
      #expect(server.raft.state.lost == .entries)
      #expect(server.raft.log.lastIndex == snapshot?.lastIndex ?? 0)
      server.step { $0.start(at: .zero, &$1) }
      #expect(server.completeWrite().contains(.truncate(after: server.raft.log.base)))
    }
  }

  @Test("A snapshot with a newer term than the stored one raises the server's term")
  func term() {
    let raft = Raft(
      id: NodeID(0), members: [NodeID(0)], state: HardState(term: 2), snapshot: Self.snapshot(3, 4), from: 4)
    #expect(raft.term == 4 && raft.state.vote == nil)
  }
}

@Suite("Taking and installing snapshots")
struct SnapshotTests {
  static func snapshot(_ index: LogIndex, _ term: Term, _ content: [UInt8] = [1, 2, 3]) -> Snapshot {
    Snapshot(lastIndex: index, lastTerm: term, content: content)
  }

  static func follower(_ terms: [Term], rules: Rules = .paper) -> Server {
    Server(
      Raft(
        id: NodeID(0), members: (0..<3).map { NodeID($0) }, rules: rules, state: HardState(term: 5),
        entries: entries(terms)))
  }

  static func install(
    _ snapshot: Snapshot, offset: Int = 0, _ chunk: [UInt8]? = nil, term: Term = 5
  ) -> Message {
    .installSnapshot(
      InstallSnapshot(
        term: term, round: 3, name: snapshot.name, offset: UInt64(offset), chunk: chunk ?? snapshot.content))
  }

  static func replies(_ actions: [Action]) -> [SnapshotReply.Result] {
    actions.compactMap { if case .send(.snapshotReply(let reply), _, _) = $0 { reply.result } else { nil } }
  }

  @Test("A server saves only newer snapshots of committed entries, one at a time")
  func taken() {
    var server = Self.follower([1, 1, 2])
    server.receive(append(5, after: (3, 2), commit: 2), from: 1)
    server.completeWrites()
    var made = Outbox<Action>()
    func take(_ index: LogIndex, _ term: Term) -> Bool {
      server.raft.saveSnapshot(Self.snapshot(index, term), &made)
    }
    #expect(!take(3, 2) && !take(2, 2) && !take(9, 1))
    #expect(take(1, 1) && !take(2, 1))
    server.raft.writeCompleted(9, at: .zero, &made)
    #expect(server.raft.snapshot?.lastIndex == 1 && !take(1, 1) && take(2, 1))
  }

  @Test("A follower accepts snapshot chunks in order, and each only once")
  func chunks() {
    var server = Self.follower([1])
    let snapshot = Self.snapshot(4, 2, [1, 2, 3, 4, 5])
    func hear(_ offset: Int, _ chunk: [UInt8]) -> [SnapshotReply.Result] {
      Self.replies(server.receive(Self.install(snapshot, offset: offset, chunk), from: 1))
    }
    #expect(hear(0, []) == [.holds(0)])
    #expect(hear(2, [3, 4]) == [.holds(0)])
    #expect(hear(0, [1, 2]) == [.holds(2)] && hear(0, [1, 2]) == [.holds(2)])
    #expect(hear(2, [3, 4]) == [.holds(4)])
    let last = server.receive(Self.install(snapshot, offset: 4, [5]), from: 1)
    #expect(last.contains(.examine(snapshot)))
    // A different snapshot starts again at offset 0.
    var other = Self.follower([1])
    other.receive(Self.install(snapshot, offset: 0, [1, 2]), from: 1)
    let begun = other.receive(Self.install(Self.snapshot(6, 2), offset: 0, []), from: 1)
    #expect(Self.replies(begun) == [.holds(0)])
  }

  @Test("A snapshot that is damaged, too large or rejected by the application changes nothing")
  func rejection() {
    var rules = Rules.paper
    rules.limits.snapshotBytes = 4
    var server = Self.follower([1, 1], rules: rules)
    let before = server.raft.log
    let large = Self.snapshot(4, 2, [1, 2, 3, 4, 5])
    #expect(Self.replies(server.receive(Self.install(large), from: 1)) == [.refused])
    let small = Self.snapshot(4, 2, [1, 2, 3])
    #expect(Self.replies(server.receive(Self.install(small, [1, 2, 4]), from: 1)) == [.refused])
    #expect(server.receive(Self.install(small), from: 1).contains(.examine(small)))
    let answer = server.step { $0.reject(&$1) }
    #expect(Self.replies(answer) == [.refused])
    #expect(server.raft.log == before && server.raft.commit == 0 && server.raft.snapshot == nil)
  }

  @Test("Installing a snapshot keeps the term and moves the commit index to the snapshot's end")
  func installed() {
    var server = Self.follower([1, 1, 1, 1, 1, 1])
    let snapshot = Self.snapshot(4, 2)
    server.receive(Self.install(snapshot), from: 1)
    server.step { $0.accept(snapshot, &$1) }
    #expect(server.raft.commit == 0, "the snapshot is not durable yet")
    server.completeWrite()
    #expect(server.actions.contains(.install(snapshot)))
    #expect(server.raft.term == 5 && server.raft.commit == 4 && server.raft.log.lastIndex == 4)
    // The conflicting entry at the snapshot's last index was removed with all later ones.
    #expect(server.raft.log.contains(index: 4, term: 2) && server.raft.log.entries.isEmpty)
  }

  @Test("After a snapshot replaces the log, old durable entries do not count for new ones")
  func durable() {
    var server = Self.follower([1, 1, 1, 1, 1, 1])
    let snapshot = Self.snapshot(4, 2)
    server.receive(Self.install(snapshot), from: 1)
    server.step { $0.accept(snapshot, &$1) }
    server.completeWrites()
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    server.completeWrites()
    server.receive(.voteReply(VoteReply(term: 6, granted: true)), from: 1)
    #expect(server.raft.role == .leader && server.raft.progress[0].match == 4)
    // The leader's own entry is not durable yet, and one other copy is not a majority.
    server.receive(.appendReply(AppendReply(term: 6, round: 1, result: .matched(5))), from: 1)
    #expect(server.raft.commit == 4)
    server.completeWrites()
    #expect(server.raft.commit == 5)
  }

  @Test("Entries after the snapshot are kept if the log contains the snapshot's last entry")
  func suffix() {
    var server = Self.follower([1, 1, 2, 2, 3])
    let snapshot = Self.snapshot(4, 2)
    server.receive(Self.install(snapshot), from: 1)
    server.step { $0.accept(snapshot, &$1) }
    server.completeWrite()
    #expect(server.raft.log.base == 4 && server.raft.log.lastIndex == 5 && server.raft.commit == 4)
    #expect(!server.actions.contains { if case .truncate = $0 { true } else { false } })
  }

  @Test("A follower skips entries of a delayed message that its snapshot already contains")
  func late() {
    var server = Self.follower([1])
    let snapshot = Self.snapshot(4, 2)
    server.receive(Self.install(snapshot), from: 1)
    server.step { $0.accept(snapshot, &$1) }
    server.completeWrites()
    func matched(_ message: Message) -> [AppendReply.Result] {
      server.receive(message, from: 1).compactMap {
        if case .send(.appendReply(let reply), _, _) = $0 { reply.result } else { nil }
      }
    }
    #expect(matched(append(5, after: (1, 1), [entry(1, 2), entry(1, 3)])) == [.matched(3)])
    #expect(server.raft.log.lastIndex == 4)
    #expect(matched(append(5, after: (2, 1), [entry(1, 3), entry(2, 4), entry(2, 5)])) == [.matched(5)])
    #expect(server.raft.log.lastIndex == 5 && server.raft.log[5] == entry(2, 5))
  }
}
