import FaultlinePrimitives
import FaultlineRaft

/// A client's list of the voters of a self-healing cluster, so that it does not search the spares for the leader.
struct VoterDirectory: Sendable {
  private static let refreshInterval = Nanoseconds.seconds(1)
  /// The number of additional servers that are asked while no response arrives.
  private static let searchWidth = 4

  private let servers: Int
  private(set) var voters: [NodeID]
  private var commit: LogIndex = 0
  private var refreshAt = Instant(nanoseconds: .min)
  private var isWaiting = false
  private var searched = 0

  init(voters: [NodeID], servers: Int) {
    self.voters = voters
    self.servers = servers
  }

  func next(after server: NodeID) -> NodeID { voters.first { $0 > server } ?? voters[0] }

  func isStale(at now: Instant) -> Bool { now >= refreshAt }

  /// Returns the servers to ask for the current voters. If the last request got no response, all
  /// known voters may have been replaced, so other servers are asked too.
  mutating func refresh(from leader: NodeID, at now: Instant) -> [NodeID] {
    refreshAt = now + Self.refreshInterval
    guard exchange(&isWaiting, with: true) else {
      searched = 0
      return [leader]
    }
    let others = (searched..<searched + Self.searchWidth).map { NodeID(UInt32($0 % servers)) }
    searched += Self.searchWidth
    return Set(voters + others).sorted()
  }

  mutating func update(_ voters: [NodeID], commit: LogIndex) {
    guard commit >= self.commit, !voters.isEmpty, voters.allSatisfy({ $0.index < servers }) else { return }
    self.voters = voters
    self.commit = commit
    isWaiting = false
  }
}
