import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineRaftHosting
import FaultlineTelemetry

/// A Raft message between two members of the coordinator group.
public typealias CoordinatorMessage = Message

/// A node's replica of the mesh's coordinator group: a small set of nodes that decides which nodes own keys and
/// replicates those decisions with Raft. Raft messages are routed over the mesh like any other traffic.
package struct CoordinatorGroup: Sendable {
  /// A message to another member that is waiting for a write to become durable. It is queued here because queuing
  /// it in the runtime would block all later messages on the link.
  struct QueuedMessage: Sendable {
    let message: CoordinatorMessage
    let to: NodeID
    let after: WriteNumber?
    let span: SpanKey?
  }

  static let electionTimer = TimerID(8)
  static let heartbeatTimer = TimerID(9)

  private(set) var raft: Raft
  var repair: Boxed<CoordinatorRepair>?
  /// The voters after the last applied entry.
  private var voters: [NodeID]
  private var host = RaftHost(firstTimer: electionTimer, slot: 2)
  var trace: RaftTracer
  private let nodes: Int
  private var applied: LogIndex = 0
  /// The registry that results from applying every decision known by this member to be committed.
  private(set) var registry: Registry
  /// The outgoing messages that are waiting for a disk write, in the order in which Raft produced them.
  private var queuedMessages: ContiguousArray<QueuedMessage> = []
  /// The sequence number of Raft's last completed write. These numbers differ from disk write tokens, which the
  /// node's other writes also use, so `writing` maps the token of each in-flight write to its sequence number.
  private var written: WriteNumber = 0
  private var writing: ContiguousArray<(token: WriteToken, number: WriteNumber)> = []

  /// Creates a replica. A node that is not an initial coordinator learns from the log that it is a member.
  init(id: NodeID, settings: HealingSettings, nodes: Int) {
    registry = Registry(spares: settings.spares)
    raft = Raft(id: id, members: settings.coordinators, rules: settings.rules)
    repair = settings.repair.map { Boxed(CoordinatorRepair(id: id, settings: $0)) }
    voters = settings.coordinators
    trace = RaftTracer(servers: nodes, heals: true)
    self.nodes = nodes
  }

  /// Returns whether this node is a voter. Raft does not tell a server that it was removed, but the registry does.
  func isVoter(given latest: Registry) -> Bool {
    raft.configuration.isVoter(raft.id) && (raft.leader != nil || !latest.excludes(raft.id))
  }

  var serverStatus: ServerStatus { ServerStatus(raft, applied: applied) }

  /// Returns whether a sync in flight is Raft's.
  func isWriting(_ token: WriteToken) -> Bool { writing.contains { $0.token == token } }

  /// Whether this member is the leader and has committed an entry of its own term, so that it knows all earlier
  /// decisions.
  var decides: Bool { raft.decides }

  // MARK: Events

  mutating func start(_ disk: Recovered<MeshRecord>, at now: Instant) {
    raft = raft.restarted(with: disk.raft, restarts: disk.restarts)
    raft.start(at: now, &host.actions)
  }

  mutating func receive(
    _ message: CoordinatorMessage, from sender: NodeID, at now: Instant, _ effects: inout Effects<Mesh>
  ) {
    guard sender.index < nodes else { return }
    if trace.isOn {
      trace.received(message, from: sender, raft, at: now, &effects.telemetry)
      repair?.value.tracer.received(message, &effects.telemetry)
    }
    raft.receive(message, from: sender, at: now, &host.actions)
  }

  mutating func timerFired(
    _ timer: TimerID, given latest: Registry, at now: Instant, _ effects: inout Effects<Mesh>
  ) {
    // A removed coordinator stops campaigning. It lacks committed entries, so it could not win.
    let isRemoved = raft.leader == nil && latest.excludes(raft.id) && raft.log.lastIndex < latest.version
    if timer == Self.electionTimer, isRemoved {
      if trace.isOn { trace.steppedDown(raft, &effects.telemetry) }
      return
    }
    host.timerFired(timer, &raft, at: now, &effects)
  }

  mutating func writeCompleted(_ token: WriteToken, at now: Instant, _ effects: inout Effects<Mesh>) {
    guard let last = writing.last(where: { $0.token <= token }) else { return }
    writing.removeAll { $0.token <= token }
    written = last.number
    if trace.isOn { trace.writeCompleted(written, &effects.telemetry) }
    raft.writeCompleted(written, at: now, &host.actions)
  }

  /// Proposes a decision to Raft.
  ///
  /// - Returns: the leader to forward the proposal to, if another member is the leader; otherwise nil.
  mutating func propose(_ decision: Registry.Decision, under span: SpanKey?, _ effects: inout Effects<Mesh>)
    -> NodeID?
  {
    // Skips decisions that would change nothing, are not allowed, or are in the log already.
    guard registry.admits(decision, nodes: nodes), !isPending(decision) else { return nil }
    let proposal = raft.propose(decision.bytes, &host.actions)
    if let span, case .accepted(let index) = proposal {
      trace.proposed(index, term: raft.term, under: .key(span), &effects.telemetry)
    }
    return proposal == .notLeader ? raft.leader : nil
  }

  private func isPending(_ decision: Registry.Decision) -> Bool {
    guard raft.role == .leader, raft.log.lastIndex > applied else { return false }
    let bytes = decision.bytes
    return ((applied + 1)...raft.log.lastIndex).contains { raft.log[$0].command == bytes }
  }

  // MARK: Actions

  /// Executes Raft's actions.
  ///
  /// - Parameter writes: the number of disk syncs that the node has started.
  /// - Returns: the messages that can be sent now. Messages to the same member stay in order.
  mutating func execute(writes: inout UInt64, _ context: inout StepContext, _ effects: inout Effects<Mesh>)
    -> [QueuedMessage]
  {
    repair?.value.execute(&raft, &host.actions, &trace, at: context.monotonic, &effects.telemetry)
    while let action = host.next(&raft, &context, &effects, record: { .coordinators($0) }) {
      switch action {
      case .send(let message, let peer, let after) where peer.index < nodes:
        let span =
          trace.isOn
          ? trace.sending(message, to: peer, after: after, raft, at: context.monotonic, &effects.telemetry) : nil
        queuedMessages.append(QueuedMessage(message: message, to: peer, after: after, span: span))
      case .sync(let number):
        writes += 1
        host.sync(WriteToken(writes), &effects)
        writing.append((WriteToken(writes), number))
      case .commit(let last):
        apply(upTo: last, at: context.monotonic)
        repair?.value.execute(&raft, &host.actions, &trace, at: context.monotonic, &effects.telemetry)
      case .becamePreCandidate where trace.isOn: trace.campaigned(.preVote, term: raft.term, &effects.telemetry)
      case .becameCandidate where trace.isOn: trace.campaigned(.election, term: raft.term, &effects.telemetry)
      case .becameLeader where trace.isOn: trace.becameLeader(&effects.telemetry)
      case .steppedDown where trace.isOn: trace.steppedDown(raft, &effects.telemetry)
      // Registry reads bypass Raft, and decisions are rare enough that the log needs no snapshots.
      default: break
      }
    }
    if trace.isOn { trace.endStep(raft, at: context.monotonic, &effects.telemetry) }
    return takeReadyMessages()
  }

  private mutating func takeReadyMessages() -> [QueuedMessage] {
    guard !queuedMessages.isEmpty else { return [] }
    var ready: [QueuedMessage] = []
    var kept: ContiguousArray<QueuedMessage> = []
    for queued in queuedMessages {
      let waits = queued.after.map { $0 > written } ?? false
      if waits || kept.contains(where: { $0.to == queued.to }) { kept.append(queued) } else { ready.append(queued) }
    }
    queuedMessages = kept
    return ready
  }

  /// Whether Raft has actions that are not executed yet.
  var hasPendingActions: Bool { !host.actions.isEmpty }

  private mutating func apply(upTo last: LogIndex, at now: Instant) {
    while applied < last {
      applied += 1
      let entry = raft.log[applied]
      if let configuration = entry.configuration {
        guard !configuration.isJoint, configuration.voters != voters else { continue }
        voters = configuration.voters
        registry.apply(coordinators: voters, version: applied)
      } else if let decision = Registry.Decision(entry.command) {
        if registry.admits(decision, nodes: nodes) { registry.apply(decision, version: applied) }
      } else if let decision = HealingDecision(entry.command) {
        repair?.value.committed(decision, at: now)
      }
    }
  }
}

extension Registry {
  /// Returns whether the coordinators have changed, and `node` is not among them.
  fileprivate func excludes(_ node: NodeID) -> Bool { !coordinators.isEmpty && !coordinators.contains(node) }
}

extension Recovered<MeshRecord> {
  var raft: RecoveredRaft { RecoveredRaft(self) { if case .coordinators(let record) = $0 { record } else { nil } } }

  /// Whether the node may have been a coordinator. A node that lost its disk cannot rule that out.
  var hasRaftState: Bool {
    let found = raft
    return found.state != HardState() || !found.entries.isEmpty || found.hasLeftoverRecords
      || found.lost != .nothing
  }
}
