import Synchronization

/// Tracks whether the user pressed Ctrl-C.
package enum Interruption {
  /// The monotonic time of the first interrupt signal in milliseconds; 0 if no signal was received.
  package static let requestedAt = Atomic<Int>(0)

  package static var isRequested: Bool { requestedAt.load(ordering: .relaxed) != 0 }

  package typealias Handler = @convention(c) () -> Void
  /// The address of the registered handler, or 0 if none is set. The value is atomic because a signal handler
  /// cannot take a lock.
  private static let handler = Atomic<Int>(0)

  /// Registers an async-signal-safe function to call on interruption. Use it to stop work that cannot poll
  /// `isRequested`.
  package static func setHandler(_ function: Handler) {
    handler.store(unsafeBitCast(function, to: Int.self), ordering: .sequentiallyConsistent)
    if isRequested { function() }
  }

  package static func callHandler() {
    unsafeBitCast(handler.load(ordering: .sequentiallyConsistent), to: Handler?.self)?()
  }
}
