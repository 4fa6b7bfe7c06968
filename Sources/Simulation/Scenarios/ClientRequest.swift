import FaultlineConfiguration
import FaultlinePrimitives

/// A client request and its outcome.
package struct ClientRequest {
  package enum Outcome { case served, degraded, failed }

  /// The request's sequence number, which is stable across runs with the same seed.
  package let number: Int
  package let at: Instant
  /// The node that owns the key when all nodes are in service, or `node` if keys have no owners.
  package let home: NodeID
  /// The node that received the request.
  package let node: NodeID
  /// The outcome of the request; nil if the run ended first.
  package var outcome: Outcome?
  package var time = Nanoseconds.zero

  package init(number: Int, at: Instant, home: NodeID, node: NodeID) {
    self.number = number
    self.at = at
    self.home = home
    self.node = node
  }
}

extension [ClientRequest] {
  /// The outcome of the request with this number; nil if there is none.
  package func outcome(of number: Int) -> ClientRequest.Outcome? {
    let index = indices.partitioningIndex { self[$0].number >= number }
    return index < count && self[index].number == number ? self[index].outcome : nil
  }

  /// Counts the requests that failed in this run and succeeded in another run with the same seed.
  package func failures(notIn others: [ClientRequest]) -> Int {
    count { $0.outcome == .failed && (others.outcome(of: $0.number) ?? .failed) != .failed }
  }
}

/// The weights of the `utility` measure. A request served in time scores 1, and a failed request scores 0.
package struct Utility: Hashable, Sendable {
  /// The score multipliers for a degraded response and for a slow response.
  package var degraded = Ratio(1, 2), slow = Ratio(1, 2)
  /// The latency above which a response counts as slow. If nil, half of the request timeout is used.
  package var slowAfter: Nanoseconds?
  /// The utility penalty for doubling the number of nodes in service, as a fraction of the maximum total score.
  package var spare = Ratio(1, 5)
  /// The utility penalty for each disruptive remediation, as an equivalent number of failed requests.
  package var remediation: UInt64 = 10

  package init() {}

  package static let keys = Section("The scores and penalties that define the `utility` measure.", Utility()) {
    Key(
      "degraded", \.degraded, .percentage,
      "The utility score of a response that skipped a failed dependency, relative to a normal response.")
    Key(
      "slow", \.slow, .percentage,
      "The utility score of a response that took longer than `slow_after`, relative to a normal response.")
    Key("slow_after", \.slowAfter, .positiveDuration, "The latency above which a response is scored as slow.")
      .otherwise("half of `timeout`")
    Key(
      "spare", \.spare, .percentage,
      "The utility penalty for using spare nodes. Applies in full if they double the node count for the whole run.")
    Key(
      "remediation", \.remediation, .integer(0...1_000_000_000),
      "The utility penalty for each restart, failover or quarantine, as an equivalent number of failed requests."
    )
  }

  /// Returns the utility as a nonnegative percentage, or nil if there are no requests.
  ///
  /// - Parameters:
  ///   - spares: the mean number of spares in service, as a fraction of the other nodes.
  ///   - remediations: the number of disruptive remediations.
  package func value(of requests: [ClientRequest], timeout: Nanoseconds, spares: Double = 0, remediations: Int = 0)
    -> Double?
  {
    guard let last = requests.last else { return nil }
    let slowAfter = slowAfter ?? timeout / 2
    let totalScore = requests.reduce(0.0) { sum, request in
      let whole = request.outcome == .served ? 1 : request.outcome == .degraded ? degraded.double : 0
      return sum + whole * (request.time > slowAfter ? slow.double : 1)
    }
    // A request issued while no node is up gets a number but does not appear in the history.
    let share = (totalScore - Double(remediations) * Double(remediation)) / Double(last.number + 1)
    return 100 * max(share - spares * spare.double, 0)
  }
}

/// The settings of the measures that score the service of a self-healing program.
package struct ServiceScoring: Hashable, Sendable {
  package var utility = Utility()
  package var measuresHarm = false

  package init() {}

  /// The keys in the scenario's `measures` section.
  @KeyList<Self>
  package static var keys: [Key<Self>] {
    Key("utility", \.utility, Utility.keys.format, Utility.keys.explanation).written { $0.utility != Utility() }
    Key(
      "harm", \.measuresHarm, .flag,
      "Whether to compute the `harm` measure, which needs an extra baseline run, even if no expectation uses it."
    ).written {
      $0.measuresHarm
    }
  }

  /// Returns whether the scenario requests a measure that needs a baseline run without remediation.
  package func needsBaseline(in scenario: Scenario) -> Bool {
    measuresHarm
      || scenario.expectations.contains {
        if case .measure(let bound) = $0 { [.harm, .benefit, .utilityLost].contains(bound.measure) } else { false }
      }
  }
}
