import FaultlinePrimitives
import FaultlineRaft

/// Measures how long a group has no serving leader. A leader serves once it has committed an entry since its election.
/// The time until the first leader serves does not count.
package struct LeadershipMeter: Sendable {
  /// The maximum time that a connected leader needs to hear from a majority: two heartbeat intervals. If the
  /// silence lasts longer, the loss of leadership is dated to the leader's last contact with a majority, rather
  /// than to the moment when the leader noticed it.
  private let maxSilence: Nanoseconds
  /// The newly elected leader and the index that it must commit to start serving. Nil once that index is committed.
  private var elected: (process: Int, first: LogIndex)? { didSet { awaited = elected?.process } }
  package private(set) var serving: Int?
  /// The time at which the serving leader last heard from a majority. `heard` is measured on the leader's own
  /// clock, and `heardAt` in simulated time.
  private var heard: Instant?
  private var heardAt = Instant.zero
  /// When the serving leader last received a response from any server.
  private var answeredAt = Instant.zero
  /// When the last serving leader was lost. Nil while a leader is serving, and before the first one.
  private var lostAt: Instant?
  /// The duration of each failover, from the loss of a serving leader until the next leader began serving requests.
  package private(set) var failovers: [Nanoseconds] = []

  package init(heartbeat: Nanoseconds) {
    let (maxSilence, overflows) = heartbeat.count.multipliedReportingOverflow(by: 2)
    self.maxSilence = Nanoseconds(overflows ? .max : maxSilence)
  }

  /// The elected leader that has not committed an entry yet. Stored, because other modules read it in every step.
  package private(set) var awaited: Int?

  package mutating func elect(_ process: Int, first: LogIndex, at now: Instant) {
    // The previous leader may not have noticed yet that it was replaced.
    if let serving, serving != process { lose(serving, at: now) }
    elected = (process, first)
  }

  package mutating func commit(_ index: LogIndex, by process: Int, at now: Instant) {
    guard let elected, elected.process == process, index >= elected.first else { return }
    self.elected = nil
    if let lostAt { failovers.append(now - lostAt) }
    serving = process
    lostAt = nil
    heard = nil
    heardAt = now
  }

  /// Records that the serving leader received a response.
  package mutating func recordResponse(at now: Instant) { answeredAt = now }

  /// Records a leader's contact with a majority. Called on each of its heartbeats.
  ///
  /// - Parameter moment: when the leader last heard from a majority, on its own clock; `.never` if it is the only
  ///   voter.
  /// - Returns: whether `process` is the serving leader and heard from a majority since the last call.
  package mutating func recordContact(_ moment: Instant, by process: Int, at now: Instant) -> Bool {
    guard serving == process else { return false }
    guard moment == .never || heard.map({ moment > $0 }) ?? true else { return false }
    heard = moment
    heardAt = moment == .never ? now : max(heardAt, answeredAt)
    return true
  }

  /// Records that a leader crashed, stepped down or was replaced.
  package mutating func lose(_ process: Int, at now: Instant) {
    if elected?.process == process { elected = nil }
    guard serving == process else { return }
    serving = nil
    lostAt = now - heardAt > maxSilence ? heardAt : now
  }

  /// How long the group has had no serving leader, or nil if it has one or never had one. A leader that is
  /// partitioned from the majority is not serving.
  package func absence(at now: Instant) -> Nanoseconds? {
    guard serving != nil else { return lostAt.map { now - $0 } }
    return now - heardAt > maxSilence ? now - heardAt : nil
  }
}
