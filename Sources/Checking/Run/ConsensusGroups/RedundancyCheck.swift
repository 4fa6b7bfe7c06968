import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// Checks that a group gets back to its configured number of intact, running voters.
struct RedundancyCheck {
  /// A period with too few intact voters.
  private typealias Loss = ArraySlice<GroupState>

  private let clients: ClientMeasures
  private let memberships: [GroupRecord.Membership]
  private let losses: [Loss]
  /// The nodes that can become voters. A real server that was removed may be unable to rejoin.
  private let candidates: [NodeID]
  /// The nodes that are neither members nor spares. One of them may run the loop.
  private let managers: [NodeID]
  /// The zone of each node that has one. Never iterated.
  private var zones: [NodeID: String] = [:]

  init(_ clients: ClientMeasures, _ plan: GroupPlan, _ record: GroupRecord?, _ states: [GroupState]) {
    self.clients = clients
    memberships = record?.memberships ?? []
    losses = states.stretches(where: {
      $0.times.upperBound > clients.recording.readyAt && $0.intactVoters.count < $0.size
    })
    candidates = clients.isReal ? plan.spares : plan.spares + plan.members
    let nodes = clients.scenario.cluster.nodes.indices.map { NodeID(UInt32($0)) }
    managers = Set(nodes).subtracting(plan.members + plan.spares).sorted()
    for zone in clients.scenario.cluster.zones {
      for node in zone.hosts { zones[node] = zone.name }
    }
  }

  var figures: [Figures] {
    let closed = losses.filter { !isOpen($0) }.map { Double($0.times.length.count) }
    let open = losses.filter(isOpen).map { Double($0.times.length.count) }
    return [
      Figures(.repairTime, closed, unfinished: open),
      Figures(.timeWithoutRedundancy, [(closed + open).reduce(0, +)]),
    ]
  }

  /// Evaluates `redundancy`.
  ///
  /// - Parameter hasRandomFaults: whether the faults were generated, so that they need not lead to a repair.
  func finding(within bound: Nanoseconds, hasRandomFaults: Bool) -> Finding {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
      Finding(name: "redundancy", outcome: outcome, detail: detail)
    }
    if let miss = miss(among: losses, bound) { return found(.violated, miss) }
    guard let last = losses.last else { return found(.passed, "no voter was lost") }
    // A fault without a duration stands for a permanent loss, so its end at `heal_at` is not a repair.
    let undecided = losses.filter {
      isOpen($0) || !hasRandomFaults && $0.times.upperBound == clients.scenario.healAt
    }
    for loss in undecided {
      guard let chance = chances(in: loss).last, chance.times.upperBound == loss.times.upperBound else { continue }
      let what = isOpen(loss) ? "the run ended" : "`heal_at` ended the faults"
      return found(.inconclusive, "\(describe(chance)); then \(what), before the time limit")
    }
    let repaired = losses.filter { loss in !undecided.contains { $0.times == loss.times } }
    if !hasRandomFaults, let loss = repaired.first(where: { endsWithFault($0) && repairableTime(of: $0) > bound }) {
      return found(
        .inconclusive,
        "voters were missing \(loss.times.text), until the fault ended, but other faults kept restarting the time limit"
      )
    }
    let unrepaired = "the loss \((undecided.last ?? last).times.text), for lack of a majority or a usable spare"
    // A voter that returns by itself is no evidence that the group can repair a permanent loss.
    guard !repaired.isEmpty, hasRandomFaults || undecided.isEmpty || !repaired.allSatisfy(endsWithFault) else {
      return found(hasRandomFaults ? .passed : .inconclusive, "not checked: \(unrepaired)")
    }
    return found(.passed, success(of: repaired, bound) + (undecided.isEmpty ? "" : "; not checked: \(unrepaired)"))
  }

  /// Evaluates `heals`, which also requires a repair during a fault of each kind.
  func finding(healing kinds: [String], within bound: Nanoseconds) -> Finding {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
      Finding(name: "heals", outcome: outcome, detail: detail)
    }
    let faults = clients.recording.faults.flatMap(\.occurrences).filter { kinds.contains($0.action?.kind ?? "") }
    let caused = losses.filter { loss in faults.contains { $0.mayHaveCaused(loss) } }
    if let miss = miss(among: caused, bound) { return found(.violated, miss) }
    if let open = caused.first(where: isOpen) {
      return found(
        .inconclusive,
        "voters were missing \(open.times.text), but a repair was not possible for the whole time limit")
    }
    let repaired = caused.filter { loss in !faults.contains { $0.until == loss.times.upperBound } }
    for kind in kinds {
      let own = faults.filter { $0.action?.kind == kind }
      if repaired.contains(where: { loss in own.contains { $0.mayHaveCaused(loss) } }) { continue }
      return found(.inconclusive, "not checked: no '\(kind)' disabled a voter for long enough to need a repair")
    }
    return found(.passed, success(of: repaired, bound))
  }

  private func isOpen(_ loss: Loss) -> Bool { loss.times.upperBound == clients.end }

  private func endsWithFault(_ loss: Loss) -> Bool {
    clients.recording.faults.flatMap(\.occurrences).contains { $0.until == loss.times.upperBound }
  }

  private func repairableTime(of loss: Loss) -> Nanoseconds {
    chances(in: loss).reduce(.zero) { $0 + $1.times.length }
  }

  /// Returns the periods in which a repair was possible, and in which no fault on a participant began or ended.
  private func chances(in loss: Loss) -> [Loss] {
    let earlier = memberships.filter { $0.atNS < loss.times.lowerBound.nanoseconds }.suffix(1)
    let during = memberships.filter { loss.times.contains(Instant(nanoseconds: $0.atNS)) }
    let learners = clients.scenario.nodes(named: (Array(earlier) + during).flatMap(\.learners))
    return Array(loss).stretches {
      spare(in: $0) != nil
    } restartingAt: {
      $0.beginsWithFaultChange(including: learners + managers)
    }
  }

  /// Returns a node that could become a voter; nil if no repair is possible. It must not give a majority to one zone.
  private func spare(in state: GroupState) -> NodeID? {
    guard !state.majority.isEmpty, managers.allSatisfy({ state.health.reaches(state.contacts, from: $0) }) else {
      return nil
    }
    let lost = Set(state.voters).subtracting(state.intactVoters)
    // A member that was removed without a replacement can be added again.
    return (candidates + state.members).first { node in
      guard !state.voters.contains(node), state.health.reaches(state.contacts + managers, from: node) else {
        return false
      }
      guard let zone = zones[node], state.voters.count >= state.size else { return true }
      let neighbors = state.voters.count { zones[$0] == zone }
      return neighbors == 0 || (neighbors + 1) * 2 <= state.size || lost.contains { zones[$0] == zone }
    }
  }

  private func miss(among losses: [Loss], _ bound: Nanoseconds) -> String? {
    losses.flatMap(chances).first { $0.times.length > bound }.map {
      "\(describe($0)); expected a repair within \(HumanFormat.duration(bound.count))"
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

extension FaultRecord.Occurrence {
  fileprivate func mayHaveCaused(_ loss: ArraySlice<GroupState>) -> Bool {
    guard from < loss.times.upperBound, loss.times.lowerBound <= until ?? .never else { return false }
    guard action?.fault is any HostFault else { return true }
    return loss.contains { state in hosts.contains { state.voters.contains($0) && !state.intactVoters.contains($0) }
    }
  }
}
