import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineTelemetry
import FaultlineWorkloads

/// Serves reads that bypass the Raft log.
extension KVServer {
  mutating func read(
    _ request: KVRequest, _ mode: ReadMode, from client: Endpoint, _ context: StepContext,
    _ effects: inout Effects<RaftKV>
  ) {
    let read = KVReads.Read(
      client: client, request: request.request, attempt: request.attempt, key: request.operation.key)
    if trace.isTraced { effects.report(.start(read.span, parent: .incoming)) }
    switch mode {
    case .stale: return respond(read, &effects)
    case .session:
      if applied >= request.seen { return respond(read, &effects) }
      guard reads.count < settings.rules.limits.reads else { return reject(read, overloaded: true, &effects) }
      return reads.wait(read, for: request.seen)
    case .local:
      return raft.role == .leader ? respond(read, &effects) : reject(read, overloaded: false, &effects)
    case .lease where raft.holdsLease(at: context.monotonic): return respond(read, &effects)
    case .lease, .readIndex, .log:
      if mode == .lease, raft.role == .leader { lapsedLeases += 1 }
      guard raft.role == .leader else { return reject(read, overloaded: false, &effects) }
    case .follower: break
    }
    switch raft.read() {
    case .waiting(let ticket): reads.wait(read, ticket: ticket)
    case .notLeader: reject(read, overloaded: false, &effects)
    case .overloaded: reject(read, overloaded: true, &effects)
    }
  }

  mutating func serveReads(_ effects: inout Effects<RaftKV>) {
    while let read = reads.next(applied: applied) { respond(read, &effects) }
  }

  mutating func rejectReads(upTo ticket: ReadTicket, _ effects: inout Effects<RaftKV>) {
    for read in reads.giveUp(upTo: ticket) { reject(read, overloaded: false, &effects) }
  }

  private func respond(_ read: KVReads.Read, _ effects: inout Effects<RaftKV>) {
    let outcome = KVOutcome(.value(store[read.key]), index: applied)
    respond(read.request, read.attempt, .outcome(outcome), to: read.client, &effects)
    guard trace.isTraced else { return }
    effects.report(.annotate(read.span, "raft.term", .integer(Int64(clamping: raft.state.term))))
    effects.report(.annotate(read.span, "raft.applied_index", .integer(Int64(clamping: applied))))
    effects.report(.end(read.span, .ok))
  }

  private func reject(_ read: KVReads.Read, overloaded: Bool, _ effects: inout Effects<RaftKV>) {
    let reply: KVResponse.Answer = overloaded ? .outcome(KVOutcome(.overloaded)) : .refused(leader: raft.leader)
    respond(read.request, read.attempt, reply, to: read.client, &effects)
    if trace.isTraced { effects.report(.end(read.span, .error(overloaded ? "overloaded" : "not the leader"))) }
  }
}

/// Reads that wait for the leader to confirm them, or for entries to be applied.
struct KVReads: Sendable {
  struct Read: Sendable {
    let client: Endpoint
    let request: RequestID
    let attempt: UInt32
    let key: KVKey

    var span: SpanKey { SpanKey(.read, request.rawValue, attempt) }
  }

  /// Reads waiting for the leader's confirmation, ordered by ticket.
  private var unconfirmed: ContiguousArray<(ticket: ReadTicket, read: Read)> = []
  /// Confirmed reads, ordered by the index that must be applied before they are served.
  private var confirmed: ContiguousArray<(index: LogIndex, read: Read)> = []

  var count: Int { unconfirmed.count + confirmed.count }

  mutating func wait(_ read: Read, ticket: ReadTicket) { unconfirmed.append((ticket, read)) }

  mutating func wait(_ read: Read, for index: LogIndex) {
    let slot = confirmed.lastIndex { $0.index <= index }.map { $0 + 1 } ?? 0
    confirmed.insert((index, read), at: slot)
  }

  mutating func confirm(upTo ticket: ReadTicket, at index: LogIndex) {
    let done = unconfirmed.prefix { $0.ticket <= ticket }.count
    for position in 0..<done { wait(unconfirmed[position].read, for: index) }
    unconfirmed.removeFirst(done)
  }

  /// Removes and returns the next read that can be served from the entries up to `applied`; nil if there is none.
  mutating func next(applied: LogIndex) -> Read? {
    guard let first = confirmed.first, first.index <= applied else { return nil }
    return confirmed.removeFirst().read
  }

  mutating func giveUp(upTo ticket: ReadTicket) -> [Read] {
    let done = unconfirmed.prefix { $0.ticket <= ticket }.map(\.read)
    unconfirmed.removeFirst(done.count)
    return done
  }
}
