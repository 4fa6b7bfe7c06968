import Foundation

/// Measures the CPU time of this process. Unlike wall-clock time, CPU time excludes the time spent waiting for
/// other processes.
enum ProcessClock {
  /// The CPU time that `body` used, in nanoseconds.
  static func nanoseconds(_ body: () -> Void) -> Double {
    let before = now()
    body()
    return Double(now() - before)
  }

  /// Makes `peakMemory` forget earlier benchmarks. See `clear_refs` in proc(5).
  static func resetPeakMemory() throws {
    try "5".write(toFile: "/proc/self/clear_refs", atomically: false, encoding: .utf8)
  }

  /// The peak memory of this process since `resetPeakMemory`, in bytes.
  static var peakMemory: Int {
    var usage = rusage()
    getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage)
    return usage.ru_maxrss * 1024
  }

  private static func now() -> Int64 {
    var time = timespec()
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
    return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
  }
}
