import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlineOutcomes
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// The invariants of a control loop.
package enum HealingInvariant {
  /// A custom policy returns a valid response to every call within its timeout.
  package static let policyAnswers: StaticText = "policy-answers"
  /// The loop never reduces the voters to fewer than the configured number.
  package static let keepsSize: StaticText = "healing-keeps-size"
  /// The loop never restarts a voter that the quorum needs.
  package static let keepsQuorum: StaticText = "healing-keeps-quorum"
}

/// Builds the `GroupRecord` of a run, and checks the invariants of the group's control loop.
///
/// A checker passes on what it observes, returns `record` as its `group`, and adds `takeViolations()` to its own
/// violations. Repeated observations are ignored. The program's `GroupPlan` must set `reportsMembership`.
package struct GroupRecorder: Sendable {
  private let names: [String]
  private let system: ManagedSystem
  private let checksSize: Bool
  private var group: GroupRecord
  private var log = HealingLog()
  /// The nodes that are not intact. Never iterated.
  private var conditions: [NodeID: GroupRecord.Condition] = [:]
  /// The node whose loop last requested a membership change.
  private var lastRequester: NodeID?
  private var hasPolicyFailed = false
  private var violations: [Violation] = []

  /// Creates a recorder whose initial voters are the members of `scenario.group`.
  ///
  /// - Parameter healing: the settings of the group's loop; nil if it has none.
  package init(_ scenario: Scenario, healing: ClusterHealingSettings?) {
    names = scenario.cluster.nodes
    system = healing?.loop.system ?? .cluster
    checksSize =
      healing?.applies(.minimumSize) == true && healing?.removesFirst == false && !scenario.scriptsMembership
    group = GroupRecord(voters: scenario.group.members.sorted().map { scenario.cluster.nodes[$0.index] })
  }

  /// The history so far. The evaluation of the run decides which incidents are false alarms.
  package var record: GroupRecord {
    var record = group
    var incidents: [IncidentRecord] = []
    for event in log.events {
      if case .diagnosed(let cause, let subject) = event.kind {
        incidents.append(IncidentRecord(event, cause, subject, names, in: system, isTrue: true))
      } else if let index = incidents.lastIndex(where: { $0.has(event) }) {
        incidents[index].take(event)
      }
    }
    record.incidents = incidents.map(\.summary)
    record.alerts = incidents.compactMap(\.alert).sorted { $0.atNS < $1.atNS }
    return record
  }

  /// Returns the violations that were found since the last call.
  package mutating func takeViolations() -> [Violation] { exchange(&violations, with: []) }

  // MARK: The group

  /// Records a configuration. Committed configurations must arrive in the order of the log.
  ///
  /// - Parameter isCommitted: false for a configuration that has just entered the log of a leader.
  package mutating func observe(
    voters: [NodeID], outgoing: [NodeID] = [], learners: [NodeID] = [], isCommitted: Bool = true, at now: Instant
  ) {
    let next = GroupRecord.Membership(
      atNS: now.nanoseconds, voters: names(of: voters), outgoing: names(of: outgoing), learners: names(of: learners)
    )
    guard isCommitted else { return group.proposals.append(next) }
    guard let last = group.memberships.last,
      (last.voters, last.outgoing, last.learners) != (next.voters, next.outgoing, next.learners)
    else { return }
    group.memberships.append(next)
    guard checksSize, let lastRequester, voters.count < min(group.size, last.voters.count) else { return }
    let detail =
      "The loop of \(names[lastRequester.index]) reduced the number of voters to \(voters.count); "
      + "the configured size is \(group.size)."
    violations.append(
      Violation(invariant: HealingInvariant.keepsSize, at: now, process: lastRequester.index, detail: detail))
  }

  /// Records the current leader, or nil if there is none.
  package mutating func observe(leader: NodeID?, at now: Instant) {
    let name = leader.flatMap { names(of: [$0]).first }
    if group.leaders.last?.node != name { group.leaders.append(.init(atNS: now.nanoseconds, node: name)) }
  }

  package mutating func observe(_ condition: GroupRecord.Condition, of node: NodeID, at now: Instant) {
    guard conditions[node, default: .intact] != condition else { return }
    conditions[node] = condition == .intact ? nil : condition
    group.conditions.append(.init(atNS: now.nanoseconds, node: names[node.index], condition: condition))
  }

  /// Records that a node has fallen behind the log, or has caught up with it.
  package mutating func observe(isLagging: Bool, of node: NodeID, at now: Instant) {
    guard !isLagging else { return group.lags.append(.init(node: node.index, fromNS: now.nanoseconds)) }
    guard let open = group.lags.lastIndex(where: { $0.node == node.index }) else {
      preconditionFailure("only a lagging node can catch up")
    }
    group.lags[open].untilNS = now.nanoseconds
  }

  /// Ends the leadership of a node, and the open incidents of its loop.
  package mutating func observeCrash(of node: NodeID, at now: Instant) {
    log.recordCrash(of: node, at: now)
    if group.leaders.last?.node == names(of: [node]).first { observe(leader: nil, at: now) }
  }

  /// Omits unknown nodes, which a configuration may name if it was corrupted in transit.
  private func names(of nodes: [NodeID]) -> [String] {
    nodes.sorted().filter { $0.index < names.count }.map { names[$0.index] }
  }

  // MARK: The loop

  /// Records an output of the loop that runs on `node`.
  package mutating func observe(_ output: HealerOutput, of node: NodeID, at now: Instant) {
    switch output {
    case .report(let report): log.record(report, of: node, at: now)
    case .refused(let decision, let reason, _):
      group.refusals.append(
        GroupRecord.Notice(
          atNS: now.nanoseconds, node: names[node.index], name: decision.remediation.word,
          subject: names(of: [decision.subject]).listed, reason: reason))
    case .step(.run):
      // The command that rebuilds a real server may have to remove it and add it again.
      lastRequester = nil
    case .step: lastRequester = node
    case .decide: break
    }
  }

  /// Reports the first `ClusterHealer.policyFailure` of the run as a violation.
  package mutating func observe(policyFailure: String?, of node: NodeID, at now: Instant) {
    guard let policyFailure, !hasPolicyFailed else { return }
    hasPolicyFailed = true
    violations.append(
      Violation(
        invariant: HealingInvariant.policyAnswers, at: now, process: node.index, detail: policyFailure + "."))
  }
}

extension PolicyProcesses {
  package static let nondeterminismSymptom = Symptom(HealingInvariant.policyAnswers.description, [nondeterminism])

  /// Returns the failure of `checkAtEnd` as a violation at the end of the run.
  package func violation(at end: Instant) -> Violation? {
    checkAtEnd().map {
      Violation(invariant: HealingInvariant.policyAnswers, at: end, process: 0, detail: "\($0).", clues: $0.clues)
    }
  }
}

extension ClusterHealingSettings {
  /// The value for `GroupPlan.loop`. If the `silence` sensor is off, it has the default threshold.
  package var timeScale: GroupPlan.Loop {
    let silence = loop.system[.silence]?.limit ?? ManagedSystem.cluster[.silence]?.limit ?? 0
    return GroupPlan.Loop(interval: interval, silence: Nanoseconds(Int64(silence * 1e9)))
  }

  /// The settings of a baseline run. The loop still probes, so that both runs are equal until the first remediation.
  package var withoutRemediations: Self {
    var settings = self
    settings.loop.policy = .none
    settings.command = nil
    return settings
  }
}
