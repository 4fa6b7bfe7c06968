import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTimeline

/// Compares the attempts of a run with the cheapest sample of ordinary service that explains them.
///
/// The first sample is the time before the first fault, which is too short to excuse any error. If errors last, the
/// next is the baseline that all runs of a hunt share. Before they count as a failure, it is the closest baseline.
struct BaselineComparison {
  /// The shared baseline is consulted if errors last for this part of the watch.
  private static let partsOfWatch: Int64 = 3
  /// A baseline must be this many times as long as it took the run to make an error, or it may have none by chance.
  private static let safetyFactor: Int64 = 4

  private let period: SettlePeriod
  private let baselines: Baselines
  private let own: ResponseQuality?
  private(set) var recovery: Recovery
  /// Nil if no baseline was needed.
  private(set) var baselineLevel: ServiceLevel?
  /// The subjects that the baseline never served.
  private(set) var unserved: [Subject] = []

  /// - Parameters:
  ///   - owed: the attempts in `timeline` that had to be served.
  ///   - isFinal: returns whether no more attempts are to be expected.
  init(
    _ period: SettlePeriod, _ timeline: Timeline, owed: Timeline, _ baselines: Baselines,
    isFinal: (Recovery) -> Bool
  ) {
    let (scenario, state) = (period.scenario, period.state)
    func judged(by level: ServiceLevel) -> Recovery {
      Recovery(owed, since: state.healedAt, expecting: level, pauses: state.pauses)
    }
    func lasts(_ recovery: Recovery, until time: Instant) -> Bool {
      guard let error = recovery.lastError ?? recovery.failing.first?.lastFailure else { return false }
      return error.invoked >= min(time, period.deadline) || isFinal(recovery)
    }

    (self.period, self.baselines) = (period, baselines)
    own = Self.ownQuality(period, timeline)
    recovery = judged(by: ServiceLevel(quality: own))
    let watch = state.hadFaults ? scenario.settle.watchTime : SettlePlan.longWatch
    let first = state.begunAt + watch / Self.partsOfWatch
    guard scenario.hasComparableAttempts, lasts(recovery, until: first) else { return }
    guard state.hadFaults else {
      let level = ServiceLevel(
        tolerating: Tolerance(baseline: timeline),
        quality: own.map { _ in
          ResponseQuality(baseline: timeline, scenario.delays, judging: [.status])
        })
      (recovery, baselineLevel, unserved) = (judged(by: level), level, timeline.unserved.map(\.subject))
      return
    }

    for isClosest in [false, true] {
      guard recovery.mayBeOrdinary, lasts(recovery, until: isClosest ? max(first, period.endOfPatience) : first)
      else {
        return
      }
      guard let behavior = baseline(closest: isClosest) else { continue }
      (recovery, baselineLevel, unserved) = (judged(by: behavior.level), behavior.level, behavior.unserved)
    }
  }

  /// Returns the shared or the closest baseline, whose level also accepts what the run did before its first fault.
  func baseline(closest: Bool) -> BaselineBehavior? {
    guard var behavior = baselines[closest ? closestBaseline : Baseline()] else { return nil }
    if let own { behavior.level.quality = behavior.level.quality?.widened(to: own) }
    return behavior
  }

  /// A run without faults is its own baseline, so only a service that has begun to redirect can be worse than that.
  private static func ownQuality(_ period: SettlePeriod, _ timeline: Timeline) -> ResponseQuality? {
    let state = period.state
    let end = state.hadFaults ? state.firstFaultAt ?? .zero : .never
    return period.scenario.judgedDegradations.map { aspects in
      ResponseQuality(
        sample: timeline.filter { $0.ended < end }, period.scenario.delays,
        judging: state.hadFaults ? aspects : [.status])
    }
  }

  /// Errors may also begin without faults, and the first fault may have hidden when.
  private var closestBaseline: Baseline {
    let state = period.state
    let beforeFaults = (state.firstFaultAt ?? state.healedAt) - state.readyAt
    let wanted = max(recovery.longestTimeToError * Self.safetyFactor, beforeFaults * 2)
    return Baseline(lasting: min(wanted, period.deadline - state.readyAt), keepsSpeeds: true)
  }
}

extension Recovery {
  /// Whether a run without faults may have the errors too. It cannot excuse a part that has stopped working.
  package var mayBeOrdinary: Bool { isPartial || lastError?.degradation != nil || diagnosis?.lastSuccess == nil }
}
