import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineText

/// A run with one experiment, which fills rows of the resilience matrix.
struct SurveyRun: Codable, Sendable {
  /// What a row is about: a dependency, or a node on which nothing depends.
  struct Subject: Codable, Sendable {
    let name: String
    let dependency: Dependency?
  }

  let point: Int
  let experiment: String
  /// The dependencies of one node share the runs that affect the whole node.
  var subjects: [Subject]
  let trial: StoredTrial

  /// Returns the rows for the result of this run.
  func rows(_ result: RunResult, _ record: TrialRecord) -> [HuntReport.MatrixRow] {
    // Connections that have gone silent stay open until a timeout, even in a correct program.
    let canLeak = result.scenario.faults.flatMap(\.actions).allSatisfy { $0.detectionTime == .zero }
    let leaks = canLeak ? result.recovery?.leaks.leaks ?? [] : []
    return subjects.map { subject in
      let impact = ServiceImpact(result, on: subject.dependency)
      var row = HuntReport.MatrixRow(
        settings: trial.settings, dependency: subject.name, fault: experiment, verdict: record.verdict)
      row.finding = record.symptoms.first?.id
      row.hadEffect = record.hadFault || trial.faults.isEmpty
      row.errors = impact.errors
      row.longestHangNs = impact.longestHang.count
      row.isHangUnfinished = impact.isHangUnfinished
      row.recoveryNs = impact.recoveryTime?.count
      row.amplification = impact.amplification
      row.leaks = leaks.map(\.sentence)
      return row
    }
  }

  func hasFilled(_ row: HuntReport.MatrixRow) -> Bool {
    row.settings == trial.settings && row.fault == experiment && row.dependency == subjects[0].name
  }
}

/// Plans the runs with which a hunt in services begins: each dependency alone under each kind of fault, then each
/// distinct call, and then variations. Failing one call at a time follows "Service-Level Fault Injection Testing"
/// (Meiklejohn et al., 2021).
struct Survey {
  /// The bounds of a fault's duration, which must outlast common timeouts even in a short scenario.
  private static let durations = Nanoseconds.seconds(6)...Nanoseconds.seconds(30)
  private static let repetitions: Int64 = 6
  /// Enough to exhaust a pool of the common size of ten connections.
  private static let instantRepetitions: Int64 = 12

  let point: HuntPoint
  let dependencies: [Dependency]

  private var start: Nanoseconds { (point.window.lowerBound + point.span / 8).rounded(downTo: .milliseconds(100)) }
  private var length: Nanoseconds {
    min(max(point.span / 2, Self.durations.lowerBound), Self.durations.upperBound).rounded(downTo: .seconds(1))
  }

  /// Returns the runs in the order in which they are performed.
  ///
  /// - Parameter index: the index of the sweep point.
  func runs(index: Int) -> [SurveyRun] {
    guard point.space.hasServices, !point.space.tracksMajority, !dependencies.isEmpty else { return [] }
    let source = point.faultSource(victims: point.victims, dependencies: dependencies, Draws(seed: 0, stream: 0))
    let planned = point.kinds.flatMap { kind in
      source.targets.flatMap { target in
        source.experiments(of: kind.type, on: target, lasting: length).map { (target: target, experiment: $0) }
      }
    }
    var runs: [SurveyRun] = []
    for (target, experiment) in planned.sorted(by: { $0.experiment.rank < $1.experiment.rank }) {
      guard experiment.course != .long || point.plan.longestOutage > length else { continue }
      let subject = SurveyRun.Subject(
        name: target.dependency?.name ?? point.space.hosts.name(of: target.node), dependency: target.dependency)
      let trial = StoredTrial(trial(of: experiment), at: point)
      if let same = runs.firstIndex(where: { $0.trial == trial }) {
        runs[same].subjects.append(subject)
      } else {
        runs.append(SurveyRun(point: index, experiment: experiment.name, subjects: [subject], trial: trial))
      }
    }
    return runs
  }

  private func trial(of experiment: Experiment) -> HuntTrial {
    var trial = HuntTrial()
    trial.setup.isStartDurable = true
    let brief = length / 4
    let periods: [(at: Nanoseconds, length: Nanoseconds)] =
      switch experiment.course {
      case .once: [(start, length)]
      case .long: [(start, point.plan.longestOutage)]
      case .repeated where experiment.actions[0].isInstant:
        (0..<Self.instantRepetitions).map { (start + brief * $0, .zero) }
      case .repeated: (0..<Self.repetitions).map { (start + brief * 3 * $0, brief) }
      }
    for period in periods {
      for action in experiment.actions { trial.add(action, at: period.at, for: period.length) }
      for action in experiment.briefActions { trial.add(action, at: period.at, for: brief) }
    }
    return trial
  }
}

extension Nanoseconds {
  func rounded(downTo unit: Nanoseconds) -> Nanoseconds { unit * (count / unit.count) }
}

extension [Dependency] {
  /// Returns the dependencies for a sweep point. Only the first point has a baseline run, and the callers at the others
  /// may use addresses.
  package func assumed(atPoint point: Int) -> [Dependency] {
    map { original in
      var dependency = original
      dependency.canCalleeMove = original.canCalleeMove && point == 0
      return dependency
    }
  }
}

extension FaultAction {
  /// See `HuntedFault.detectionTime`.
  var detectionTime: Nanoseconds { (fault as? any HuntedFault)?.detectionTime ?? .zero }
}
