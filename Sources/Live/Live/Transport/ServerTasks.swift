#if Live
import Foundation
import GRPCCore
import NIOCore
import Synchronization

/// A server's background tasks, which run until the process exits. They are never canceled, because NIO traps if a
/// listener is canceled while accepting a connection ("Deinited NIOAsyncWriter without calling finish()").
final class ServerTasks: Sendable {
  private let failure = Mutex<(any Error)?>(nil)

  func start(_ tasks: (@Sendable () async throws -> Void)...) {
    for task in tasks {
      Task {
        do { try await task() } catch { fail(error) }
      }
    }
  }

  func fail(_ error: any Error) { failure.withLock { $0 = $0 ?? error } }

  /// Waits until `shouldStop` returns true, or throws the first task failure.
  func wait(until shouldStop: () -> Bool) async throws {
    while !shouldStop() {
      if let error = failure.withLock({ $0 }) { throw error }
      try await Task.sleep(for: .milliseconds(50))
    }
  }
}

/// Runs a listener, which is expected to serve indefinitely. Throws if the listener stops for any reason.
func listening(on address: some CustomStringConvertible, _ serve: () async throws -> Void) async throws {
  var reason = "the socket was closed"
  do { try await serve() } catch {
    let cause = (error as? RuntimeError)?.cause ?? error
    reason = (cause as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(cause)"
  }
  throw LiveError(.unavailable, "cannot listen on \(address): \(reason)")
}
#endif
