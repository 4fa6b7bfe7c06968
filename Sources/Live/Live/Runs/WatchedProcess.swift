#if Live
import FaultlineRun
import FaultlineSystem
import Foundation
import Synchronization

/// A child process whose output lines are read on a dedicated thread.
final class WatchedProcess: @unchecked Sendable {
  /// The environment variable that makes this program exit when its standard input closes, so that it cannot
  /// outlive its parent.
  static let childVariable = "FAULTLINE_LIVE_CHILD"

  private let child: ChildProcess
  private let running = DispatchGroup()
  private let hasEnded = Mutex(false)

  /// Starts a child process and calls `line` for each line of its output.
  ///
  /// - Parameter ended: called with the exit status, or with nil if a signal terminated the process.
  init(
    _ arguments: [String],
    line: @escaping @Sendable (String) -> Void = { _ in },
    ended: @escaping @Sendable (Int32?) -> Void = { _ in }
  ) throws {
    try closeDescriptorsOnExec()
    child = try ChildProcess(
      arguments, errors: .output, environment: [Self.childVariable: "1"])
    running.enter()
    Thread.detachNewThread { [self] in
      while case .text(let text) = child.line() { line(text) }
      // Once the child is reaped, its PID can be reused.
      hasEnded.withLock { $0 = true }
      ended(child.wait(within: 5).status)
      running.leave()
    }
  }

  /// The path of the current executable.
  static let program = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath().path

  func signal(_ number: Int32) { hasEnded.withLock { if !$0 { child.signal(number) } } }

  /// Kills the process and waits for it to exit.
  func end() {
    signal(SIGKILL)
    running.wait()
  }

  var usage: ProcessUsage? { ProcessUsage(child.identifier) }

  /// True if the process still has a deleted file open.
  var hasOpenDeletedFiles: Bool {
    let directory = "/proc/\(child.identifier)/fd"
    return ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).contains {
      (try? FileManager.default.destinationOfSymbolicLink(atPath: "\(directory)/\($0)"))?.hasSuffix(" (deleted)")
        == true
    }
  }
}

/// The current resource usage of a process. Source: proc_pid_stat(5).
struct ProcessUsage {
  let cpuSeconds: Double
  let residentBytes, descriptors: Int

  init?(_ process: pid_t) {
    guard let text = try? String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8),
      let fields = text.split(separator: ")").last?.split(separator: " ").map({ Int($0) ?? 0 }), fields.count > 21,
      let open = try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/fd")
    else { return nil }
    cpuSeconds = Double(fields[11] + fields[12]) / Double(sysconf(Int32(_SC_CLK_TCK)))
    residentBytes = fields[21] * Int(getpagesize())
    descriptors = open.count
  }
}
#endif
