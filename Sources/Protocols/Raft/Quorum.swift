import FaultlinePrimitives

/// Computes quorums among the members of a group, which are identified by their indices. A quorum is a majority, unless
/// the group has a `QuorumSystem`.
public struct Quorum: Hashable, Sendable {
  /// A set of voters that decides by majority. A joint configuration has two such sets, one old and one new.
  private struct VoterSet: Hashable, Sendable {
    let count: Int
    /// The indices of the voters in the member list, or nil in the common case where the indices are `0..<count`.
    let memberIndices: [Int]?

    var majority: Int { Quorum.majority(of: count) }

    func memberIndex(_ number: Int) -> Int { memberIndices.map { $0[number] } ?? number }

    func reached(atLeast minimum: UInt64, _ reached: (Int) -> UInt64) -> UInt64 {
      // This runs for every acknowledgment. Small groups avoid allocating, and large ones sort only after progress.
      guard count <= 16 else {
        guard isMet({ reached($0) >= minimum }) else { return 0 }
        return (0..<count).map { reached(memberIndex($0)) }.sorted(by: >)[majority - 1]
      }
      var best: UInt64 = 0
      for voter in 0..<count {
        let value = reached(memberIndex(voter))
        guard value > best else { continue }
        var reaching = 0
        for other in 0..<count where reached(memberIndex(other)) >= value { reaching += 1 }
        if reaching >= majority { best = value }
      }
      return best
    }

    func isMet(_ agrees: (Int) -> Bool) -> Bool {
      var agreeing = 0
      for voter in 0..<count where agrees(memberIndex(voter)) { agreeing += 1 }
      return agreeing >= majority
    }
  }

  private let incoming: VoterSet
  /// The voters of the old configuration during joint consensus; nil at all other times.
  private let outgoing: VoterSet?
  private var custom: Boxed<CustomQuorum>?

  /// Creates the quorum for a configuration.
  ///
  /// - Parameter members: the members of the configuration, in ascending order.
  public init(_ configuration: Configuration, among members: [NodeID]) {
    func voterSet(_ voters: [NodeID]) -> VoterSet {
      VoterSet(
        count: voters.count, memberIndices: voters == members ? nil : voters.map { members.firstIndex(of: $0)! })
    }
    incoming = voterSet(configuration.voters)
    outgoing = configuration.isJoint ? voterSet(configuration.outgoing) : nil
  }

  init(_ configuration: Configuration, among members: [NodeID], _ rules: Rules) {
    self.init(configuration, among: members)
    custom = rules.boxedQuorumSystem.map {
      Boxed(CustomQuorum(system: $0, configuration: configuration, members: members))
    }
  }

  /// Returns the size of the smallest majority among n voters: ⌊n/2⌋ + 1.
  @inlinable
  public static func majority(of voters: Int) -> Int { voters / 2 + 1 }

  /// Returns the highest value, such as a match index, that a replication quorum has reached. A joint configuration
  /// requires a quorum of both the old and the new voters.
  ///
  /// - Parameters:
  ///   - minimum: the lowest value of interest. A lower result may be reported as 0.
  ///   - reached: the value of the member at an index.
  public func reached(atLeast minimum: UInt64 = 0, _ reached: (Int) -> UInt64) -> UInt64 {
    if let custom { return custom.value.reached(reached) }
    // Without voters there is no majority.
    guard incoming.count > 0 else { return 0 }
    guard let outgoing else { return incoming.reached(atLeast: minimum, reached) }
    return min(incoming.reached(atLeast: minimum, reached), outgoing.reached(atLeast: minimum, reached))
  }

  /// Returns whether `agrees` is true for a quorum. A joint configuration requires a quorum of both the old and the
  /// new voters.
  public func isMet(for purpose: QuorumPurpose = .replication, _ agrees: (Int) -> Bool) -> Bool {
    if let custom { return custom.value.isMet(for: purpose, agrees) }
    return incoming.count > 0 && incoming.isMet(agrees) && outgoing?.isMet(agrees) ?? true
  }
}

/// The votes of an election. Each member counts once, even if the network duplicates its response.
public struct VoteTally: Hashable, Sendable {
  private(set) var votes: [Bool?]

  public init(members: Int) { votes = Array(repeating: nil, count: members) }

  /// Records a member's vote. Only its first response counts.
  public mutating func record(member: Int, granted: Bool) {
    if votes[member] == nil { votes[member] = granted }
  }

  public func isWon(_ quorum: Quorum) -> Bool { quorum.isMet(for: .election) { votes[$0] == true } }

  var rejectionCount: Int { votes.count { $0 == false } }

  /// Reindexes the recorded votes after the member list changes.
  mutating func move(from before: [NodeID], to after: [NodeID]) {
    // This is the usual case when a server starts, and the search below is slow in a large group.
    guard before != after else { return }
    votes = after.map { node in before.firstIndex(of: node).flatMap { votes[$0] } }
  }
}
