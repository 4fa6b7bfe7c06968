import FaultlinePrimitives
import FaultlineRaft
import FaultlineScenarios

/// Records when each server applies committed entries.
///
/// Entries are batched: one `Spread` covers all entries committed since the previous one, and a new one starts at
/// most once per `interval`.
struct AppliedSpread: Sendable {
  static let interval = Nanoseconds.milliseconds(100)

  /// The propagation record of each batch. Its `number` is the index of the last entry in the batch.
  private(set) var spreads: [Spread] = []
  private var committed: (count: LogIndex, at: Instant) = (0, .zero)
  /// The progress of each server in its current incarnation: the last applied index, the time it was applied, and
  /// the position in `spreads` of the first batch that is not fully applied.
  private var servers: ContiguousArray<(applied: LogIndex, at: Instant, next: Int)>

  init(servers: Int) { self.servers = ContiguousArray(repeating: (0, .zero, 0), count: servers) }

  mutating func note(committed count: LogIndex, applied: LogIndex, by server: Int, at now: Instant) {
    if count > committed.count {
      committed = (count, now)
      if spreads.last.map({ now - $0.begunAt >= Self.interval }) ?? true {
        spreads.append(Spread(number: count, begunAt: now, nodes: servers.count))
      }
    }
    guard applied > servers[server].applied else { return }
    servers[server].applied = applied
    servers[server].at = now
    while servers[server].next < spreads.count, spreads[servers[server].next].number <= applied {
      spreads[servers[server].next].knownAt[server] = now
      servers[server].next += 1
    }
  }

  /// Discards the server's progress after a crash.
  mutating func forget(_ server: Int) {
    for slot in 0..<servers[server].next { spreads[slot].knownAt[server] = nil }
    servers[server] = (0, .zero, 0)
  }

  /// Discards all but the first `count` committed entries. Called when the cluster has lost the later entries and
  /// is replacing them.
  mutating func truncate(keeping count: LogIndex) {
    spreads.removeAll { $0.number > count }
    committed.count = min(committed.count, count)
    for server in servers.indices {
      servers[server].applied = min(servers[server].applied, count)
      servers[server].next = min(servers[server].next, spreads.count)
    }
  }

  /// The propagation records of all committed entries, including entries committed after the last batch started.
  var all: [Spread] {
    guard committed.count > spreads.last?.number ?? 0 else { return spreads }
    var last = Spread(number: committed.count, begunAt: committed.at, nodes: servers.count)
    for (server, state) in servers.enumerated() where state.applied >= committed.count {
      last.knownAt[server] = state.at
    }
    return spreads + [last]
  }
}

extension RaftSafety {
  /// The times at which the current members applied the committed entries. Non-members count as having applied
  /// everything immediately.
  package var spreads: [Spread] {
    let members = committedConfiguration(at: committed.count).members
    let others = views.indices.filter { !members.contains(NodeID(UInt32($0))) }
    guard !others.isEmpty else { return applied.all }
    return applied.all.map { spread in
      var spread = spread
      for server in others { spread.knownAt[server] = spread.begunAt }
      return spread
    }
  }
}
