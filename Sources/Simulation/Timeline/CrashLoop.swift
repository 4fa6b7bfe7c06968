import FaultlinePrimitives

/// Two or more crashes of one process, between which it never became stable. Injected crashes do not count.
package struct CrashLoop: Sendable {
  package struct Crash: Sendable {
    package let at: Instant
    /// How long the process had run.
    package let uptime: Nanoseconds

    package init(at: Instant, uptime: Nanoseconds) {
      self.at = at
      self.uptime = uptime
    }

    /// How long the next incarnation must run to be stable. Otherwise a slow loop would look like single crashes.
    package var timeToStability: Nanoseconds { max(CrashLoop.minStableTime, uptime * 2) }
  }

  package static let minStableTime = Nanoseconds.seconds(10)

  /// The indices of the crashes.
  package let crashes: Range<Int>

  /// Finds the loops among the crashes of one process, which must be in chronological order.
  package static func all(in crashes: [Crash]) -> [CrashLoop] {
    var series: [Range<Int>] = []
    for (index, crash) in crashes.enumerated() {
      let continues = index > 0 && crash.uptime < crashes[index - 1].timeToStability
      series.append((continues ? series.removeLast().lowerBound : index)..<index + 1)
    }
    return series.filter { $0.count > 1 }.map(CrashLoop.init)
  }
}
