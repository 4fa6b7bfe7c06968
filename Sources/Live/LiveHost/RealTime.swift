import FaultlinePrimitives
import Foundation

extension Instant {
  /// The machine's clock for timers and leases. It also advances while the machine is suspended.
  package static var monotonic: Instant { read(CLOCK_BOOTTIME) }

  /// Nanoseconds since 1970.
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
