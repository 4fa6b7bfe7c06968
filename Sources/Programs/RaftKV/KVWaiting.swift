import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// Clients that wait for entries in this server's log.
struct KVWaiting: Sendable {
  struct Client: Sendable {
    let index: LogIndex
    let term: Term
    let client: Endpoint
    let request: RequestID
    /// nil if the client waits for a session.
    let attempt: UInt32?
    let since: Instant
  }

  /// In order of index. If two clients wait at the same index, at most one of them has the term of the entry that is
  /// committed there.
  private var clients: ContiguousArray<Client> = []
  /// The number of clients at the beginning of `clients` that were answered.
  private var answered = 0

  var count: Int { clients.count - answered }

  mutating func add(_ client: Client) {
    var place = clients.count
    // If this server is the leader again after its log was truncated, older clients may still wait at the same or
    // higher indices.
    while place > answered, clients[place - 1].index > client.index { place -= 1 }
    clients.insert(client, at: place)
  }

  /// The next client that waits for the entry at `index`.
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
