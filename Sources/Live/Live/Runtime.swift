#if Live
import Foundation
import NIOCore
import NIOPosix

/// Prepares this process: it may have many connections, and ends with its parent if it is a `WatchedProcess`.
package func prepareProcess() {
  signal(SIGPIPE, SIG_IGN)
  // A write beyond the limit of a file's size is then an error like that of a full disk.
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

/// Waits for asynchronous work on a thread that may block.
func blocking<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) throws -> Value {
  try MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask(work).wait()
}

/// Does work that blocks on a thread of its own.
package func onThread<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
  try await withCheckedThrowingContinuation { continuation in
    Thread.detachNewThread { continuation.resume(with: Result(catching: work)) }
  }
}

private let backgroundQueue = DispatchQueue(label: "background")

/// Does long computations one at a time, so that they delay no heartbeats.
func inBackground<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
  await withCheckedContinuation { continuation in backgroundQueue.async { continuation.resume(returning: work()) } }
}

/// Runs two tasks until one of them ends, and cancels the other.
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
