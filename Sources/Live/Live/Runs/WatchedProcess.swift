#if Live
import FaultlineExperiments
import FaultlineSystem
import Foundation
import Synchronization

/// A child process whose lines are read on a thread of their own.
final class WatchedProcess: @unchecked Sendable {
  /// If it is set, this program ends when its standard input does, and so cannot outlive its parent.
  static let childVariable = "FAULTLINE_LIVE_CHILD"

  private let child: ChildProcess
  private let running = DispatchGroup()
  private let hasEnded = Mutex(false)

  /// - Parameter ended: gets the exit status, or nil if a signal has ended the process.
  init(
    _ words: [String], environment: [String: String?] = [:], line: @escaping @Sendable (String) -> Void = { _ in },
    ended: @escaping @Sendable (Int32?) -> Void = { _ in }
  ) throws {
    // NIO's sockets are inherited. A connection that a proxy closes would then stay open in the child.
    for case let descriptor? in try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").map({
      Int32($0)
    }) where descriptor > 2 {
      _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    }
    child = try ChildProcess(
      words, errors: .output, environment: environment.merging([Self.childVariable: "1"]) { $1 })
    running.enter()
    Thread.detachNewThread { [self] in
      while case .text(let text) = child.line() { line(text) }
      // After the wait, another process may get the same ID.
      hasEnded.withLock { $0 = true }
      ended(child.wait(within: 5).status)
      running.leave()
    }
  }

  /// This program's own file.
  static let program = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath().path

  func signal(_ number: Int32) { hasEnded.withLock { if !$0 { child.signal(number) } } }

  /// Kills the process, and waits for its end.
  func end() {
    signal(SIGKILL)
    running.wait()
  }

  var usage: ProcessUsage? { ProcessUsage(child.identifier) }

  /// Whether the process has a file open that has no name any more.
  var holdsRemovedFiles: Bool {
    let directory = "/proc/\(child.identifier)/fd"
    return ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).contains {
      (try? FileManager.default.destinationOfSymbolicLink(atPath: "\(directory)/\($0)"))?.hasSuffix(" (deleted)")
        == true
    }
  }
}

/// What a process uses now. Source: proc_pid_stat(5).
struct ProcessUsage {
  let cpuSeconds: Double
  let residentBytes, descriptors: Int

  init?(_ process: pid_t) {
    guard let text = try? String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8),
      let fields = text.split(separator: ")").last?.split(separator: " ").map({ Int($0) ?? 0 }), fields.count > 21,
      let open = try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/fd")
    else { return nil }
    cpuSeconds = Double(fields[11] + fields[12]) / Double(sysconf(Int32(_SC_CLK_TCK)))
    (residentBytes, descriptors) = (fields[21] * Int(getpagesize()), open.count)
  }
}
#endif
