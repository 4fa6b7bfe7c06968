import FaultlineGroups
import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineScenarios

/// Passes the steps of `raft-kv` servers to a `GroupRecorder`, and checks the restarts that their loops request.
struct GroupObserver: Sendable {
  /// The number of cycles without a message after which a loop must know that a voter is down.
  private static let cyclesToNotice = 5

  /// What the loop of one server has heard. Cycles are the unit, because faults can pause a server or slow its clock.
  private struct Contacts {
    var cycles = 0
    /// For each voter that is down, the last cycle in which it could have seemed alive. Never iterated.
    var lastHeard: [NodeID: Int] = [:]
  }

  private(set) var recorder: GroupRecorder
  private let checksQuorum: Bool
  private var contacts: [Contacts]
  /// The servers that are down. Never iterated.
  private var down: Set<NodeID> = []
  private var leader: (node: NodeID, term: Term)?
  private var proposals = 0
  private var commits = 0

  init(_ scenario: Scenario, healing: ClusterHealingSettings?) {
    recorder = GroupRecorder(scenario, healing: healing)
    checksQuorum = healing?.applies(.quorum) == true && !scenario.scriptsMembership
    contacts = Array(repeating: Contacts(), count: scenario.cluster.nodes.count)
  }

  /// Observes a step of a server, after `checker` has seen it.
  mutating func observe(
    _ input: Input<RaftKV>, _ program: borrowing RaftKV, process: Int, at now: Instant, _ checker: inout RaftChecker
  ) {
    let node = NodeID(UInt32(process))
    if case .started = input {
      down.remove(node)
      observe(program.serverStatus, of: node, at: now)
    }
    let hasNewConfiguration =
      proposals != checker.configurations.count || commits != checker.committedConfigurations.count
    guard hasNewConfiguration || program.isHealingStep else { return }
    for seen in checker.configurations.dropFirst(proposals) {
      observe(seen.configuration, isCommitted: false, at: now)
    }
    for each in checker.committedConfigurations.dropFirst(commits) { observe(each, isCommitted: true, at: now) }
    proposals = checker.configurations.count
    commits = checker.committedConfigurations.count
    recordContact(input, process: process, checker)
    for output in program.healingEvents {
      recorder.observe(output, of: node, at: now)
      if case .step(.run(.restart, let subject)) = output {
        checkRestart(of: subject, by: process, at: now, &checker)
      }
    }
    recorder.observe(policyFailure: program.policyFailure, of: node, at: now)
    for violation in recorder.takeViolations() {
      checker.record(violation.invariant, .init(process: violation.process, at: now), violation.detail)
    }
  }

  /// Records a change in the role, the term or the data loss of a server.
  mutating func observe(_ status: RaftKV.ServerStatus, of node: NodeID, at now: Instant) {
    recorder.observe(status.isImpaired ? .damaged : .intact, of: node, at: now)
    if status.role == .leader, status.term >= leader?.term ?? 0 {
      leader = (node, status.term)
      recorder.observe(leader: node, at: now)
    } else if leader?.node == node {
      recorder.observe(leader: nil, at: now)
    }
  }

  mutating func observeCrash(of node: NodeID, at now: Instant) {
    recorder.observeCrash(of: node, at: now)
    down.insert(node)
    contacts[node.index] = Contacts()
    for server in contacts.indices { contacts[server].lastHeard[node] = nil }
  }

  private mutating func observe(_ configuration: Configuration, isCommitted: Bool, at now: Instant) {
    recorder.observe(
      voters: configuration.voters, outgoing: configuration.outgoing, learners: configuration.learners,
      isCommitted: isCommitted, at: now)
  }

  private mutating func recordContact(_ input: Input<RaftKV>, process: Int, _ checker: borrowing RaftChecker) {
    guard !down.isEmpty else { return }
    // A delayed message can arrive long after its sender has crashed.
    if case .message(_, let sender) = input { contacts[process].lastHeard[sender.host] = nil }
    guard case .timerFired(KVHealing.timer) = input else { return }
    let cycle = contacts[process].cycles + 1
    let heard = checker.configuration(of: process).voters.filter(down.contains).map {
      ($0, contacts[process].lastHeard[$0] ?? cycle)
    }
    contacts[process] = Contacts(cycles: cycle, lastHeard: Dictionary(heard, uniquingKeysWith: max))
  }

  private func checkRestart(of subject: NodeID, by process: Int, at now: Instant, _ checker: inout RaftChecker) {
    let voters = checker.configuration(of: process).voters
    guard checksQuorum, voters.contains(subject), !down.contains(subject) else { return }
    let known = contacts[process]
    let dead = voters.count {
      down.contains($0) && known.cycles - (known.lastHeard[$0] ?? known.cycles) >= Self.cyclesToNotice
    }
    guard voters.count - dead - 1 < Quorum.majority(of: voters.count) else { return }
    checker.record(
      HealingInvariant.keepsQuorum, .init(process: process, at: now),
      "The loop of \(RaftChecker.name(process)) restarted \(RaftChecker.name(subject.index)) with \(dead) of "
        + "\(voters.count) voters down; the remaining voters are not a quorum.")
  }
}
