import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineShrinker

/// Fits the duration and the time limits of a run to its faults.
struct TrialTiming {
  /// The least time for which a service's workload continues after a fault whose effects may outlast it.
  private static let minAftermath = Nanoseconds.seconds(10)
  /// The duration of a fault after which the clients of services back off, unless the scenario is longer.
  private static let backOffTime = Nanoseconds.seconds(30)

  private let point: HuntPoint
  /// The time at which steps end; nil if the run has none.
  private let stepsEnd: Nanoseconds?
  private let hasOwnWindow: Bool
  private let hasLongFault: Bool
  private let lastEnd: Nanoseconds
  private let longestDelay: Nanoseconds
  /// See `HuntedFault.detectionTime`.
  let detection: Nanoseconds
  /// The extra time that the program gets to recover, because delayed messages, delayed syncs, queues and TCP backoff
  /// can persist that long after the faults end.
  private let aftermath: Nanoseconds
  /// The part of the scenario's fault window that the run does not need.
  private let unused: Nanoseconds

  init(_ trial: HuntTrial, at point: HuntPoint) {
    self.point = point
    let window = point.window(of: trial.setup)
    let faults = trial.faults
    hasOwnWindow = trial.setup.windowEnd != nil
    hasLongFault = faults.contains { $0.length > max(Self.backOffTime * 2, point.baseline.duration) }
    let expectedEnd = faults.filter(\.hasOpenStart).map(\.ends).max()
    stepsEnd = expectedEnd.map { trial.setup.windowEnd ?? min($0, window.upperBound) }
    lastEnd = (faults.filter { !$0.hasOpenStart }.map(\.ends) + [stepsEnd ?? .zero]).max() ?? .zero
    detection = faults.map(\.action.detectionTime).max() ?? .zero
    // The steps of an episode that waits for events can overlap in any way.
    let episodes = hasOwnWindow && stepsEnd != nil ? Self.episodes(of: trial) : []
    let episodeDelays = episodes.map { $0.reduce(Nanoseconds.zero) { $0 + $1.action.longestWait } }
    let episodeLengths = episodes.map { min(window.upperBound, $0.reduce(Nanoseconds.zero) { $0 + $1.length }) }
    longestDelay = max(
      DelayBounds(faults.map { ($0.begins..<$0.ends, $0.planned) }).longest, episodeDelays.max() ?? .zero)
    aftermath = max(episodeLengths.max() ?? Self.longestStretch(of: faults), longestDelay, detection)
    // A run reveals little once the cluster has had time to recover from the last fault.
    let margin = max(point.span / 6, point.baseline.workload?.timeout ?? .zero)
    unused = max(.zero, point.window.upperBound - max(lastEnd, window.lowerBound) - margin)
  }

  /// Extends the time limits of the expectations, and moves the end of the run.
  func fit(_ scenario: inout Scenario) {
    let baseline = point.baseline
    let hasTimeLimits = baseline.expectations.contains { !$0.isAboutNodeValues && extended($0) != $0 }
    scenario.expectations = baseline.expectations.map(extended)
    let needed = hasTimeLimits ? aftermath : detection
    var shift = needed - unused
    if point.space.hasServices {
      // The settle phase waits for a longer recovery, and ends as soon as the system has recovered.
      let overrun = max(.zero, lastEnd + point.span / 6 - point.window.upperBound)
      shift = min(needed, max(point.span / 2, longestDelay, Self.minAftermath)) - unused + overrun
    } else if hasOwnWindow {
      let overrun = max(.zero, lastEnd - point.window.upperBound)
      shift = (point.isReal ? min(needed, point.span / 2) : needed) - unused + overrun
    }
    // A time limit can be exceeded only in a run that outlasts it.
    if let limit = point.group?.timeLimit, let workload = baseline.workload {
      let end = Instant.zero + lastEnd + longestDelay + limit + workload.timeout * 2
      shift = max(shift, min(end - workload.stop, baseline.duration))
    }
    scenario.moveEnd(
      by: shift.rounded(downTo: .milliseconds(1)),
      evenIfUnobserved: lastEnd > point.window.upperBound && (point.space.hasServices || hasOwnWindow))
    if hasLongFault, point.isReal, scenario.workload?.backOffAfter == nil {
      scenario.workload?.backOffAfter = Self.backOffTime
    }
    if let stepsEnd, scenario.heals == .all { scenario.healAt = .zero + min(stepsEnd, scenario.duration) }
  }

  /// Returns how long a fault may wait for its trigger. A later fault would leave no time for recovery and final reads.
  func timeout(of fault: ScheduledFault) -> Nanoseconds? {
    guard !fault.hasOpenStart, fault.trigger?.selector == nil else { return fault.trigger?.timeout }
    let wait = max(fault.begins, max(lastEnd, point.window.upperBound - unused) - fault.length) - fault.at
    return min(fault.trigger?.timeout ?? .seconds(86_400), .milliseconds(wait.count / 1_000_000 + 1))
  }

  private func extended(_ expectation: Scenario.Expectation) -> Scenario.Expectation {
    switch expectation {
    case .recovers(let bound, let operations): return .recovers(within: bound + aftermath, of: operations)
    case .converges(let bound): return .converges(within: bound + aftermath)
    case .invariant(var invariant):
      invariant.within = invariant.within.map { $0 + aftermath }
      return .invariant(invariant)
    default: return expectation
    }
  }

  /// Groups the faults by the times at which the cluster recovers. Faults outside of sequences can overlap any episode.
  private static func episodes(of trial: HuntTrial) -> [[ScheduledFault]] {
    let sequences = trial.sequences
    var episodes: [[ScheduledFault]] = []
    for fault in sequences.first ?? [] {
      if fault.planned.startsEpisode || episodes.isEmpty { episodes.append([]) }
      episodes[episodes.count - 1].append(fault)
    }
    return episodes.map { $0 + sequences.dropFirst().joined() }
  }

  /// Returns the length of the longest period in which at least one fault is always active.
  private static func longestStretch(of faults: [ScheduledFault]) -> Nanoseconds {
    var longest = Nanoseconds.zero
    var stretch = Nanoseconds.zero..<Nanoseconds.zero
    for fault in faults.sorted(by: { $0.begins < $1.begins }) {
      let start = fault.begins > stretch.upperBound ? fault.begins : stretch.lowerBound
      stretch = start..<max(stretch.upperBound, fault.ends)
      longest = max(longest, stretch.upperBound - stretch.lowerBound)
    }
    return longest
  }
}

extension Scenario.Expectation {
  /// The time limit of such an expectation counts from the end of the run, so the run need not be longer for it.
  fileprivate var isAboutNodeValues: Bool { if case .invariant = self { true } else { false } }
}
