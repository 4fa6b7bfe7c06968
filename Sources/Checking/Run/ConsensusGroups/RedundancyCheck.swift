import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTimeline

/// Checks that a group gets back to its configured number of intact, running voters.
struct RedundancyCheck {
  /// A period with too few intact voters.
  private typealias Loss = ArraySlice<GroupState>

  private let clients: ClientMeasures
  private let plan: GroupPlan
  private let memberships: [GroupRecord.Membership]
  private let losses: [Loss]
  /// The nodes that can become voters. A real server that was removed may be unable to rejoin.
  private let candidates: [NodeID]
  /// The nodes that are neither members nor spares. One of them may run the loop.
  private let managers: [NodeID]
  private let domains: FailureDomains

  init(_ clients: ClientMeasures, _ plan: GroupPlan, _ record: GroupRecord, _ states: [GroupState]) {
    self.clients = clients
    self.plan = plan
    memberships = record.memberships
    losses = states.stretches(where: {
      $0.times.upperBound > clients.recording.readyAt && $0.intactVoters.count < $0.size
    })
    candidates = clients.isReal ? plan.spares : plan.spares + plan.members
    let nodes = clients.scenario.cluster.nodes.indices.map { NodeID(UInt32($0)) }
    managers = Set(nodes).subtracting(plan.members + plan.spares).sorted()
    domains = clients.scenario.cluster.failureDomains
  }

  var figures: [Figures] {
    let closed = losses.filter { !isOpen($0) }.map { Double($0.times.length.count) }
    let open = losses.filter(isOpen).map { Double($0.times.length.count) }
    return [
      Figures(.repairTime, closed, unfinished: open),
      Figures(.timeWithoutRedundancy, [(closed + open).reduce(0, +)]),
    ]
  }

  /// - Parameter hasRandomFaults: whether the faults were generated, so that they need not lead to a repair.
  func result(within bound: Nanoseconds, hasRandomFaults: Bool) -> CheckResult {
    let evidence = Evidence(.values, at: memberships.map { Instant(nanoseconds: $0.atNS) })
    if let chance = losses.flatMap(chances).first(where: { $0.times.length > bound }) {
      return .violated("\(describe(chance)); expected a repair within \(HumanFormat.duration(bound.count))")
    }
    guard let last = losses.last else { return .held("no voter was lost", evidence) }
    // A fault without a duration stands for a permanent loss, so its end at `heal_at` is not a repair.
    let healAt = clients.scenario.healAt
    let endsFaults = clients.faults.contains { $0.until == healAt }
    let undecided = losses.filter {
      let isCutShort = endsFaults && lasts($0, until: healAt) || $0.times.length > bound && endsWithFault($0)
      return isOpen($0) || !hasRandomFaults && isCutShort
    }
    for loss in undecided {
      let end = isOpen(loss) ? clients.end : healAt
      guard let chance = chances(in: loss).last(where: { $0.times.upperBound == end }) else { continue }
      let what = isOpen(loss) ? "the run ended" : "`heal_at` ended the faults"
      return .inconclusive("\(describe(chance)); then \(what), before the time limit")
    }
    if let reason = unjudgedLoss(beyond: bound) { return .inconclusive("not checked: \(reason)") }
    let repaired = losses.filter { loss in !undecided.contains { $0.times == loss.times } }
    let unrepaired = "the loss \((undecided.last ?? last).times.text), for lack of a majority or a usable spare"
    // A voter that returns by itself is no evidence that the group can repair a permanent loss.
    guard hasRandomFaults || undecided.isEmpty || !repaired.allSatisfy(endsWithFault) else {
      return .inconclusive("not checked: \(unrepaired)")
    }
    let excuses = undecided.isEmpty ? [] : ["nothing could repair \(unrepaired)"]
    return .held(
      ((repaired.isEmpty ? [] : [success(of: repaired, bound)]) + excuses).joined(separator: "; "), evidence)
  }

  /// Describes a loss that could have been repaired for longer than `bound`, although no single chance was that long.
  /// A voter that fails again before it has become stable was not back in between.
  private func unjudgedLoss(beyond bound: Nanoseconds) -> String? {
    func missing(_ state: GroupState) -> Set<NodeID> { Set(state.voters).subtracting(state.intactVoters) }
    var series: [[Loss]] = []
    for loss in losses {
      let continues = series.last?.last.map { previous in
        loss.times.lowerBound - previous.times.upperBound < CrashLoop.minStableTime
          && !missing(previous.state(at: .never)).isDisjoint(with: missing(loss.state(at: .zero)))
      }
      series.append((continues == true ? series.removeLast() : []) + [loss])
    }
    for each in series {
      let repairable = each.joined().filter(mayRepair).reduce(Nanoseconds.zero) {
        $0 + $1.times.length
      }
      guard repairable > bound else { continue }
      let times = each[0].times.lowerBound..<each[each.count - 1].times.upperBound
      return "voters were missing or behind for \(HumanFormat.duration(repairable.count)) \(times.text), "
        + "but other faults leave open whether a repair was possible for the whole time limit"
    }
    return nil
  }

  private func isOpen(_ loss: Loss) -> Bool { loss.times.upperBound == clients.end }

  private func endsWithFault(_ loss: Loss) -> Bool {
    clients.faults.compactMap(\.until).contains { lasts(loss, until: $0) }
  }

  /// A loss outlasts its fault by the time that the voter needs to catch up.
  private func lasts(_ loss: Loss, until time: Instant) -> Bool {
    loss.times.lowerBound < time && time <= loss.times.upperBound
  }

  /// Returns the periods in which a repair was possible, and in which no fault on a participant began or ended.
  private func chances(in loss: Loss) -> [Loss] {
    let earlier = memberships.filter { $0.atNS < loss.times.lowerBound.nanoseconds }.suffix(1)
    let during = memberships.filter { loss.times.contains(Instant(nanoseconds: $0.atNS)) }
    let learners = clients.scenario.nodes(named: (Array(earlier) + during).flatMap(\.learners))
    return Array(loss).stretches {
      $0.runningVoters.count < $0.size && spare(in: $0) != nil
    } restartingAt: {
      $0.beginsWithFaultChange(including: learners + managers)
    }
  }

  /// Returns a node that can certainly become a voter; nil if there is none.
  private func spare(in state: GroupState) -> NodeID? {
    guard !state.majority.isEmpty, managers.allSatisfy({ state.health.reaches(state.contacts, from: $0) }) else {
      return nil
    }
    return spares(in: state).first { state.health.reaches(state.contacts + managers, from: $0) }
  }

  /// Returns false if the faults certainly rule out a repair.
  private func mayRepair(_ state: GroupState) -> Bool {
    state.possibleLeaders(plan).contains { leader in
      managers.allSatisfy { state.health.mayConnect(leader, $0) }
        && spares(in: state).contains { state.health.mayConnect(leader, $0) }
    }
  }

  /// Returns the nodes that would not give a majority to one failure domain.
  private func spares(in state: GroupState) -> [NodeID] {
    let lost = state.voters.filter { !state.intactVoters.contains($0) }
    // A member that was removed without a replacement can be added again.
    return (candidates + state.members).filter { node in
      !state.voters.contains(node)
        && (state.voters.count < state.size
          || !domains.wouldConcentrate(state.voters, adding: node, replacing: lost, size: state.size))
    }
  }

  private func describe(_ chance: Loss) -> String {
    let state = chance.state(at: .never)
    let spare = clients.scenario.list([spare(in: state)].compactMap(\.self))
    return "the group had only \(state.intactVoters.count) of \(state.size) intact voters "
      + "(\(clients.scenario.list(state.intactVoters))) \(chance.times.text), with a majority and the spare \(spare)"
  }

  private func success(of losses: [Loss], _ bound: Nanoseconds) -> String {
    let slowest = losses.flatMap(chances).map(\.times.length).max()
    let restored = "restored \(HumanFormat.count(UInt64(losses.count), "time"))"
    guard let slowest else { return "\(restored), although no replacement was possible" }
    return
      "\(restored), after at most \(HumanFormat.duration(slowest.count)), within \(HumanFormat.duration(bound.count))"
  }
}
