import FaultlinePrimitives

/// A behavior, with the moments at which one run has shown it. A hunt aims faults at these.
struct Site: Codable, Sendable {
  enum Kind: String, Codable, CaseIterable {
    case call, line, function, progress
    /// A node sends while a change of its disk is not synced.
    case unsynced
    /// A rare event with the magnitude of its count. It has no moments.
    case mark
  }

  struct Moment: Codable, Sendable {
    /// nil if it belongs to no single node.
    let node: String?
    @Stored var at: Nanoseconds
    /// It is the `nth` event of the site's place on this node from `since` on.
    @Stored var since = Nanoseconds.zero
    var nth = 1
  }

  let kind: Kind
  var behavior: UInt64
  /// The keys of `when`, without the node and the count; nil if only its times are known.
  var place: String?
  var moments: [Moment] = []
  /// Of `progress`. A site with a greater score replaces this one.
  var score: Double?
  /// How often the run has shown it. `moments` has only a few of these times.
  var count = 0
  /// How likely a fault here is to matter, in relation to other sites.
  var priority: Double
}

extension Site.Kind {
  var usualPriority: Double {
    switch self {
    case .progress: 32
    case .unsynced: 16
    case .call: 4
    case .line: 2
    case .function, .mark: 1
    }
  }
}
