import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineTelemetry

/// Runs the commands of an administrator or of the control loop.
extension KVServer {
  /// Queues an admin command. Does nothing if this server is not the leader or the queue is full.
  mutating func enqueue(_ command: AdminCommand) {
    guard raft.role == .leader, commands.count < 64 else { return }
    switch command {
    case .membership(let adding, let learning, let removing, let turning):
      // `turning` refers to the configuration that is active now, not to the one that will be active when the command
      // begins.
      let leaving = turning.filter(raft.configuration.isVoter)
      commands.append(
        .membership(
          adding: adding + turning.filter { !leaving.contains($0) }, learning: learning,
          removing: removing + leaving,
          turning: []))
    // Queue this first, because the change that it cancels blocks all other commands.
    case .abandon: commands.insert(command, at: 0)
    case .transferLeadership: commands.append(command)
    }
  }

  /// Runs the queued admin commands in order, each as soon as it can start. Drops them if the server lost
  /// leadership.
  mutating func runAdminCommands(at now: Instant, _ effects: inout Effects<RaftKV>) {
    guard raft.role == .leader else { return commands.removeAll() }
    while let command = commands.first, start(command, at: now, &effects) { commands.removeFirst() }
  }

  /// Starts a command. Returns false if it cannot start yet. A command that can never be carried out is dropped.
  mutating func start(
    _ command: AdminCommand, under span: SpanKey? = nil, at now: Instant, _ effects: inout Effects<RaftKV>
  ) -> Bool {
    do {
      switch command {
      case .membership(let adding, let learning, let removing, _):
        // Wait until enough voters can decode the new configuration.
        guard majoritySupportsMembership else { return false }
        try raft.change(.become(adding: adding, learning: learning, removing: removing), &host.actions)
      case .abandon: try raft.change(.abandon, &host.actions)
      case .transferLeadership(let to):
        try raft.transferLeadership(to: to.count == 1 ? to[0] : nil, at: now, &host.actions)
      }
      if trace.isOn { traceCommand(command, under: span, &effects) }
      return true
    } catch {
      return ![.tooEarly, .underWay].contains(error as? MembershipRefusal)
    }
  }

  /// Whether a majority of the voters is known to use a wire version that supports membership changes.
  private var majoritySupportsMembership: Bool {
    let voters = raft.configuration.voters
    let supportingVoters = voters.count { voter in
      (voter == raft.id ? versions.own : versions.header(to: voter).version).hasMembership
    }
    return supportingVoters >= Quorum.majority(of: voters.count)
  }
}
