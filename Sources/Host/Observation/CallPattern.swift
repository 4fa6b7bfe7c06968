import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineScenarios

/// Finds the distinct calls among the requests on one dependency, without understanding them.
///
/// A *round* is the sequence of requests that the caller makes for one request of its own clients, or between two
/// pauses if it has no clients. Calls without words are the same if they have the same place in rounds with the same
/// length and cause.
package struct CallPattern {
  private static let maxCalls = 32
  private static let minPause = Nanoseconds.milliseconds(20)
  /// This fraction of the run is left out, because its calls open connections and fill caches.
  private static let warmUpDivisor: Int64 = 8

  private let requests: [ServiceCall]
  private let inbound: [ServiceCall]
  private let period: Range<Instant>

  /// - Parameters:
  ///   - calls: the calls on the dependency, in order.
  ///   - inbound: the requests that the caller has received, in order.
  ///   - period: the time from when the cluster was ready to the end of the run.
  package init(_ calls: [ServiceCall], inbound: [ServiceCall], period: Range<Instant>) {
    requests = calls.filter { $0.request != nil }
    self.inbound = inbound
    self.period = period
  }

  /// The first occurrence of each call, the most frequent call first.
  package var distinctCalls: [Dependency.Call] {
    let labels = RequestText.labels(of: requests.compactMap(\.request))
    let warmUpEnd = period.lowerBound + (period.upperBound - period.lowerBound) / Self.warmUpDivisor
    var occurrences: [(label: String, index: Int, start: Instant)] = []
    let causes = RequestText.labels(of: inbound.compactMap(\.request))
    for round in rounds {
      let cause = inbound.last { $0.at <= requests[round.lowerBound].at }?.request.flatMap { causes[$0] } ?? ""
      var counts: [String: Int] = [:]
      for index in round {
        let words = labels[requests[index].request ?? ""] ?? ""
        counts[words, default: 0] += 1
        let count = counts[words, default: 0]
        // A worker's round is a loop, whose iterations are alike.
        let isRepeated = count > 1 && !inbound.isEmpty
        let label =
          words.isEmpty ? "call \(index - round.lowerBound + 1)" : isRepeated ? "\(words) #\(count)" : words
        let place =
          words.isEmpty && !inbound.isEmpty ? " of \(round.count)\(cause.isEmpty ? "" : " for \(cause)")" : ""
        let start = max(requests[round.lowerBound].at, warmUpEnd)
        if requests[index].at >= warmUpEnd { occurrences.append((label + place, index, start)) }
      }
    }
    let groups = occurrences.grouped(by: \.label).map(\.elements).sorted {
      ($0.count, $1[0].index) > ($1.count, $0[0].index)
    }
    return groups.prefix(Self.maxCalls).map { group in
      let (label, index, start) = group[0]
      let milliseconds = (start - period.lowerBound).count / Nanoseconds.milliseconds(1).count
      let since = period.lowerBound + .milliseconds(milliseconds)
      let nth = requests[...index].count { $0.at >= since }
      return Dependency.Call(label: label, afterMS: milliseconds, nth: nth, isHTTP: requests[index].isHTTP)
    }
  }

  /// The indices of the requests of each round.
  private var rounds: [Range<Int>] {
    var received = inbound[...]
    let starts = requests.indices.filter { index in
      let earlierCount = received.count
      received = received.drop { $0.at <= requests[index].at }
      guard index > 0 else { return true }
      guard inbound.isEmpty else { return received.count < earlierCount }
      let previous = requests[index - 1]
      return requests[index].at - min(previous.endedAt ?? previous.at, requests[index].at) >= Self.minPause
    }
    return zip(starts, starts.dropFirst() + [requests.count]).map { $0..<$1 }
  }
}
