import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import Testing

@Suite("A key-value server")
struct ServerTests {
  static func request(_ number: UInt64) -> KVMessage {
    .request(
      KVRequest(
        request: RequestID(number), attempt: 3, session: 1, oldestOpen: RequestID(number),
        operation: .put(KVKey(number: 1), [1])))
  }

  static func session() -> KVMessage { .openSession(SessionRequest(requestID: RequestID(1))) }

  static func append(
    _ entries: [Entry], term: Term, behind previous: (LogIndex, Term), commit: LogIndex
  ) -> KVMessage {
    .raft(
      .appendEntries(
        AppendEntries(
          term: term, previousIndex: previous.0, previousTerm: previous.1, commit: commit,
          entries: ContiguousArray(entries))))
  }

  static func follower() -> ProgramHarness<RaftKV> {
    var server = ProgramHarness(RaftKV(server: NodeID(0), settings: RaftKVSettings(servers: 3)))
    server.start()
    return server
  }

  static func leader() -> ProgramHarness<RaftKV> {
    var server = follower()
    server.step(.timerFired(TimerID(0)), after: .milliseconds(400))
    server.hear(.raft(.voteReply(VoteReply(term: 1, granted: true, isPreVote: true))), from: 1)
    server.step(.writeCompleted(WriteToken(1)))
    server.hear(.raft(.voteReply(VoteReply(term: 1, granted: true))), from: 1)
    return server
  }

  static func answers(_ effects: [Effect<RaftKV>]) -> [KVResponse] {
    sends(effects).compactMap { if case .response(let response) = $0.message { response } else { nil } }
  }

  @Test(
    "A server that is not the leader rejects requests, and names the leader if it knows it",
    arguments: [false, true])
  func rejects(_ knows: Bool) {
    var server = Self.follower()
    if knows { server.hear(Self.append([], term: 1, behind: (0, 0), commit: 0), from: 2) }
    let answers = Self.answers(server.hear(Self.request(1), from: 5))
    let leader = knows ? NodeID(2) : nil
    #expect(answers == [KVResponse(request: RequestID(1), attempt: 3, answer: .refused(leader: leader))])
  }

  @Test("A leader answers a request only after its entry is committed")
  func answers() {
    var server = Self.leader()
    #expect(Self.answers(server.hear(Self.session(), from: 5)).isEmpty)
    #expect(Self.answers(server.hear(Self.request(1), from: 5)).isEmpty)
    #expect(Self.answers(server.step(.timerFired(TimerID(2)))).isEmpty)
    // The no-op is written first; the request's entry is written after that.
    #expect(Self.answers(server.step(.writeCompleted(WriteToken(2)))).isEmpty)
    #expect(Self.answers(server.step(.writeCompleted(WriteToken(3)))).isEmpty)
    let answers = Self.answers(
      server.hear(.raft(.appendReply(AppendReply(term: 1, result: .matched(3)))), from: 1))
    // The request names another client's session, so its session counts as expired.
    #expect(answers == [KVResponse(request: RequestID(1), attempt: 3, answer: .expired)])
  }

  @Test("A proposal that another leader's entry replaces is rejected")
  func superseded() {
    var server = Self.leader()
    server.hear(Self.request(1), from: 5)
    let message = Self.append([.noop(term: 2), .noop(term: 2)], term: 2, behind: (0, 0), commit: 2)
    let answers = Self.answers(server.hear(message, from: 2))
    #expect(answers == [KVResponse(request: RequestID(1), attempt: 3, answer: .refused(leader: NodeID(2)))])
  }

  @Test("A former leader answers its proposal if the new leader commits it")
  func survives() {
    var server = Self.leader()
    server.hear(Self.request(1), from: 5)
    let answers = Self.answers(
      server.hear(Self.append([.noop(term: 2)], term: 2, behind: (2, 1), commit: 3), from: 2))
    #expect(answers.map(\.answer) == [.expired])
  }

  @Test("A server whose write fails exits")
  func failedWrite() {
    var server = Self.leader()
    let effects = server.step(.writeFailed(WriteToken(2)))
    #expect(effects.count == 1)
    guard case .exit? = effects.first else {
      Issue.record("the server continued after a failed write")
      return
    }
  }

  @Test("A restarted server recovers its term, vote and log from disk")
  func recovers() {
    var server = ProgramHarness(RaftKV(server: NodeID(0), settings: RaftKVSettings(servers: 3)))
    server.start([[.hardState(HardState(term: 4, vote: NodeID(2)))], [.entry(.noop(term: 3))]])
    let raft = server.program.server?.raft
    #expect(raft?.state == HardState(term: 4, vote: NodeID(2)))
    #expect(raft?.log.lastTerm == 3)
    #expect(server.program.serverStatus.commit == 0)
    #expect(server.program.status.epoch == 4)
  }

  @Test("An entry that is not a valid command does not change the store")
  func damagedEntry() {
    var server = Self.follower()
    let fingerprint = server.program.fingerprint
    server.hear(Self.append([Entry(term: 1, command: [1, 2])], term: 1, behind: (0, 0), commit: 1), from: 1)
    #expect(server.program.serverStatus.applied == 1)
    #expect(server.program.fingerprint == fingerprint)
  }

  @Test("A leader ignores an acknowledgement of entries beyond its log")
  func acknowledgementBeyondLog() {
    var server = Self.leader()
    server.hear(.raft(.appendReply(AppendReply(term: 1, result: .matched(99)))), from: 1)
    #expect(server.program.serverStatus.commit == 0)
    #expect(!server.step(.timerFired(TimerID(1))).isEmpty)
  }

  @Test("The status shows role and term")
  func status() {
    #expect(Self.leader().program.status.has(RaftKV.bit(of: .leader)))
    #expect(Self.leader().program.status.epoch == 1)
    #expect(Self.follower().program.status.has(RaftKV.bit(of: .follower)))
    #expect(RaftKV(client: NodeID(5), settings: RaftKVSettings(servers: 3)).status.tags == 0)
  }

  /// A follower that has applied one entry, and has begun to build a snapshot of it.
  private func building() -> ProgramHarness<RaftKV> {
    var settings = SnapshotSettings(entries: 1)
    settings.buildTime = .seconds(1)
    var server = ProgramHarness(
      RaftKV(server: NodeID(0), settings: RaftKVSettings(servers: 3, snapshots: settings)))
    server.start()
    let effects = server.hear(Self.append([Self.put(1)], term: 1, behind: (0, 0), commit: 1), from: 1)
    #expect(
      effects.contains { if case .work(WorkID(1), let demand) = $0 { demand.time == .seconds(1) } else { false } })
    #expect(snapshots(in: effects).isEmpty)
    return server
  }

  @Test("Commands applied while a snapshot is being built count toward the next snapshot")
  func bytesDuringABuild() {
    var server = building()
    server.hear(Self.append((2...9).map(Self.put), term: 1, behind: (1, 1), commit: 9), from: 1)
    server.step(.workDone(WorkID(1)))
    for write: UInt64 in 1...2 { server.step(.writeCompleted(WriteToken(write))) }
    let effects = server.hear(Self.append([Self.put(10)], term: 1, behind: (9, 1), commit: 10), from: 1)
    #expect(effects.contains { if case .work(WorkID(10), _) = $0 { true } else { false } })
  }

  private static func put(_ value: UInt8) -> Entry {
    let request = KVRequest(
      request: RequestID(1), attempt: 1, session: 0, oldestOpen: RequestID(1),
      operation: .put(KVKey(number: 1), [value]))
    return Entry(term: 1, command: KVCommand.bytes(of: request))
  }

  private func snapshots(in effects: [Effect<RaftKV>]) -> [Snapshot] {
    effects.compactMap { if case .replace(_, .snapshot(let snapshot)) = $0 { snapshot } else { nil } }
  }

  @Test("A server keeps applying entries while it builds a point-in-time snapshot")
  func backgroundSnapshot() throws {
    var server = building()
    let fingerprint = server.program.fingerprint
    let meanwhile = server.hear(Self.append([Self.put(2)], term: 1, behind: (1, 1), commit: 2), from: 1)
    #expect(server.program.serverStatus.applied == 2 && server.program.fingerprint != fingerprint)
    #expect(!meanwhile.contains { if case .work = $0 { true } else { false } })
    let snapshot = try #require(snapshots(in: server.step(.workDone(WorkID(1)))).first)
    #expect(snapshot.lastIndex == 1)
    #expect(try KVStore(snapshot.content, sessions: 1, limit: .max).fingerprint == fingerprint)
  }

  @Test(
    "A snapshot from the leader is not replaced by an older one that was being built", arguments: [false, true])
  func overtakenSnapshot(isDurable: Bool) {
    var server = building()
    let later = Snapshot(lastIndex: 9, lastTerm: 1, content: KVStore(sessions: 1).snapshot(level: 0))
    let message = InstallSnapshot(term: 1, round: 0, name: later.name, offset: 0, chunk: later.content)
    #expect(snapshots(in: server.hear(.raft(.installSnapshot(message)), from: 1)) == [later])
    if isDurable { for write: UInt64 in 1...2 { server.step(.writeCompleted(WriteToken(write))) } }
    #expect(server.program.serverStatus.applied == (isDurable ? 9 : 1))
    #expect(snapshots(in: server.step(.workDone(WorkID(1)))).isEmpty)
  }
}
