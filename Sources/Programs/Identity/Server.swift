import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineTelemetry

/// A simulated SPIRE server, replicated with Raft without snapshots. Only the leader serves agents.
struct Server {
  private static let checkTimer = TimerID(3)
  private static let checkInterval = Nanoseconds.seconds(5)
  /// The Raft settings. Timeouts are long because identity scenarios simulate hours.
  private static let rules = Rules(
    timing: try! Timing(electionTimeout: .seconds(3), .seconds(6), heartbeat: .seconds(1)))

  private(set) var authority: Authority
  private var raft: Raft
  private var host = RaftHost(firstTimer: TimerID(0), slot: 0)
  private var applied: LogIndex = 0
  /// The agent calls that are waiting for simulated CPU time before being proposed to Raft, in arrival order.
  private var pendingCalls = Outbox<Call>()
  private var lastWorkID: UInt64 = 0
  /// The admin commands that are not yet known to be committed.
  private var adminCommands: [Call] = []

  init(_ id: NodeID, _ authority: Authority) {
    self.authority = authority
    raft = Raft(id: id, members: authority.deployment.servers, rules: Self.rules)
  }

  /// True if this server is the leader and has applied everything that earlier leaders committed.
  private var isServing: Bool { raft.role == .leader && applied > 0 && raft.log.term(at: applied) == raft.term }

  var details: [(name: StaticText, value: Detail)] {
    [
      ("health", isServing ? "serving" : "not serving"), ("term", .number(raft.term)),
      ("signing root", .number(UInt64(authority.schedule.active.number))),
      ("waiting calls", .number(UInt64(pendingCalls.count))),
      ("revoked", "\(authority.registry.revoked.map(\.serial))"),
    ]
  }

  mutating func step(_ input: Input<Spire>, _ context: inout StepContext, _ effects: inout Effects<Spire>) {
    let now = context.monotonic
    switch input {
    case .started(let disk):
      let found = RecoveredRaft(disk) { if case .raft(let record) = $0 { record } else { nil } }
      raft = raft.restarted(with: found, restarts: disk.restarts)
      raft.start(at: now, &host.actions)
      // Start the first election immediately, because in a cold start the program's messages are rejected until
      // there is a leader.
      if disk.restarts == 0, raft.id == authority.deployment.servers[0] {
        raft.electionTimerFired(at: now, &host.actions)
      }
      effects.append(.setTimer(Self.checkTimer, after: Self.checkInterval))
    case .timerFired(Self.checkTimer):
      check(&context)
      effects.append(.setTimer(Self.checkTimer, after: Self.checkInterval))
    case .timerFired(let timer): host.timerFired(timer, &raft, at: now, &effects)
    case .writeCompleted(let token): raft.writeCompleted(token.rawValue, at: now, &host.actions)
    case .message(.raft(let message), let peer): raft.receive(message, from: peer.host, at: now, &host.actions)
    case .message(.call(let call), let agent): serve(call, of: agent, &context, &effects)
    case .message(.fetch, let responder) where isServing:
      effects.send(.statement(authority.revocationList(at: context.wall.unixTime)), to: responder)
    case .workDone: if let call = pendingCalls.popFirst() { propose(call, &context) }
    case .admin(let command as Call):
      adminCommands.append(command)
      propose(command, &context)
    default: break
    }
    executeActions(&context, &effects)
  }

  private mutating func serve(
    _ call: Call, of agent: Endpoint, _ context: inout StepContext, _ effects: inout Effects<Spire>
  ) {
    guard isServing else {
      let leader = raft.leader.flatMap(authority.deployment.servers.firstIndex).map(UInt64.init)
      return effects.send(.reply(authority.reply(to: call, .notLeader, value: leader)), to: agent)
    }
    guard call.kind == .sync else {
      pendingCalls.append(call)
      lastWorkID += 1
      return effects.append(
        .work(WorkID(lastWorkID), Demand(time: authority.deployment.settings.issueTime, memory: 0)))
    }
    var call = call
    call.time = context.wall.unixTime
    effects.send(.reply(authority.sync(call)), to: agent)
  }

  /// Proposes the pending admin commands. Also proposes the next step of the root CA rotation if that step is due.
  private mutating func check(_ context: inout StepContext) {
    adminCommands.removeAll { [done = authority.adminCommands] in done.contains($0.number) }
    guard isServing else { return }
    for command in adminCommands { propose(command, &context) }
    var schedule = authority.schedule
    if schedule.advance(to: context.wall.unixTime) { propose(Call(kind: .advanceRoots), &context) }
  }

  /// Proposes a call to Raft. A failed proposal is retried after the agent's timeout or by the next periodic check.
  private mutating func propose(_ call: Call, _ context: inout StepContext) {
    var call = call
    var writer = WireWriter()
    call.time = context.wall.unixTime
    call.encode(into: &writer)
    _ = raft.propose(writer.bytes, &host.actions)
  }

  private mutating func executeActions(_ context: inout StepContext, _ effects: inout Effects<Spire>) {
    while let action = host.next(&raft, &context, &effects, record: { .raft($0) }) {
      switch action {
      case .send(let message, let peer, let after):
        effects.send(.raft(message), to: Endpoint(peer), after: after.map(WriteToken.init))
      case .sync(let number): host.sync(WriteToken(number), &effects)
      case .commit(let last): while applied < last { applyNext(context, &effects) }
      default: break
      }
    }
  }

  private mutating func applyNext(_ context: StepContext, _ effects: inout Effects<Spire>) {
    applied += 1
    var reader = WireReader(raft.log[applied].command)
    // The first entry of a term is a no-op, not a call.
    guard let call = try? Call.decode(from: &reader), let reply = authority.apply(call), isServing
    else { return }
    effects.send(.reply(reply), to: Endpoint(NodeID(call.host)))
    if context.telemetry, reply.svid != nil { effects.report(.add(SeriesKey(.svidsIssued))) }
  }
}
