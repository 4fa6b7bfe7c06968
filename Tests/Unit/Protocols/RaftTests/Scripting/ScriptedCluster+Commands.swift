import FaultlinePrimitives
import FaultlineRaft

extension ScriptedCluster {
  // MARK: Time

  /// Advances the clock of one server or all servers, and fires due timers in chronological order. Ties go to the
  /// lowest-numbered server.
  mutating func tick(_ length: Nanoseconds, node: Int?) {
    let ticking = node.map { [$0] } ?? Array(servers.indices)
    var left = length
    while true {
      var soonest: (wait: Nanoseconds, node: Int)?
      for node in ticking {
        guard let due = servers[node].due else { continue }
        let wait = max(.zero, due - servers[node].time)
        if wait <= left, soonest.map({ wait < $0.wait }) ?? true { soonest = (wait, node) }
      }
      guard let (wait, node) = soonest else { break }
      for node in ticking { servers[node].time = servers[node].time + wait }
      left = left - wait
      if servers[node].heartbeatDue != nil { heartbeat(node) } else { campaign(node) }
    }
    for node in ticking { servers[node].time = servers[node].time + left }
  }

  /// Fires the heartbeat timer. It is cleared before the step, because the step may set it again.
  mutating func heartbeat(_ node: Int) {
    servers[node].heartbeatDue = nil
    emit("\(TranscriptText.node(node))'s heartbeat timer fires at \(clock(node))", .timer)
    step(node) { $0.heartbeatTimerFired(at: $1, &$2) }
  }

  mutating func campaign(_ node: Int) {
    servers[node].electionTimerRuns = false
    emit("\(TranscriptText.node(node))'s election timer fires at \(clock(node))", .timer)
    step(node) { $0.electionTimerFired(at: $1, &$2) }
  }

  func clock(_ node: Int) -> String { TranscriptText.duration(servers[node].time - .zero) }

  /// Delivers messages and completes writes until none are left. Returns false if 20,000 steps are not enough.
  mutating func stabilize() -> Bool {
    for _ in 0..<20_000 {
      if let position = network.firstIndex(where: { !$0.isHeld }) {
        deliver(at: position)
      } else if let node = servers.firstIndex(where: { !$0.writes.isEmpty }) {
        finishWrite(node)
      } else {
        return true
      }
    }
    return false
  }

  /// Completes the node's oldest pending disk write. Unless batching is on, the node then replicates any entries
  /// that are waiting.
  mutating func finishWrite(_ node: Int) {
    completeWrite(node)
    if servers[node].raft.mustReplicate, !batching { step(node) { $0.replicate(at: $1, &$2) } }
  }

  // MARK: Clients

  mutating func propose(_ texts: [String], to node: Int) {
    let name = TranscriptText.node(node)
    // All proposals are made in one step, so that they are replicated together.
    var results: [(String, Proposal)] = []
    step(node) { raft, _, actions in
      for text in texts { results.append((text, raft.propose(Array(text.utf8), &actions))) }
    }
    for (text, result) in results {
      switch result {
      case .accepted: break
      case .notLeader:
        let raft = servers[node].raft
        let why = raft.role == .leader ? "it transfers its leadership" : "it is not the leader"
        emit("\(name) does not take \"\(text)\": \(why)")
      case .overloaded: emit("\(name) does not take \"\(text)\": too much waits to be committed")
      }
    }
  }

  mutating func read(_ node: Int) {
    let name = TranscriptText.node(node)
    let result = servers[node].raft.read()
    switch result {
    case .waiting(let ticket): emit("\(name) takes read \(TranscriptText.ticket(ticket))")
    case .notLeader: emit("\(name) takes no read: it knows no leader")
    case .overloaded: emit("\(name) takes no read: too many wait")
    }
    // An empty step starts the replication that the read needs.
    step(node) { _, _, _ in }
  }

  mutating func leaseRead(_ node: Int) {
    let server = servers[node]
    if server.raft.holdsLease(at: server.time) {
      emit("\(TranscriptText.node(node)) answers on its lease at index \(server.raft.commit)")
    } else {
      emit("\(TranscriptText.node(node)) holds no lease")
    }
  }

  mutating func change(_ change: MembershipChange, at node: Int) {
    let name = TranscriptText.node(node)
    var reason: String?
    step(node) { raft, _, actions in
      do throws(MembershipRefusal) {
        let index = try raft.change(change, &actions)
        if index == nil { reason = "changes nothing: the membership is so already" }
      } catch {
        reason = "does not change the membership: \(error.summary)"
      }
    }
    if let reason { emit("\(name) \(reason)") }
  }

  mutating func transferLeadership(from node: Int, to successor: Int?) {
    var reason: String?
    step(node) { raft, now, actions in
      do throws(LeadershipTransferRefusal) {
        try raft.transferLeadership(to: successor.map { NodeID(UInt32($0)) }, at: now, &actions)
      } catch {
        reason = error.summary
      }
    }
    if let reason {
      emit("\(TranscriptText.node(node)) does not transfer its leadership: \(reason)")
    } else if successor == nil, let chosen = servers[node].raft.referral {
      emit("\(TranscriptText.node(node)) transfers its leadership to \(TranscriptText.node(chosen.index))")
    }
  }

  mutating func takeSnapshot(_ node: Int) {
    guard servers[node].raft.commit > 0 else {
      emit("\(TranscriptText.node(node)) takes no snapshot: nothing is committed")
      return
    }
    let snapshot = servers[node].snapshot
    var isSaved = true
    step(node) { raft, _, actions in isSaved = raft.saveSnapshot(snapshot, &actions) }
    if !isSaved {
      emit("\(TranscriptText.node(node)) takes no snapshot: its snapshot is up to date or is being stored")
    }
  }

  // MARK: Selected messages

  /// Returns the indices of the selected messages: in the given order if selected by number, otherwise in queue
  /// order.
  private func positions(_ selection: Selection) -> [Int] {
    if !selection.numbers.isEmpty {
      return selection.numbers.compactMap { number in network.firstIndex { $0.number == number } }
    }
    let positions = network.indices.filter { selection.covers(network[$0]) }
    guard case .first(let count) = selection.amount else { return positions }
    return Array(positions.prefix(count))
  }

  mutating func deliver(_ selection: Selection) {
    var numbers: [UInt64] = []
    if !selection.numbers.isEmpty {
      numbers = selection.numbers
    } else {
      let candidates = network.filter { selection.covers($0) && !$0.isHeld }
      switch selection.amount {
      case .present, .all: numbers = candidates.map(\.number)
      case .first(let count): numbers = candidates.prefix(count).map(\.number)
      }
    }
    for number in numbers {
      if let position = network.firstIndex(where: { $0.number == number }) { deliver(at: position) }
    }
    guard selection.amount == .all else { return }
    for _ in 0..<20_000 {
      guard let position = network.firstIndex(where: { selection.covers($0) && !$0.isHeld }) else { return }
      deliver(at: position)
    }
    emit("the cluster did not become idle")
  }

  mutating func drop(_ selection: Selection) {
    let numbers = positions(selection).map { network[$0].number }
    let gone = Set(numbers)
    network.removeAll { gone.contains($0.number) }
    for number in numbers { emit("m\(number) is lost") }
  }

  mutating func duplicate(_ selection: Selection) {
    for number in positions(selection).map({ network[$0].number }) {
      if let position = network.firstIndex(where: { $0.number == number }) { duplicate(at: position) }
    }
  }

  mutating func corrupt(_ selection: Selection) {
    for position in positions(selection) { corrupt(at: position) }
  }

  mutating func setHeld(_ isHeld: Bool, _ selection: Selection) {
    for position in positions(selection) where network[position].isHeld != isHeld {
      network[position].isHeld = isHeld
      emit("m\(network[position].number) is \(isHeld ? "held back" : "under way again")")
    }
  }

  /// Reorders the selected messages. Messages selected by number are put in the listed order; any other selection
  /// is reversed.
  mutating func reorder(_ selection: Selection) {
    let chosen = positions(selection)
    let order = selection.numbers.isEmpty ? Array(chosen.reversed()) : chosen
    let moved = order.map { network[$0] }
    for (position, envelope) in zip(chosen.sorted(), moved) { network[position] = envelope }
    if !moved.isEmpty { emit("now in the order " + moved.map { "m\($0.number)" }.joined(separator: " ")) }
  }

  // MARK: Faults

  /// Cuts the links between groups of nodes. If `isOneWay` is true, only traffic from the first group to the second
  /// is dropped.
  mutating func cut(_ groups: [[Int]], isOneWay: Bool) {
    for (position, group) in groups.enumerated() {
      for sender in groups[..<position].joined() {
        for receiver in group {
          cuts.insert([sender, receiver])
          if !isOneWay { cuts.insert([receiver, sender]) }
        }
      }
    }
  }

  /// Ends the connection between two servers. Messages in flight between them are lost, and both servers are notified.
  mutating func disconnect(_ left: Int, _ right: Int) {
    let isBetween = { (envelope: Envelope) in
      (envelope.from, envelope.to) == (left, right) || (envelope.from, envelope.to) == (right, left)
    }
    let lost = network.filter(isBetween)
    network.removeAll(where: isBetween)
    for envelope in lost { emit("m\(envelope.number) is lost") }
    for (node, other) in [(left, right), (right, left)] where servers[node].isUp {
      let peer = servers[other].raft.id
      step(node) { raft, _, _ in raft.connectionLost(to: peer) }
    }
  }

  mutating func crash(_ node: Int, keepsLog: Bool) {
    servers[node].crash(keepsLog: keepsLog)
    emit("\(TranscriptText.node(node)) is down")
  }

  mutating func restart(_ node: Int) {
    servers[node].restart()
    let state = ServerState(servers[node])
    let vote = TranscriptText.node(servers[node].raft.state.vote)
    emit("\(TranscriptText.node(node)) is up in term \(state.term), vote \(vote), log \(TranscriptText.log(state))")
    start(node)
  }

  mutating func setDisks(isPrompt: Bool) {
    completesWritesImmediately = isPrompt
    guard isPrompt else { return }
    for node in servers.indices { while !servers[node].writes.isEmpty { finishWrite(node) } }
  }

  // MARK: Display

  mutating func show(_ node: Int?) {
    for node in node.map({ [$0] }) ?? Array(servers.indices) {
      emit(ServerState(servers[node]).summary)
      let raft = servers[node].raft
      guard servers[node].isUp, raft.role == .leader, !isTerse else { continue }
      for (position, progress) in raft.progress.enumerated() where raft.members[position] != raft.id {
        let mode =
          switch progress.mode {
          case .probe: "probing"
          case .replicate: "replicating, \(progress.entriesInFlight) in flight"
          case .snapshot: "sent a snapshot"
          }
        emit(
          "  \(TranscriptText.node(raft.members[position])): next \(progress.next), match \(progress.match), \(mode)"
        )
      }
    }
  }

  mutating func showLog(_ node: Int?) {
    for node in node.map({ [$0] }) ?? Array(servers.indices) {
      let content = servers[node].content
      let snapshot = content.snapshot.map { "a snapshot up to \(TranscriptText.snapshot($0.name)), then " } ?? ""
      let entries = content.entries.isEmpty ? "empty" : TranscriptText.entries(content.entries, from: content.first)
      emit("\(TranscriptText.node(node)): \(snapshot)\(entries)")
    }
  }

  mutating func showNetwork() {
    for envelope in network {
      let line = "\(TranscriptText.node(envelope.from)) -> \(TranscriptText.node(envelope.to)) m\(envelope.number)"
      emit("\(line): \(TranscriptText.message(envelope.message))\(envelope.isHeld ? " (held back)" : "")")
    }
    if network.isEmpty { emit("nothing is under way") }
  }
}
