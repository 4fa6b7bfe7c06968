import Synchronization

/// Tracks whether the user pressed Ctrl-C.
package enum Interruption {
  /// The monotonic time of the first signal in milliseconds; 0 if no signal was received.
  package static let requestedAt = Atomic<Int>(0)

  package static var isRequested: Bool { requestedAt.load(ordering: .relaxed) != 0 }
}
