import FaultlinePrimitives

/// A program behavior and its occurrences in one run. A hunt targets faults at these occurrences.
struct Site: Codable, Sendable {
  enum Kind: String, Codable, CaseIterable {
    case call, line, function, progress
    /// A node sends a message while it has unsynced disk changes.
    case unsynced
    /// A rare event with the order of magnitude of its count. Its times are not recorded.
    case mark
  }

  struct Moment: Codable, Sendable {
    /// The node on which the behavior occurred; nil if it is not specific to one node.
    let node: String?
    @CodableDuration var at: Nanoseconds
    /// The time from which trigger events are counted. This occurrence is the `nth` such event on the node.
    @CodableDuration var since = Nanoseconds.zero
    var nth = 1
  }

  let kind: Kind
  var behavior: UInt64
  /// The trigger as the YAML content of `when`, without node and count; nil if only times are known.
  var trigger: String?
  var moments: [Moment] = []
  /// The score of a `progress` site. A site with a higher score replaces this one.
  var score: Double?
  /// The number of occurrences in the run. `moments` holds only a sample of them.
  var count = 0
  /// The relative likelihood that a fault at this site exposes a bug.
  var priority: Double

  private enum CodingKeys: String, CodingKey {
    case kind, behavior
    case trigger = "place"
    case moments, score, count, priority
  }
}

extension Site.Kind {
  var defaultPriority: Double {
    switch self {
    case .progress: 32
    case .unsynced: 16
    case .call: 4
    case .line: 2
    case .function, .mark: 1
    }
  }
}
