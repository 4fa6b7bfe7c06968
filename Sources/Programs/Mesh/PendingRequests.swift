import FaultlineNode
import FaultlinePrimitives

/// The requests for which a node awaits the response of the key's owner.
struct PendingRequests: Sendable {
  struct Entry: Sendable {
    let request: RequestID
    let owner: NodeID
    let due: Instant
  }

  /// Ordered by arrival time and therefore by deadline.
  private var entries: [Entry] = []

  var count: Int { entries.count }
  var isEmpty: Bool { entries.isEmpty }
  var nextDeadline: Instant? { entries.first?.due }

  func contains(_ request: RequestID) -> Bool { entries.contains { $0.request == request } }

  mutating func append(_ request: RequestID, owner: NodeID, due: Instant) {
    entries.append(Entry(request: request, owner: owner, due: due))
  }

  /// Returns false if the request was not pending.
  mutating func remove(_ request: RequestID) -> Bool {
    guard let index = entries.firstIndex(where: { $0.request == request }) else { return false }
    entries.remove(at: index)
    return true
  }

  /// Removes and returns the oldest request if its deadline has passed.
  mutating func popExpired(at now: Instant) -> Entry? {
    guard let due = nextDeadline, due <= now else { return nil }
    return entries.removeFirst()
  }
}
