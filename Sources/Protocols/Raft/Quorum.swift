import FaultlinePrimitives

/// Majorities among the members of a group, which are identified by their indices.
public struct Quorum: Hashable, Sendable {
  /// One set of voters, of which a majority decides.
  private struct Half: Hashable, Sendable {
    let count: Int
    /// Their indices; nil for 0..<count, as in nearly every group.
    let places: [Int]?

    var majority: Int { Quorum.majority(of: count) }

    func place(_ number: Int) -> Int { places.map { $0[number] } ?? number }

    func reached(_ reached: (Int) -> UInt64) -> UInt64 {
      // Without an allocation for small groups, because this is called for every acknowledgement.
      guard count <= 16 else {
        return (0..<count).map { reached(place($0)) }.sorted(by: >)[majority - 1]
      }
      var best: UInt64 = 0
      for voter in 0..<count {
        let value = reached(place(voter))
        guard value > best else { continue }
        var reaching = 0
        for other in 0..<count where reached(place(other)) >= value { reaching += 1 }
        if reaching >= majority { best = value }
      }
      return best
    }

    func isMet(_ agrees: (Int) -> Bool) -> Bool {
      var agreeing = 0
      for voter in 0..<count where agrees(place(voter)) { agreeing += 1 }
      return agreeing >= majority
    }
  }

  private let incoming: Half
  /// The old voters while the configuration is joint.
  private let outgoing: Half?

  /// - Parameter members: of the configuration, in ascending order.
  public init(_ configuration: Configuration, among members: [NodeID]) {
    func half(_ voters: [NodeID]) -> Half {
      Half(count: voters.count, places: voters == members ? nil : voters.map { members.firstIndex(of: $0)! })
    }
    incoming = half(configuration.voters)
    outgoing = configuration.isJoint ? half(configuration.outgoing) : nil
  }

  /// The smallest number of voters such that any two such sets overlap: ⌊n/2⌋ + 1.
  @inlinable
  public static func majority(of voters: Int) -> Int { voters / 2 + 1 }

  /// The highest value that a majority has reached; in a joint configuration, a majority of the old and of the new
  /// voters.
  ///
  /// - Parameter reached: the value of the member at an index.
  public func reached(_ reached: (Int) -> UInt64) -> UInt64 {
    // Without voters there is no majority.
    guard incoming.count > 0 else { return 0 }
    guard let outgoing else { return incoming.reached(reached) }
    return min(incoming.reached(reached), outgoing.reached(reached))
  }

  /// Whether a majority agrees; in a joint configuration, a majority of the old and of the new voters.
  public func isMet(_ agrees: (Int) -> Bool) -> Bool {
    incoming.count > 0 && incoming.isMet(agrees) && outgoing?.isMet(agrees) ?? true
  }
}

/// The votes of an election. Each member counts once, even if the network duplicates its answer.
public struct VoteTally: Hashable, Sendable {
  private(set) var answers: [Bool?]

  public init(members: Int) { answers = Array(repeating: nil, count: members) }

  /// Only the first answer of a member counts.
  public mutating func record(member: Int, granted: Bool) {
    if answers[member] == nil { answers[member] = granted }
  }

  public func isWon(_ quorum: Quorum) -> Bool { quorum.isMet { answers[$0] == true } }

  var refusing: Int { answers.count { $0 == false } }

  /// Moves the votes to the indices of a new list of members.
  mutating func move(from before: [NodeID], to after: [NodeID]) {
    // This is the usual case when a server starts, and the search below is slow in a large group.
    guard before != after else { return }
    answers = after.map { node in before.firstIndex(of: node).flatMap { answers[$0] } }
  }
}
