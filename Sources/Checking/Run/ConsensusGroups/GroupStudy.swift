import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// Evaluates a group of servers against the faults that were actually injected. It works for any program.
struct GroupStudy {
  /// How long after a fault a diagnosis is still attributed to it. Some sensors count the events of the last minute.
  private static let symptomLifetime = Nanoseconds.seconds(60)

  private let clients: ClientMeasures
  private let plan: GroupPlan
  private let impairments: [Impairment]
  private let states: [GroupState]
  /// The checker's record, in which the false alarms are marked; nil if the members are unknown.
  private(set) var record: GroupRecord?

  /// Returns nil if the scenario neither has a loop nor asks for an evaluation.
  init?(_ clients: ClientMeasures, _ record: GroupRecord?) {
    guard clients.scenario.evaluatesGroup else { return nil }
    self.clients = clients
    self.record = record
    var plan = clients.scenario.group
    for case .available(_, let members) in clients.scenario.expectations where !members.isEmpty {
      plan.members = clients.scenario.nodes(named: members)
    }
    self.plan = plan
    let collector = ImpairmentCollector(clients: clients, plan: plan, record: record)
    impairments = collector.all
    let withLags = (impairments + collector.lags).sorted { $0.times.lowerBound < $1.times.lowerBound }
    var members = IntendedMembers(clients, plan, record, withLags)
    states = members.states()
    for (index, incident) in (record?.incidents ?? []).enumerated() {
      let isTrue = isExplained(incident)
      self.record?.incidents[index].isTrue = isTrue
    }
  }

  var availability: AvailabilityCheck { AvailabilityCheck(clients, plan, states) }
  var redundancy: RedundancyCheck? { record.map { RedundancyCheck(clients, plan, $0, states) } }

  /// The measures of the group, except for those of `ServiceComparison`.
  var figures: [Figures] {
    var figures = redundancy?.figures ?? []
    if !clients.operations.isEmpty {
      figures.append(Figures(.majorityUnavailability, [Double(availability.unavailability.count)]))
    }
    guard let record else { return figures }
    let promoted = zip(record.memberships, record.memberships.dropFirst()).flatMap {
      Set($1.voters).subtracting($0.voters)
    }
    let counts: [(Scenario.Measure, Int)] = [
      (.remediations, record.incidents.flatMap(\.actions).count { $0.outcome != "refused" }),
      (.replacements, promoted.count),
      (.refusedRemediations, record.refusals.count), (.alerts, record.alerts.count),
      (.falseAlarms, record.incidents.count { !$0.isTrue }),
    ]
    return figures + [Figures(.diagnosisTime, detections.map { Double($0.after.count) })]
      + counts.map { Figures($0, [Double($1)]) }
  }

  /// Returns the indices of the impairments of an incident's subject, including those that ended up to `lag` earlier.
  private func causes(of incident: RunSummary.Incident, lag: Nanoseconds) -> [Int] {
    guard !states.isEmpty else { return [] }
    let time = Instant(nanoseconds: incident.atNS)
    let members = states[...].state(at: time).members
    // A loop names its own node in a diagnosis of the whole group, such as an outage.
    let subjects =
      clients.scenario.nodes(named: [incident.subject]) + (incident.subject == incident.node ? members : [])
    let peers = members + clients.scenario.nodes(named: [incident.node])
    return impairments.indices.filter { index in
      let times = impairments[index].times
      guard times.lowerBound <= time, times.upperBound > time - lag else { return false }
      return subjects.contains { impairments[index].affects($0, peers: peers) }
    }
  }

  private func isExplained(_ incident: RunSummary.Incident) -> Bool {
    // The subject of this diagnosis is the leader, which need not have a fault.
    if incident.cause == "too_few_voters", let record,
      let membership = record.memberships.last(where: { $0.atNS <= incident.atNS }),
      membership.voters.count < record.size
    {
      return true
    }
    // The clients' own faults can cause an outage.
    if incident.cause == "service_down" {
      let time = Instant(nanoseconds: incident.atNS)
      return impairments.contains { $0.times.overlaps(time - Self.symptomLifetime..<time) }
    }
    // A certificate ages because of a fault in the identity system, long before a link fails.
    if incident.cause.hasPrefix("identity_") { return clients.hadFaults }
    return !causes(of: incident, lag: Self.symptomLifetime).isEmpty
  }

  /// The first diagnosis of each impairment.
  var detections: [Detection] {
    var diagnosed: Set<Int> = []
    var detections: [Detection] = []
    for incident in record?.incidents ?? [] {
      let new = causes(of: incident, lag: .zero).filter { !diagnosed.contains($0) }
      diagnosed.formUnion(new)
      if let first = new.first {
        let time = Instant(nanoseconds: incident.atNS)
        detections.append((time, time - impairments[first].times.lowerBound))
      }
    }
    return detections
  }
}
