import FaultlineConfiguration
import FaultlinePrimitives

/// A fault that adds a fixed delay to the latency of links.
package struct AddedLatency: SidedFault {
  package static let key = "latency"
  package static let blank = AddedLatency(from: .random, to: .others, added: .zero)
  package var from: Selector
  package var to: Selector
  package var added: Nanoseconds
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<AddedLatency>] {
    settings("Adds a fixed delay to the latency of links.") {
      sides(context)
      Key("add", \.added, .positiveDuration, "The delay added to each message.").required
    } check: { fault, fields throws(ScenarioError) in
      try fields.checkSides(fault.from, fault.to)
    }
  }

  package func name(_ hosts: Hosts) -> String {
    "latency \(hosts.name(from))→\(hosts.name(to)) +\(Units.text(added))"
  }

  /// Always true, so that the delay is added on top of any latency set by other faults.
  package var changesLast: Bool { true }

  package func change(_ link: inout LinkProfile) { link.latency = link.latency.later(by: added) }
}

extension Distribution {
  /// Returns the distribution shifted by `time`.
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

// MARK: - Hunts

extension AddedLatency: HuntedFault {
  package static func traits(in space: FaultSpace) -> HuntTraits? { HuntTraits(weight: space.isSingleNode ? 1 : 3) }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    let delay = source.draws.happens(.fullDelay) ? length : source.draws.time(length / 16, length)
    let (from, to) = source.links(of: source.widened(target))
    return [.latency(from: from, to: to, add: delay)]
  }

  package static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    guard target.dependency != nil else { return [] }
    return [
      Experiment("latency", .common, .latency(from: target.nodeSelector, to: target.callerSelector, add: length))
    ]
  }

  package func mutated(_ draws: Draws) -> AddedLatency {
    AddedLatency(from: from, to: to, added: draws.time(added / 2, added * 3 / 2))
  }
}
