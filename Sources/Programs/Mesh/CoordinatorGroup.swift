import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting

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
  }

  private(set) var raft: Raft
  private var host = RaftHost(firstTimer: TimerID(8), slot: 2)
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

  /// Creates a member of the coordinator group.
  ///
  /// - Parameter members: all members of the group, in ascending order.
  init(id: NodeID, members: [NodeID], rules: Rules, nodes: Int, spares: [NodeID]) {
    registry = Registry(spares: spares)
    raft = Raft(id: id, members: members, rules: rules)
    self.nodes = nodes
  }

  /// Whether this member is the leader and has committed an entry of its own term, so that it knows all earlier
  /// decisions.
  var decides: Bool { raft.decides }

  // MARK: Events

  mutating func start(_ disk: Recovered<MeshRecord>, at now: Instant) {
    let found = RecoveredRaft(disk) { if case .coordinators(let record) = $0 { record } else { nil } }
    raft = raft.restarted(with: found, restarts: disk.restarts)
    raft.start(at: now, &host.actions)
  }

  mutating func receive(_ message: CoordinatorMessage, from sender: NodeID, at now: Instant) {
    guard raft.members.contains(sender) else { return }
    raft.receive(message, from: sender, at: now, &host.actions)
  }

  mutating func timerFired(_ timer: TimerID, at now: Instant, _ effects: inout Effects<Mesh>) {
    host.timerFired(timer, &raft, at: now, &effects)
  }

  mutating func writeCompleted(_ token: WriteToken, at now: Instant) {
    guard let last = writing.last(where: { $0.token <= token }) else { return }
    writing.removeAll { $0.token <= token }
    written = last.number
    raft.writeCompleted(written, at: now, &host.actions)
  }

  /// Proposes a decision to Raft.
  ///
  /// - Returns: the leader to forward the proposal to, if another member is the leader; otherwise nil.
  mutating func propose(_ decision: Registry.Decision) -> NodeID? {
    // Skips decisions that would change nothing, are not allowed, or are in the log already.
    guard registry.admits(decision, nodes: nodes), !isPending(decision) else { return nil }
    return raft.propose(decision.bytes, &host.actions) == .notLeader ? raft.leader : nil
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
    while let action = host.next(&raft, &context, &effects, record: { .coordinators($0) }) {
      switch action {
      case .send(let message, let peer, let after):
        queuedMessages.append(QueuedMessage(message: message, to: peer, after: after))
      case .sync(let number):
        writes += 1
        host.sync(WriteToken(writes), &effects)
        writing.append((WriteToken(writes), number))
      case .commit(let last): apply(upTo: last)
      // Registry reads bypass Raft, and decisions are rare enough that the log needs no snapshots.
      default: break
      }
    }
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

  private mutating func apply(upTo last: LogIndex) {
    while applied < last {
      applied += 1
      guard let decision = Registry.Decision(raft.log[applied].command), registry.admits(decision, nodes: nodes)
      else { continue }
      registry.apply(decision, version: applied)
    }
  }
}
