import FaultlineHealing
import FaultlineIncidents
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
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

  var group: RaftGroupRecorder
  private let checksQuorum: Bool
  private var contacts: [Contacts]
  /// The servers that are down. Never iterated.
  private var down: Set<NodeID> = []

  init(_ scenario: Scenario, healing: ClusterHealingSettings?) {
    group = RaftGroupRecorder(scenario, healing: healing)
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
      group.observe(program.serverStatus, of: node, at: now)
    }
    group.observe(commit: program.serverStatus.commit, of: process, at: now)
    guard checker.safety.hasNewConfiguration || program.isHealingStep else { return }
    recordContact(input, process: process, checker)
    for output in program.healingEvents {
      group.recorder.observe(output, of: node, at: now)
      if case .step(.run(.restart, let subject)) = output {
        checkRestart(of: subject, by: process, at: now, &checker)
      }
    }
    group.recorder.observe(policyFailure: program.policyFailure, of: node, at: now)
    group.synchronize(with: &checker.safety, at: now)
  }

  mutating func observeCrash(of node: NodeID, at now: Instant) {
    group.recorder.observeCrash(of: node, at: now)
    down.insert(node)
    contacts[node.index] = Contacts()
    for server in contacts.indices { contacts[server].lastHeard[node] = nil }
  }

  private mutating func recordContact(_ input: Input<RaftKV>, process: Int, _ checker: borrowing RaftChecker) {
    guard !down.isEmpty else { return }
    // A delayed message can arrive long after its sender has crashed.
    if case .message(_, let sender) = input { contacts[process].lastHeard[sender.host] = nil }
    guard case .timerFired(KVHealing.timer) = input else { return }
    let cycle = contacts[process].cycles + 1
    let heard = checker.safety.configuration(of: process).voters.filter(down.contains).map {
      ($0, contacts[process].lastHeard[$0] ?? cycle)
    }
    contacts[process] = Contacts(cycles: cycle, lastHeard: Dictionary(heard, uniquingKeysWith: max))
  }

  private func checkRestart(of subject: NodeID, by process: Int, at now: Instant, _ checker: inout RaftChecker) {
    let voters = checker.safety.configuration(of: process).voters
    guard checksQuorum, voters.contains(subject), !down.contains(subject) else { return }
    let known = contacts[process]
    let dead = voters.count {
      down.contains($0) && known.cycles - (known.lastHeard[$0] ?? known.cycles) >= Self.cyclesToNotice
    }
    guard voters.count - dead - 1 < Quorum.majority(of: voters.count) else { return }
    checker.safety.record(
      HealingInvariant.keepsQuorum, .init(process: process, at: now),
      "The loop of \(RaftChecker.name(process)) restarted \(RaftChecker.name(subject.index)) with \(dead) of "
        + "\(voters.count) voters down; the remaining voters are not a quorum.")
  }
}
