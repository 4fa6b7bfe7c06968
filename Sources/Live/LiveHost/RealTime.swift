import FaultlinePrimitives
import Foundation

extension Instant {
  /// The host's monotonic clock, used for timers and leases. Keeps advancing while the host is suspended.
  package static var monotonic: Instant { read(CLOCK_BOOTTIME) }

  /// The host's wall clock, in nanoseconds since the Unix epoch.
  package static var wall: Instant { read(CLOCK_REALTIME) }

  private static func read(_ clock: clockid_t) -> Instant {
    var time = timespec()
    clock_gettime(clock, &time)
    return Instant(nanoseconds: Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec))
  }
}

extension Nanoseconds {
  package var duration: Duration { .nanoseconds(count) }
}
