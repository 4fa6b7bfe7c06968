import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import FaultlineTelemetry

/// Raft servers and a checker that a test drives step by step. A test can alter the state and effects that the
/// checker observes.
struct RaftHarness {
  var checker: RaftChecker
  var servers: [RaftKV]
  private var tokens: [WriteToken?]
  private var draws = DrawCounters()
  private var now = Instant.zero
  private let settings: [RaftKVSettings]

  init(servers count: Int = 3) { self.init(versions: Array(repeating: .newest, count: count)) }

  /// - Parameter versions: the highest version that each server supports.
  init(versions: [WireVersion]) {
    let count = versions.count
    settings = versions.map { RaftKVSettings(servers: count, rules: .paper, wireVersion: $0) }
    checker = RaftChecker(servers: count)
    servers = settings.enumerated().map { RaftKV(server: NodeID(UInt32($0)), settings: $1) }
    tokens = Array(repeating: nil, count: count)
    for process in 0..<count { step(process, .started(Recovered(files: [], restarts: 0))) }
  }

  /// The names of the violated invariants, in order.
  var allViolated: [String] { checker.violations.map { "\($0.invariant)" } }

  /// The violated invariants except `elected-by-majority`, because most tests elect leaders with forged votes.
  var violatedNames: [String] { allViolated.filter { $0 != "elected-by-majority" } }

  /// - Parameters:
  ///   - shown: a substitute server state to pass to the checker.
  ///   - change: changes the effects that the checker sees.
  @discardableResult
  mutating func step(
    _ process: Int, _ input: Input<RaftKV>, showing shown: RaftKV? = nil,
    changing change: (inout ContiguousArray<Effect<RaftKV>>) -> Void = { _ in }
  ) -> [Effect<RaftKV>] {
    now = now + .milliseconds(1)
    var context = StepContext(
      monotonic: now, wall: now, telemetry: false, choices: Choices(seed: 1), process: Entities(UInt64(process)),
      draws: draws)
    var effects = Effects<RaftKV>()
    servers[process].step(input, context: &context, effects: &effects)
    draws = context.draws
    var items = ContiguousArray(effects.items)
    change(&items)
    effects.items = Outbox(items)
    for case .sync(let token, _) in effects.items { tokens[process] = token }
    checker.observe(input, effects: effects, program: shown ?? servers[process], process: process, at: now)
    return Array(effects.items)
  }

  /// Completes the server's last write and all before it.
  mutating func complete(_ process: Int) {
    guard let token = tokens[process] else { return }
    tokens[process] = nil
    step(process, .writeCompleted(token))
  }

  mutating func deliver(
    _ process: Int, _ message: Message, from sender: Int,
    changing change: (inout ContiguousArray<Effect<RaftKV>>) -> Void = { _ in }
  ) {
    step(process, .message(.raft(message), from: Endpoint(NodeID(UInt32(sender)))), changing: change)
  }

  // MARK: Common steps

  /// Lets a full election timeout pass.
  mutating func timeOut(
    _ process: Int, changing change: (inout ContiguousArray<Effect<RaftKV>>) -> Void = { _ in }
  ) {
    now = now + .milliseconds(300)
    step(process, .timerFired(TimerID(0)), changing: change)
  }

  mutating func campaign(_ process: Int) {
    timeOut(process)
    complete(process)
  }

  /// Runs an election that the server wins with one forged vote.
  mutating func elect(
    _ process: Int, changing change: (inout ContiguousArray<Effect<RaftKV>>) -> Void = { _ in }
  ) {
    campaign(process)
    let voter = process == 0 ? 1 : 0
    let term = servers[process].serverStatus.term
    deliver(process, .voteReply(VoteReply(term: term, granted: true)), from: voter, changing: change)
  }

  mutating func sendVoteRequest(
    of process: Int, for candidate: Int, term: Term, lastIndex: LogIndex = 0, lastTerm: Term = 0,
    changing change: (inout ContiguousArray<Effect<RaftKV>>) -> Void = { _ in }
  ) {
    let request = RequestVote(term: term, lastIndex: lastIndex, lastTerm: lastTerm)
    deliver(process, .requestVote(request), from: candidate, changing: change)
  }

  mutating func append(
    _ entries: [Entry], to process: Int, from leader: Int, term: Term, behind previous: (LogIndex, Term) = (0, 0),
    commit: LogIndex = 0, changing change: (inout ContiguousArray<Effect<RaftKV>>) -> Void = { _ in }
  ) {
    let message = AppendEntries(
      term: term, previousIndex: previous.0, previousTerm: previous.1, commit: commit,
      entries: ContiguousArray(entries))
    deliver(process, .appendEntries(message), from: leader, changing: change)
  }

  mutating func acknowledge(_ index: LogIndex, to leader: Int, from process: Int, term: Term) {
    deliver(leader, .appendReply(AppendReply(term: term, result: .matched(index))), from: process)
  }

  mutating func crash(_ process: Int) {
    checker.observeCrash(process: process, at: now)
    tokens[process] = nil
    servers[process] = RaftKV(server: NodeID(UInt32(process)), settings: settings[process])
  }

  mutating func restart(
    _ process: Int, finding state: HardState?, _ entries: [Entry] = [], damaged: Int? = nil,
    showing shown: RaftKV? = nil
  ) {
    let stored = StoredFile<RaftRecord>(ContiguousArray(state.map { [.hardState($0)] } ?? []))
    let damagedRecords = damaged.map { [StoredFile<RaftRecord>.DamagedRecord(position: $0, kind: .damaged)] } ?? []
    let log = StoredFile<RaftRecord>(ContiguousArray(entries.map { .entry($0) }), damagedRecords: damagedRecords)
    let files = [stored, log, stored]
    step(process, .started(Recovered(files: files, restarts: 1)), showing: shown)
  }
}

/// Returns an entry of `term`: a no-op by default, or a distinct session-opening command for each `number`.
func entry(_ term: Term, opening number: Int? = nil) -> Entry {
  guard let number else { return .noop(term: term) }
  var writer = WireWriter()
  writer.write(UInt8(0))
  writer.write(UInt64(9 + number) << 16)
  writer.write(UInt64(1))
  return Entry(term: term, command: writer.bytes)
}

/// Removes the write dependency from every send effect.
func withoutWaiting(_ effects: inout ContiguousArray<Effect<RaftKV>>) {
  effects = ContiguousArray(
    effects.map { effect in
      guard case .send(let message, let peer, _, let span) = effect else { return effect }
      return .send(message, to: peer, after: nil, under: span)
    })
}

/// Removes all send effects.
func silenced(_ effects: inout ContiguousArray<Effect<RaftKV>>) {
  effects.removeAll { if case .send = $0 { true } else { false } }
}
