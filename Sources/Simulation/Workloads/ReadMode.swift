import FaultlineTelemetry

/// The way in which a read is served, which determines its consistency guarantee.
public enum ReadMode: UInt8, Hashable, Sendable, CaseIterable {
  /// The read goes through the log, like a write. Linearizable.
  case log
  /// The leader serves the read after confirming its leadership with a round of messages (Raft dissertation, 6.4).
  /// Linearizable.
  case readIndex
  /// The leader serves the read immediately while it holds a lease (Raft dissertation, 6.4.1). Linearizable as long
  /// as clock error stays within the configured bound.
  case lease
  /// Any server serves the read after applying the log up to an index obtained from the leader. Linearizable.
  case follower
  /// Any server can serve the read once it has applied all entries that the client has already seen. Guarantees
  /// read-your-writes and monotonic reads.
  case session
  /// Any server serves the read from its applied state, which is committed but may be stale.
  case stale
  /// The leader serves the read immediately, without contacting other servers. This mode claims to be linearizable
  /// but is not. It is the most common real-world bug of this kind, included to show how it affects clients.
  case local

  public var name: StaticText {
    switch self {
    case .log: "log"
    case .readIndex: "read_index"
    case .lease: "lease"
    case .follower: "follower"
    case .session: "session"
    case .stale: "stale"
    case .local: "local"
    }
  }

  /// The weights of a read mode mix in which all reads use this mode. There is one weight for each element of
  /// `allCases`, in thousandths of a percent.
  package var exclusiveWeights: [UInt64] { Self.allCases.map { $0 == self ? 100_000 : 0 } }

  /// Whether a server always serves the read without contacting other servers.
  package var isLocal: Bool { self == .session || self == .stale || self == .local }

  /// Whether only the leader can serve the read.
  package var needsLeader: Bool { self == .log || self == .readIndex || self == .lease || self == .local }
}
