import FaultlineControlLoop
import FaultlinePrimitives

/// A caller's report of the servers that did not respond to its requests during one control loop cycle. Callers see
/// failures that probes miss (Huang et al., "Capturing and Enhancing In Situ System Observability for Failure
/// Detection", OSDI 2018).
public struct FailureReport: Hashable, Sendable {
  /// The longest period that is decoded, in nanoseconds. Sums of such periods do not overflow.
  private static let maxPeriod: UInt64 = 1 << 60

  /// The length of the cycle.
  package let period: Nanoseconds
  /// The servers with failures, in ascending order.
  package let entries: [FailedCalls]
  /// Whether the caller knows that it lacks CPU time. Its own control loop then handles the failures of its callers.
  package let isOverloaded: Bool

  package init(period: Nanoseconds, entries: [FailedCalls], isOverloaded: Bool = false) {
    self.period = period
    self.entries = entries
    self.isOverloaded = isOverloaded
  }

  package func encode(into writer: inout WireWriter) {
    writer.write(UInt64(period.count))
    writer.write(UInt8(isOverloaded ? 1 : 0))
    writer.write(UInt32(entries.count))
    for entry in entries {
      writer.write(entry.owner.rawValue)
      writer.write(entry.share)
    }
  }

  package init(from reader: inout WireReader) throws(WireError) {
    period = Nanoseconds(Int64(min(try reader.word64(), Self.maxPeriod)))
    isOverloaded = try reader.flag()
    var entries: [FailedCalls] = []
    for _ in 0..<(try reader.word32()) {
      entries.append(FailedCalls(owner: NodeID(try reader.word32()), share: try reader.word32()))
    }
    self.entries = entries
  }
}

/// Counts the requests of a caller, and those that get no response.
package struct CallCounter: Sendable {
  package private(set) var requests: UInt64 = 0
  /// Never iterated without sorting.
  private var failures: [NodeID: UInt64] = [:]

  package init() {}

  package mutating func countRequest() { requests += 1 }

  package mutating func countFailure(of owner: NodeID) { failures[owner, default: 0] += 1 }

  /// Returns the failures of the cycle that has ended, and resets the counts.
  ///
  /// - Parameter owners: the number of servers among which the requests are spread.
  package mutating func takeFailures(owners: Int) -> [FailedCalls] {
    defer { self = CallCounter() }
    guard !failures.isEmpty else { return [] }
    // A request can time out in a later cycle than the one in which it was sent.
    let total = max(requests, failures.values.reduce(0, +))
    return failures.sorted { $0.key < $1.key }.map { owner, count in
      FailedCalls(owner: owner, share: UInt32(clamping: count * UInt64(owners) * 1_000_000 / total))
    }
  }
}
