import FaultlineEngine
import FaultlinePrimitives

/// Generates dense, overlapping faults, as Jepsen's nemesis does. Virtual time is what costs, and not a fault.
struct RandomFaults {
  /// The number of time scales in the window of a run that may be longer than its scenario.
  private static let timeScalesPerRun: Int64 = 40

  let schedule: ScheduleBuilder
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }

  func generate() {
    schedule.stretchWindow(to: schedule.timeScale * Self.timeScalesPerRun)
    fill(schedule.window)
    crashInFirstStart()
    if draws.happens(.workloadChanges) { schedule.changeWorkload() }
  }

  /// Adds about two random faults for each time scale in `period`.
  func fill(_ period: Range<Nanoseconds>) {
    guard !schedule.sources.isEmpty else { return }
    func pause() -> Nanoseconds { draws.uniformTime(schedule.timeScale / 10, schedule.timeScale) }
    var start = period.lowerBound + pause() / 2
    while start < period.upperBound, schedule.hasRoom {
      schedule.add(draws.one(of: schedule.sources), on: schedule.drawSubject(), at: start)
      start = start + pause()
    }
  }

  /// Occasionally adds a crash during a node's first startup, because programs often use separate code to create
  /// their initial files. If the scenario has a `ready` check, the crash occurs after startup instead.
  private func crashInFirstStart() {
    let kinds = point.kinds.filter { $0 == .crash || $0 == .power }
    guard point.isReal, !kinds.isEmpty, draws.happens(.crashInFirstStart) else { return }
    let node = draws.one(of: schedule.victims)
    let trigger = FaultTrigger(
      .after([draws.one(of: [.write, .sync, .rename])]), on: [node], nth: draws.logarithmic(1...8))
    schedule.append(
      .outage(draws.one(of: kinds), of: .hosts([node])), at: .zero, for: schedule.span / 200, when: (trigger, .zero)
    )
  }
}
