import FaultlineTelemetry

/// How a get is answered, and which consistency this guarantees.
public enum ReadMode: UInt8, Hashable, Sendable, CaseIterable {
  /// Through the log, like a write: linearizable.
  case log
  /// By the leader, after a round of messages has confirmed that it still leads (dissertation, 6.4): linearizable.
  case readIndex
  /// By the leader at once while it holds a lease (dissertation, 6.4.1): linearizable as long as the error of the
  /// clocks stays within the limit that the rules set.
  case lease
  /// By any server, after the leader has told it which entries it must have applied: linearizable.
  case follower
  /// By any server that has applied everything that this client has seen. The client reads its own writes, and never an
  /// older state than before.
  case session
  /// By any server from the state that it has applied. This state is committed, but may be old.
  case stale
  /// By the leader at once, without contacting the others. It claims the guarantee of `readIndex` but does not keep it.
  /// This is the most common real defect of this kind, and is included to show what clients notice of it.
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

  /// The shares, in thousandths of a percent and in the order of the cases, with which every get uses this mode.
  package var alone: [UInt64] { Self.allCases.map { $0 == self ? 100_000 : 0 } }

  /// Whether a server always answers it without contacting the others.
  package var isLocal: Bool { self == .session || self == .stale || self == .local }

  /// Whether only the leader answers it.
  package var needsLeader: Bool { self == .log || self == .readIndex || self == .lease || self == .local }
}
