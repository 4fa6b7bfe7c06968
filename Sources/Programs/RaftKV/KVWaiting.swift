import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// The clients waiting for their entries in this server's log to be committed.
struct KVWaiting: Sendable {
  struct Client: Sendable {
    let index: LogIndex
    let term: Term
    let client: Endpoint
    let request: RequestID
    /// The attempt number, or nil for a session request.
    let attempt: UInt32?
    let since: Instant
  }

  /// The waiting clients, ordered by the log index of their entries. Two clients can wait at the same index for
  /// entries from different terms, in which case at most one of those entries is committed.
  private var clients: ContiguousArray<Client> = []
  /// The number of clients at the start of `clients` that already got a response.
  private var answered = 0

  var count: Int { clients.count - answered }

  mutating func add(_ client: Client) {
    var slot = clients.count
    // If this server is the leader again after its log was truncated, older clients may still wait at the same or
    // higher indices.
    while slot > answered, clients[slot - 1].index > client.index { slot -= 1 }
    clients.insert(client, at: slot)
  }

  /// Dequeues the next client that is waiting for the entry at `index`, or returns nil if there is none.
  mutating func next(at index: LogIndex) -> Client? {
    guard answered < clients.count, clients[answered].index == index else { return nil }
    answered += 1
    return clients[answered - 1]
  }

  mutating func forgetAnswered() {
    if answered > 0 { clients.removeFirst(answered) }
    answered = 0
  }

  /// Removes and returns the clients that wait for entries up to `index`.
  mutating func forget(upTo index: LogIndex) -> [Client] {
    defer { clients.removeAll { $0.index <= index } }
    return clients.filter { $0.index <= index }
  }
}
