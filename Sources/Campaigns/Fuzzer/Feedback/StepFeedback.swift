import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun

/// What one run tells the composer of episodes.
struct StepFeedback: Codable, Sendable {
  /// Limits the size of each job, which carries the functions.
  private static let maxRoleFunctions = 400

  var attempts: [AimStatistics.Attempt] = []
  /// The time from each outage of the leader until the next election.
  var electionTimes: [CodableDuration] = []
  var valueNames: [String]
  /// The functions that only one node of several has called; empty unless the run had no faults.
  var roleFunctions: [String] = []

  init(_ result: RunResult, of trial: HuntTrial, at point: HuntPoint) {
    valueNames = result.valueNames.sorted()
    if !point.plan.ignoredSignals.contains(.aim) { attempts = Self.attempts(in: result) }
    electionTimes = Self.electionTimes(in: result, leader: point.leader).map(CodableDuration.init)
    guard trial.faults.isEmpty, point.victims.count > 2, !point.plan.ignoredSignals.contains(.function) else {
      return
    }
    let calls = result.observations.compactMap { observation -> (name: String, node: Int)? in
      if case .function(let name) = observation.event { (name, observation.process) } else { nil }
    }
    // The latest ones are the most likely to handle requests, and not to run only once at the start.
    let own = calls.grouped(by: \.name).filter { Set($0.elements.map(\.node)).count == 1 }
    roleFunctions = own.suffix(Self.maxRoleFunctions).map(\.key)
  }

  private static func attempts(in result: RunResult) -> [AimStatistics.Attempt] {
    let faults = result.scenario.faults
    let healAt = result.recording.readyAt + (result.scenario.healAt - .zero)
    let missed = Set(result.recording.missedEvents.filter { $0.at < healAt }.map(\.fault))
    return faults.indices.compactMap { index in
      let isReached = !result.recording.faults[index].occurrences.isEmpty
      guard let event = faults[index].trigger?.event, event != .cluster(.recovered),
        isReached || missed.contains(index)
      else { return nil }
      let previous = faults[index].follows ? faults[index - 1].actions[0] : nil
      return AimStatistics.Attempt(aim: AimStatistics.aim(event, after: previous), isReached: isReached)
    }
  }

  /// Measures the elections that followed an outage of the leader, while no other fault was active.
  private static func electionTimes(in result: RunResult, leader: Selector?) -> [Nanoseconds] {
    let all = result.recording.faults.flatMap(\.occurrences)
    let elections = result.observations.filter { $0.event == .leads(true) }.map(\.at)
    return zip(result.scenario.faults, result.recording.faults).compactMap { fault, record in
      guard let outage = record.occurrences.first, let end = outage.until, fault.actions[0].selectors == [leader],
        fault.actions[0].isOutage
      else { return nil }
      // Simulated programs have no observations, but the end of the fault may tell the time of the election.
      let trigger = fault.endTrigger.flatMap { $0.event == .cluster(.elected) && $0.nth == 1 ? $0 : nil }
      let untilElection = trigger.flatMap { end < outage.due ?? end ? end - $0.delay : nil }
      guard let election = elections.first(where: { $0 > outage.from }) ?? untilElection, election <= end,
        election > outage.from, all.count(where: { $0.from < election && outage.from < $0.until ?? .never }) == 1
      else { return nil }
      return election - outage.from
    }
  }
}
