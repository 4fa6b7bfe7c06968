import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A client request and its outcome.
struct ClientRequest {
  enum Outcome { case served, degraded, failed }

  /// The request's sequence number, which is stable across runs with the same seed.
  let number: Int
  let at: Instant
  /// The node that owns the key when all nodes are in service.
  let home: NodeID
  /// The node that received the request.
  let node: NodeID
  /// The outcome of the request; nil if the run ended first.
  var outcome: Outcome?
  var time = Nanoseconds.zero

  /// Returns the completed requests in a history, in the order in which they were issued.
  static func all(in history: [HistoryEvent], nodes: Int) -> [ClientRequest] {
    var requests: [ClientRequest] = []
    requests.reserveCapacity(history.count / 2)
    let registry = Registry()
    let degraded: StaticText = "degraded"
    for event in history {
      let number = Int(event.operation)
      guard case .outcome(let outcome) = event.kind else {
        let home = registry.owner(of: UInt64(event.fields.first?.value.integer ?? 0), nodes: nodes)
        requests.append(
          ClientRequest(number: number, at: event.at, home: home, node: NodeID(UInt32(event.process))))
        continue
      }
      guard !event.wasPendingAtEnd else { continue }
      let index = requests.indices.partitioningIndex { requests[$0].number >= number }
      requests[index].outcome = outcome != .ok ? .failed : event.fields.last?.name == degraded ? .degraded : .served
      requests[index].time = event.at - requests[index].at
    }
    return requests.filter { $0.outcome != nil }
  }
}

extension [ClientRequest] {
  /// The outcome of the request with this number; nil if there is none.
  func outcome(of number: Int) -> ClientRequest.Outcome? {
    let index = indices.partitioningIndex { self[$0].number >= number }
    return index < count && self[index].number == number ? self[index].outcome : nil
  }
}

/// The weights of the `utility` measure. A request served in time scores 1, and a failed request scores 0.
package struct Utility: Hashable, Sendable {
  /// The score multipliers for a degraded response and for a slow response.
  var degraded = Ratio(1, 2), slow = Ratio(1, 2)
  /// The latency above which a response counts as slow. If nil, half of the request timeout is used.
  var slowAfter: Nanoseconds?
  /// The utility penalty for doubling the number of nodes in service, as a fraction of the maximum total score.
  var spare = Ratio(1, 5)
  /// The utility penalty for each disruptive remediation, as an equivalent number of failed requests.
  var remedy: UInt64 = 10

  static let keys = Section("The scores and penalties that define the `utility` measure.", Utility()) {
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
      "remedy", \.remedy, .integer(0...1_000_000_000),
      "The utility penalty for each restart, failover or quarantine, as an equivalent number of failed requests."
    )
  }

  /// Returns the utility as a nonnegative percentage, or nil if there are no requests.
  ///
  /// - Parameters:
  ///   - spares: the mean number of spares in service, as a fraction of the other nodes.
  ///   - remedies: the number of disruptive remediations.
  func value(of requests: [ClientRequest], timeout: Nanoseconds, spares: Double = 0, remedies: Int = 0) -> Double? {
    guard let last = requests.last else { return nil }
    let slowAfter = slowAfter ?? timeout / 2
    let totalScore = requests.reduce(0.0) { sum, request in
      let whole = request.outcome == .served ? 1 : request.outcome == .degraded ? degraded.double : 0
      return sum + whole * (request.time > slowAfter ? slow.double : 1)
    }
    // A request issued while no node is up gets a number but does not appear in the history.
    let share = (totalScore - Double(remedies) * Double(remedy)) / Double(last.number + 1)
    return 100 * max(share - spares * spare.double, 0)
  }
}
