import FaultlineNode
import FaultlinePrimitives
import FaultlineWorkloads

/// Ensures that each written key is read after a server restart, before it is overwritten. An overwrite would hide
/// its loss.
package struct LossWitness {
  private var written: Set<Value> = []
  private var unread: Set<Value> = []
  private var restartedAt = Instant.zero

  package init() {}

  package mutating func observeServerStart(at now: Instant) {
    unread = written
    restartedAt = now
  }

  package mutating func observe(_ operation: Operation, invokedAt: Instant, _ outcome: Outcome) {
    guard outcome.kind == .ok, let key = operation.key else { return }
    if Self.overwrites(operation) {
      written.insert(key)
    } else if invokedAt >= restartedAt {
      unread.remove(key)
    }
  }

  /// Returns a read to send in place of an operation that would overwrite an unread key; nil for other operations.
  package func replacement(for operation: Operation) -> Operation? {
    guard let key = operation.key, unread.contains(key), Self.overwrites(operation) else { return nil }
    var read = Operation(.get, key: key)
    read.server = operation.server
    return read
  }

  private static func overwrites(_ operation: Operation) -> Bool { [.put, .delete].contains(operation.function) }
}
