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

/// How much worse the clients of one run were served than those of another.
///
/// Each client's service is compared second by second, because one outage fails many requests together, and because
/// clients that wait for responses send different requests in the two runs.
package struct ServiceLoss {
  /// A smaller loss may be the luck of an election.
  private static let toleratedSeconds = 3.0
  /// A second is slow if its mean latency exceeds the other run's by this factor and margin. It counts half.
  private static let slowFactor: Int64 = 2
  private static let slowMargin = Nanoseconds.milliseconds(10)
  private static let slowWeight = 0.5

  /// The requests that one client had in flight during one second.
  private struct Second {
    var failures = 0.0
    var latencies: [Nanoseconds] = []

    var failedShare: Double { failures / Double(latencies.count) }
    var latency: Nanoseconds { latencies.reduce(.zero, +) / Int64(latencies.count) }
  }

  /// For each second, the share of the clients' time that failed or was slow, minus that share in the other run.
  private var failed: [Double]
  private var slow: [Double]

  package init(_ requests: [ClientRequest], against others: [ClientRequest]) {
    let count = (requests + others).reduce(0) { max($0, Self.second(of: $1.at + $1.time) + 1) }
    failed = Array(repeating: 0, count: count)
    slow = failed
    let (own, other) = (Self.seconds(of: requests, count: count), Self.seconds(of: others, count: count))
    let clients = Set(own.keys).intersection(other.keys).sorted()
    for client in clients {
      for (index, (one, other)) in zip(own[client] ?? [], other[client] ?? []).enumerated() {
        guard !one.latencies.isEmpty, !other.latencies.isEmpty else { continue }
        failed[index] += (one.failedShare - other.failedShare) / Double(clients.count)
        let served = (1 - max(one.failedShare, other.failedShare)) / Double(clients.count)
        if one.latency > other.latency * Self.slowFactor + Self.slowMargin { slow[index] += served }
        if other.latency > one.latency * Self.slowFactor + Self.slowMargin { slow[index] -= served }
      }
    }
  }

  private static func second(of time: Instant) -> Int { Int(time.nanoseconds / Nanoseconds.seconds(1).count) }

  /// A second without a request is like the one before it.
  private static func seconds(of requests: [ClientRequest], count: Int) -> [NodeID: [Second]] {
    var all: [NodeID: [Second]] = [:]
    for request in requests {
      if all[request.node] == nil { all[request.node] = Array(repeating: Second(), count: count) }
      // A long timeout must not turn an outage into mere latency.
      let hasFailed = request.outcome == .failed || request.time.seconds > toleratedSeconds
      for index in second(of: request.at)...second(of: request.at + request.time) {
        all[request.node]?[index].failures += hasFailed ? 1 : request.outcome == .degraded ? 0.5 : 0
        all[request.node]?[index].latencies.append(request.time)
      }
    }
    return all.mapValues { seconds in
      seconds.reduce(into: []) { $0.append($1.latencies.isEmpty ? $0.last ?? $1 : $1) }
    }
  }

  /// The start of the worst period, and a description of the loss; nil unless the service was clearly worse.
  package var harm: (start: Instant, sentence: String)? {
    func isClear(_ losses: [Double]) -> Bool {
      let gain = -losses.filter { $0 < 0 }.reduce(0, +)
      return losses.reduce(0, +) > max(Self.toleratedSeconds, gain)
    }
    // Faster responses do not make up for an outage.
    guard let losses = [zip(failed, slow).map { $0 + $1 * Self.slowWeight }, failed].first(where: isClear) else {
      return nil
    }
    // The period with the highest sum (Kadane's algorithm).
    var current = (start: 0, sum: 0.0)
    var worst = (start: 0, end: 0, sum: 0.0)
    for (index, loss) in losses.enumerated() {
      current = current.sum > 0 ? (current.start, current.sum + loss) : (index, loss)
      if current.sum > worst.sum { worst = (current.start, index + 1, current.sum) }
    }
    let effects = [("failed", failed), ("were at least twice as slow", slow)].compactMap { verb, shares in
      let time = Nanoseconds(Int64(shares.reduce(0, +) * 1e9))
      return time < .seconds(1) ? nil : "\(verb) for \(HumanFormat.duration(time.count)) longer"
    }
    let sentence =
      "requests \(effects.listed) than without the loop, mostly from \(worst.start) s to \(worst.end) s"
    return (.zero + .seconds(Int64(worst.start)), sentence)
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
        if case .measure(let bound) = $0 {
          [.harm, .benefit, .utilityLost].contains(bound.measure)
        } else {
          $0 == .noHarm
        }
      }
  }
}
