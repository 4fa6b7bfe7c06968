import FaultlinePrimitives

/// A server's timeouts (section 5.6: broadcast time ≪ election timeout).
public struct Timing: Hashable, Sendable {
  /// The range from which a follower's election timeout is drawn.
  public package(set) var election: Range<Nanoseconds>
  /// The election timeout range for candidates, or nil to use `election`.
  public package(set) var candidate: Range<Nanoseconds>?
  /// The leader's heartbeat interval.
  public package(set) var heartbeat: Nanoseconds

  /// The distribution of a follower's election timeout.
  public var electionTimeout: Distribution { .uniform(election.lowerBound, election.upperBound) }
  /// The distribution of a candidate's election timeout.
  public var candidateTimeout: Distribution {
    candidate.map { .uniform($0.lowerBound, $0.upperBound) } ?? electionTimeout
  }
  /// The minimum election timeout.
  public var minElectionTimeout: Nanoseconds { election.lowerBound }
  /// The exclusive upper bound of the election timeout.
  public var maxElectionTimeout: Nanoseconds { election.upperBound }

  /// Creates and validates a set of timeouts.
  ///
  /// - Parameter candidate: the election timeout range for candidates, or nil to use the followers' range.
  /// - Throws: if a range is empty, or the heartbeat is not above 0 and below `low`.
  public init(
    electionTimeout low: Nanoseconds = .milliseconds(150), _ high: Nanoseconds = .milliseconds(300),
    candidate: Range<Nanoseconds>? = nil, heartbeat: Nanoseconds = .milliseconds(50)
  ) throws(InvalidTiming) {
    guard low < high else {
      throw InvalidTiming(detail: "the election timeout range \(low.count)..\(high.count) ns is empty")
    }
    guard heartbeat > .zero, heartbeat < low else {
      throw InvalidTiming(
        detail: "a heartbeat of \(heartbeat.count) ns is not between 0 and the election timeout, \(low.count) ns")
    }
    if let candidate, candidate.isEmpty || candidate.lowerBound <= .zero {
      throw InvalidTiming(
        detail: "the candidate timeout \(candidate.lowerBound.count)..\(candidate.upperBound.count) ns is invalid")
    }
    election = low..<high
    self.candidate = candidate == election ? nil : candidate
    self.heartbeat = heartbeat
  }

  public static let standard = try! Timing()
}

public struct InvalidTiming: Error, Hashable, Sendable, CustomStringConvertible {
  public let detail: String
  public var description: String { detail }
}
