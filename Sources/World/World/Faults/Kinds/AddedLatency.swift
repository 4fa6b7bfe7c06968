import FaultlineLanguage
import FaultlinePrimitives

/// Messages take longer than the links' own latency.
package struct AddedLatency: SidedFault {
  package static let key = "latency"
  package static let blank = AddedLatency(from: .random, to: .others, added: .zero)
  package var from: Selector
  package var to: Selector
  package var added: Nanoseconds
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<AddedLatency>] {
    settings("Messages take longer than the links' own latency.") {
      sides(context)
      Key("add", \.added, .positiveDuration, "The time that is added to the latency of each message.").required
    } check: { fault, fields throws(ScenarioError) in
      try fields.checkSides(fault.from, fault.to)
    }
  }

  package func name(_ hosts: Hosts) -> String {
    "latency \(hosts.name(from))→\(hosts.name(to)) +\(Units.text(added))"
  }

  /// The latency is added to that which other faults have set, whichever began first.
  package var changesLast: Bool { true }

  package func change(_ link: inout LinkProfile) { link.latency = link.latency.later(by: added) }
}

extension Distribution {
  /// The distribution of durations that are longer by `time`.
  fileprivate func later(by time: Nanoseconds) -> Distribution {
    func later(_ other: Nanoseconds) -> Nanoseconds { min(other + time, Self.longest) }
    switch self {
    case .constant(let value): return .constant(later(value))
    case .uniform(let low, let high):
      let shift = later(high) - high
      return .uniform(low + shift, high + shift)
    case .exponential(let minimum, let mean): return .exponential(minimum: later(minimum), mean: mean)
    case .truncatedNormal(let mean, let deviation, let low, let high):
      let shift = later(high) - high
      return .truncatedNormal(mean: mean + shift, deviation: deviation, low: low + shift, high: high + shift)
    case .logNormal(let minimum, let median, let p99):
      return .logNormal(minimum: later(minimum), median: median, p99: p99)
    }
  }
}

extension FaultAction {
  package static func latency(from: Selector, to: Selector, add: Nanoseconds) -> FaultAction {
    FaultAction(AddedLatency(from: from, to: to, added: add))
  }
}
