import FaultlineNode
import FaultlinePrimitives
import FaultlineWorkloads

/// Ensures that previously written data is read back after each server restart. If clients overwrote every key
/// first, data loss would go undetected.
///
/// The witness is the key with the last acknowledged write, which is the write most likely to be lost. After a
/// restart, writes to that key are replaced with reads until one read succeeds.
struct LossWitness {
  private var lastWritten: Value?
  private var lastWrittenBeforeCrash: Value?
  private var unread: (key: Value, since: Instant)?

  mutating func observeCrash() { lastWrittenBeforeCrash = lastWritten }

  mutating func observeServerStart(at now: Instant) {
    let candidate = exchange(&lastWrittenBeforeCrash, with: nil) ?? lastWritten
    unread = (unread?.key ?? candidate).map { ($0, now) }
  }

  mutating func observe(_ operation: Operation, invokedAt: Instant, _ outcome: Outcome) {
    guard outcome.kind == .ok else { return }
    if Self.overwrites(operation) {
      lastWritten = operation.key
    } else if let unread, operation.key == unread.key, invokedAt >= unread.since {
      self.unread = nil
    }
  }

  /// Returns a read to send in place of `operation` if the operation would overwrite a key that has yet to be
  /// checked for data loss. Returns nil if the operation can be sent unchanged.
  func replacement(for operation: Operation) -> Operation? {
    guard let key = unread?.key, operation.key == key, Self.overwrites(operation) else { return nil }
    var read = Operation(.get, key: key)
    read.server = operation.server
    return read
  }

  private static func overwrites(_ operation: Operation) -> Bool { [.put, .delete].contains(operation.function) }
}
