#if Live
import Foundation
import NIOCore
import NIOPosix

/// Configures signals and raises the file descriptor limit. If this process was started as a `WatchedProcess`, also
/// makes it exit with its parent.
package func prepareProcess() {
  signal(SIGPIPE, SIG_IGN)
  // Make a write beyond the file size limit fail with an error, as on a full disk.
  signal(SIGXFSZ, SIG_IGN)
  var limit = rlimit()
  getrlimit(Int32(RLIMIT_NOFILE.rawValue), &limit)
  limit.rlim_cur = limit.rlim_max
  setrlimit(Int32(RLIMIT_NOFILE.rawValue), &limit)
  guard getenv(WatchedProcess.childVariable) != nil else { return }
  unsetenv(WatchedProcess.childVariable)
  Thread.detachNewThread {
    _ = try? FileHandle.standardInput.readToEnd()
    kill(getpid(), SIGKILL)
  }
}

/// Keeps child processes from inheriting NIO's sockets, which would stay open after this process closes them.
func closeDescriptorsOnExec() throws {
  let descriptors = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").compactMap { Int32($0) }
  for descriptor in descriptors where descriptor > STDERR_FILENO { _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC) }
}

/// Blocks the current thread until the asynchronous `work` completes.
func blocking<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) throws -> Value {
  try MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask(work).wait()
}

/// Runs blocking work on a dedicated thread.
package func onThread<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
  try await withCheckedThrowingContinuation { continuation in
    Thread.detachNewThread { continuation.resume(with: Result(catching: work)) }
  }
}

private let backgroundQueue = DispatchQueue(label: "background")

/// Runs a long computation on a serial background queue so that it does not delay heartbeats.
func inBackground<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
  await withCheckedContinuation { continuation in backgroundQueue.async { continuation.resume(returning: work()) } }
}

/// Runs two tasks until either finishes, then cancels the other.
func race(_ one: @escaping @Sendable () async throws -> Void, _ other: @escaping @Sendable () async throws -> Void)
  async throws
{
  try await withThrowingTaskGroup { group in
    group.addTask(operation: one)
    group.addTask(operation: other)
    defer { group.cancelAll() }
    try await group.next()
  }
}

/// Writes a line in logfmt to standard output.
func log(_ event: String, _ fields: KeyValuePairs<String, any CustomStringConvertible> = [:]) {
  let time = Date().formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true))
  let rest = fields.map {
    " \($0)=\($1.description.contains { $0.isWhitespace } ? $1.description.debugDescription : $1.description)"
  }
  try? FileHandle.standardOutput.write(contentsOf: Data("time=\(time) event=\(event)\(rest.joined())\n".utf8))
}
#endif
