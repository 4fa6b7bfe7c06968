#if Live
import Foundation
import GRPCCore
import NIOCore
import Synchronization

/// The tasks of a server, which run until the process exits. They are never canceled: NIO traps if a listener is canceled while it
/// accepts a connection ("Deinited NIOAsyncWriter without calling finish()").
final class Lifetime: Sendable {
  private let failure = Mutex<(any Error)?>(nil)

  func start(_ tasks: (@Sendable () async throws -> Void)...) {
    for task in tasks {
      Task {
        do { try await task() } catch { fail(error) }
      }
    }
  }

  func fail(_ error: any Error) { failure.withLock { $0 = $0 ?? error } }

  /// - Throws: the first failure.
  func wait(until shouldStop: () -> Bool) async throws {
    while !shouldStop() {
      if let error = failure.withLock({ $0 }) { throw error }
      try await Task.sleep(for: .milliseconds(50))
    }
  }
}

/// Runs a listener, whose end is always an error.
func listening(on address: some CustomStringConvertible, _ serve: () async throws -> Void) async throws {
  var reason = "the socket was closed"
  do { try await serve() } catch {
    let cause = (error as? RuntimeError)?.cause ?? error
    reason = (cause as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(cause)"
  }
  throw LiveError(.unavailable, "cannot listen on \(address): \(reason)")
}
#endif
