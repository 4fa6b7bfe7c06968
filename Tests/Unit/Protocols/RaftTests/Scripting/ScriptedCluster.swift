import FaultlinePrimitives
import FaultlineRaft

/// The servers and the network that a script controls. Records a line of output for each event.
struct ScriptedCluster: Sendable {
  /// The category of an output line. The script command `report outcomes` hides all categories except `outcome`.
  enum Subject: Sendable { case outcome, traffic, disk, timer }

  var servers: [ScriptedServer] = []
  var network: [Envelope] = []
  private var sent: UInt64 = 0
  /// The cut links, as `[sender, receiver]` pairs. Messages on these links are dropped.
  var cuts: Set<[Int]> = []
  var completesWritesImmediately = true
  var batching = false
  /// Whether output about network traffic, disk writes and timers is suppressed.
  var isTerse = false
  private(set) var output: [String] = []

  mutating func emit(_ text: String, _ subject: Subject = .outcome) {
    if !isTerse || subject == .outcome { output.append(text) }
  }

  mutating func takeOutput() -> [String] {
    defer { output = [] }
    return output
  }

  // MARK: Steps

  /// Passes an event to a server and performs the resulting actions, without firing timers or delivering messages.
  mutating func step(_ node: Int, _ event: (inout Raft, Instant, inout Outbox<Action>) -> Void) {
    perform(node, event)
    while servers[node].isUp {
      if completesWritesImmediately, !servers[node].writes.isEmpty {
        completeWrite(node)
      } else if servers[node].raft.mustReplicate, !batching {
        perform(node) { $0.replicate(at: $1, &$2) }
      } else {
        return
      }
    }
  }

  private mutating func perform(_ node: Int, _ event: (inout Raft, Instant, inout Outbox<Action>) -> Void) {
    var actions = Outbox<Action>()
    let now = servers[node].time
    let before = servers[node].raft.leader
    let formerTerm = servers[node].raft.term
    let configuration = servers[node].raft.configuration
    event(&servers[node].raft, now, &actions)
    let after = servers[node].raft.leader
    if let after, after != before, after != servers[node].raft.id {
      emit("\(TranscriptText.node(node)) follows \(TranscriptText.node(after)) in term \(servers[node].raft.term)")
    }
    if servers[node].raft.configuration != configuration {
      emit("\(TranscriptText.node(node)) has \(TranscriptText.configuration(servers[node].raft.configuration))")
    }
    for action in actions {
      if action == .becamePreCandidate {
        // This uses the term before the event, because a server without peers has already entered the next one.
        emit("\(TranscriptText.node(node)) asks whether it could win term \(formerTerm + 1)")
      }
      execute(action, of: node)
    }
  }

  /// Makes the oldest write of a server durable, and sends the messages that waited for it.
  mutating func completeWrite(_ node: Int) {
    let (number, released) = servers[node].completeWrite()
    emit("\(TranscriptText.node(node)) has write \(number) on disk", .disk)
    for message in released { send(message.message, from: node, to: message.to) }
    perform(node) { $0.writeCompleted(number, at: $1, &$2) }
  }

  private mutating func execute(_ action: Action, of node: Int) {
    let name = TranscriptText.node(node)
    let term = servers[node].raft.term
    switch action {
    case .send(let message, let to, let after):
      if servers[node].hold(message, to: to.index, after: after) {
        // With prompt disks the message is sent immediately afterwards, so the delay is not reported.
        let reason = after.map { "write \($0)" } ?? "its turn"
        if !completesWritesImmediately {
          emit(
            "\(name) keeps for \(TranscriptText.node(to)) until \(reason): \(TranscriptText.message(message))",
            .traffic)
        }
      } else {
        send(message, from: node, to: to.index)
      }
    case .readable(let ticket, let index):
      emit("\(name) answers reads up to \(TranscriptText.ticket(ticket)) at index \(index)")
    case .unreadable(let ticket): emit("\(name) gives up reads up to \(TranscriptText.ticket(ticket))")
    case .becamePreCandidate: break
    case .becameCandidate: emit("\(name) is a candidate in term \(term)")
    case .becameLeader: emit("\(name) leads term \(term)")
    case .steppedDown(let role): emit("\(name), \(role.name), becomes a follower in term \(term)")
    case .commit(let index):
      servers[node].apply(upTo: index)
      emit("\(name) commits up to \(TranscriptText.position(index, servers[node].raft.log.term(at: index)))")
    case .setElectionTimer:
      servers[node].electionTimerRuns = true
      emit("\(name) sets its election timer", .timer)
    case .cancelElectionTimer: servers[node].electionTimerRuns = false
    case .setHeartbeatTimer:
      servers[node].heartbeatDue = servers[node].time + servers[node].raft.rules.timing.heartbeat
    case .cancelHeartbeatTimer: servers[node].heartbeatDue = nil
    case .save(let state):
      servers[node].volatile.state = state
      emit("\(name) saves term \(state.term), vote \(TranscriptText.node(state.vote))", .disk)
    case .append(let first, let count):
      servers[node].append(first: first, count: count)
      let entries = servers[node].raft.log.slice(from: first, limit: count)
      emit("\(name) appends \(TranscriptText.entries(entries, from: first))", .disk)
    case .truncate(let index):
      servers[node].truncate(after: index)
      emit("\(name) truncates its log after \(index)")
    case .saveSnapshot(let snapshot):
      servers[node].volatile.snapshot = snapshot
      emit("\(name) saves a snapshot up to \(TranscriptText.snapshot(snapshot.name))", .disk)
    case .discard(let index):
      servers[node].discard(upTo: index)
      emit("\(name) forgets its log up to \(index)")
    case .sync(let number):
      servers[node].sync(number)
      if !completesWritesImmediately { emit("\(name) begins write \(number)", .disk) }
    case .examine(let snapshot):
      let isGood = servers[node].examine(snapshot)
      perform(node) { raft, _, actions in
        if isGood { raft.accept(snapshot, &actions) } else { raft.reject(&actions) }
      }
    case .install(let snapshot):
      servers[node].install(snapshot)
      let state = servers[node].applied.texts.map { "\"\($0)\"" }.joined(separator: " ")
      emit("\(name) goes on from the snapshot up to \(TranscriptText.snapshot(snapshot.name)): \(state)")
    }
  }

  // MARK: Network

  private mutating func send(_ message: Message, from: Int, to: Int) {
    let line = "\(TranscriptText.node(from)) -> \(TranscriptText.node(to))"
    if cuts.contains([from, to]) {
      emit("\(line) lost: \(TranscriptText.message(message))", .traffic)
      return
    }
    sent += 1
    network.append(Envelope(number: sent, from: from, to: to, message: message))
    emit("\(line) m\(sent): \(TranscriptText.message(message))", .traffic)
  }

  /// Duplicates the in-flight message at `position`, and queues the copy directly after it.
  mutating func duplicate(at position: Int) {
    let original = network[position]
    sent += 1
    network.insert(
      Envelope(
        number: sent, from: original.from, to: original.to, message: original.message, isHeld: original.isHeld),
      at: position + 1)
    emit("m\(sent) is a copy of m\(original.number)")
  }

  /// Flips a bit in the message at `position` if it is a snapshot chunk. Other messages are left unchanged, because
  /// corrupting them would only make them fail to decode.
  mutating func corrupt(at position: Int) {
    guard case .installSnapshot(var message) = network[position].message, !message.chunk.isEmpty else { return }
    message.chunk[0] ^= 1
    network[position].message = .installSnapshot(message)
    emit("m\(network[position].number) is damaged")
  }

  mutating func deliver(at position: Int) {
    let envelope = network.remove(at: position)
    let from = envelope.from
    let to = envelope.to
    let name = "m\(envelope.number) (\(envelope.message.scriptName) from \(TranscriptText.node(from)))"
    guard servers[to].isUp, !cuts.contains([from, to]) else {
      emit(
        "\(name) is lost: \(TranscriptText.node(to)) is \(servers[to].isUp ? "cut off from it" : "down")", .traffic)
      return
    }
    emit("\(TranscriptText.node(to)) receives \(name)", .traffic)
    let sender = servers[from].raft.id
    step(to) { $0.receive(envelope.message, from: sender, at: $1, &$2) }
  }

  // MARK: Start

  mutating func add(_ servers: [ScriptedServer]) {
    self.servers = servers
    for node in servers.indices { start(node) }
  }

  mutating func start(_ node: Int) { step(node) { $0.start(at: $1, &$2) } }
}
