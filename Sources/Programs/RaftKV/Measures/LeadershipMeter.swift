import FaultlinePrimitives
import FaultlineRaft

/// Measures how long a group has no serving leader. A leader serves once it has committed an entry since its election.
/// The time until the first leader serves does not count.
package struct LeadershipMeter: Sendable {
  /// Two heartbeats. A connected leader hears from a majority within this time. If it takes longer, the leader counts
  /// as lost from the last contact on, and not from when it noticed.
  private let longestSilence: Nanoseconds
  /// The latest elected leader, and the first entry that it must commit; nil once it has.
  private var elected: (process: Int, first: LogIndex)?
  package private(set) var serving: Int?
  /// When a majority had last answered the serving leader: `heard` on the leader's own clock, `heardAt` in simulated
  /// time.
  private var heard: Instant?
  private var heardAt = Instant.zero
  /// When any server last answered the serving leader.
  private var answeredAt = Instant.zero
  /// Since when there is no serving leader; nil while there is one, and before the first.
  private var lostAt: Instant?
  private var closed = Nanoseconds.zero
  /// The time from each loss of a serving leader until the next one served.
  package private(set) var failovers: [Nanoseconds] = []

  package init(heartbeat: Nanoseconds) {
    let (longestSilence, isEndless) = heartbeat.count.multipliedReportingOverflow(by: 2)
    self.longestSilence = Nanoseconds(isEndless ? .max : longestSilence)
  }

  /// The elected leader that has not committed an entry yet.
  package var awaited: Int? { elected?.process }

  package mutating func elect(_ process: Int, first: LogIndex, at now: Instant) {
    // The previous leader may not have noticed yet that it was replaced.
    if let serving, serving != process { lose(serving, at: now) }
    elected = (process, first)
  }

  package mutating func commit(_ index: LogIndex, by process: Int, at now: Instant) {
    guard let elected, elected.process == process, index >= elected.first else { return }
    self.elected = nil
    if let lostAt {
      failovers.append(now - lostAt)
      closed = closed + (now - lostAt)
    }
    serving = process
    lostAt = nil
    heard = nil
    heardAt = now
  }

  /// A server answers the serving leader.
  package mutating func answer(at now: Instant) { answeredAt = now }

  /// Called at each heartbeat of a leader.
  ///
  /// - Parameter moment: the latest time by which a majority had answered, on the leader's clock; `.never` if it is the
  ///   only voter.
  /// - Returns: whether `process` is the serving leader, and a majority has answered it since the last call.
  package mutating func hear(_ moment: Instant, by process: Int, at now: Instant) -> Bool {
    guard serving == process else { return false }
    guard moment == .never || heard.map({ moment > $0 }) ?? true else { return false }
    let before = heardAt
    heard = moment
    heardAt = moment == .never ? now : max(heardAt, answeredAt)
    // The leader was cut off for a while, and no other leader was elected.
    if heardAt - before > longestSilence { closed = closed + (heardAt - before) }
    return true
  }

  /// A leader crashes, steps down, or is replaced.
  package mutating func lose(_ process: Int, at now: Instant) {
    if elected?.process == process { elected = nil }
    guard serving == process else { return }
    serving = nil
    lostAt = now - heardAt > longestSilence ? heardAt : now
  }

  /// How long there has been no serving leader; nil if there is one, or if none has served yet. A leader that is cut
  /// off from the majority does not count.
  package func absence(at now: Instant) -> Nanoseconds? {
    guard serving != nil else { return lostAt.map { now - $0 } }
    return now - heardAt > longestSilence ? now - heardAt : nil
  }

  /// The total time without a serving leader since the first one served.
  package func leaderlessTime(at now: Instant) -> Nanoseconds { closed + (absence(at: now) ?? .zero) }
}
