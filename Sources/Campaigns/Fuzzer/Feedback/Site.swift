import FaultlineEngine
import FaultlinePrimitives

/// A program behavior and its occurrences in one run. A hunt targets faults at these occurrences.
struct Site: Codable, Sendable {
  enum Kind: String, CaseIterable, Codable { case call, line, function, progress }

  struct Moment: Codable, Sendable {
    /// The index of the node on which the behavior occurred; nil if it is not specific to one node.
    let nodeIndex: UInt32?
    var node: NodeID? { nodeIndex.map { NodeID($0) } }
    @CodableDuration var at: Nanoseconds
    /// The time at which a fault trigger starts counting matching events on the node. The trigger fires on the
    /// `nth` matching event after this time.
    @CodableDuration var since = Nanoseconds.zero
    var nth = 1
  }

  /// A fault trigger without its node and count.
  struct Trigger: Codable, Sendable {
    var event: FaultTrigger.Event
    var path: String?

    func on(_ node: NodeID, nth: Int) -> FaultTrigger { FaultTrigger(event, on: [node], path: path, nth: nth) }
  }

  let kind: Kind
  var behavior: UInt64
  /// If nil, the site can be targeted only by time.
  var trigger: Trigger?
  var moments: [Moment] = []
  /// How much progress the run made, if this is a `progress` site. The hunt replaces the site when it finds one
  /// with a higher score.
  var score: Double?
  /// The relative likelihood that a fault at this site exposes a bug.
  var priority: Double
}

extension Site.Kind {
  var defaultPriority: Double {
    switch self {
    case .progress: 32
    case .call: 4
    case .line: 2
    case .function: 1
    }
  }
}
