import FaultlineConfiguration
import FaultlinePrimitives

/// A fault that makes clocks jump, drift or freeze.
package struct ClockFault: HostFault {
  package static let key = "clock"
  package static let blank = ClockFault(hosts: .random, change: .step(.zero))
  package var hosts: Selector
  package var change: ClockChange
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<ClockFault>] {
    settings("Makes clocks jump, drift or freeze.") {
      nodes("The hosts whose clocks change.", context)
      changes.map { $0.otherwise("one of these") }
    } check: { _, fields throws(ScenarioError) in
      _ = try fields.exactlyOne(of: changes.map(\.name))
    }
  }

  @KeyList<ClockFault>
  private static var changes: [Key<ClockFault>] {
    Key(
      "step", .step,
      "The time by which the wall clock jumps, such as `5s`, or `-5s` to jump back. The jump is permanent.",
      get: { if case .step(let distance) = $0.change { distance } else { nil } }, set: { $0.change = .step($1) })
    Key(
      "slew", .clockError, "The percentage by which the wall clock runs fast.",
      get: { if case .slew(let error) = $0.change { error } else { nil } }, set: { $0.change = .slew($1) })
    Key(
      "fast", .clockError,
      "The percentage by which the wall and monotonic clocks run fast. Replaces their normal drift.",
      get: { if case .drift(let drift) = $0.change, drift >= 0 { drift } else { nil } },
      set: { $0.change = .drift($1) })
    Key(
      "slow", .clockError, "The percentage by which the wall and monotonic clocks run slow.",
      get: { if case .drift(let drift) = $0.change, drift < 0 { -drift } else { nil } },
      set: { $0.change = .drift(-$1) })
    Key(
      "freeze", .freeze, "Stops the wall and monotonic clocks. No timer fires, but messages are still handled.",
      get: { $0.change == .freeze ? true : nil }, set: { fault, _ in fault.change = .freeze })
  }

  package func name(_ hosts: Hosts) -> String { "clock of \(hosts.name(self.hosts))" }
  package static var showsSettings: Bool { true }
  package var effects: [FaultRecord.Effect] { [.clocksChanged] }
  package var instantName: String? { if case .step = change { "a step" } else { nil } }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    if case .step(let distance) = change {
      for host in fault.hosts { simulation.clocks[host.index].step(distance) }
      return simulation.faults.changeClocks(of: fault.hosts, by: fault.index, affectsTimers: false)
    }
    let affectsTimers = if case .slew = change { false } else { true }
    simulation.faults.changeClocks(of: fault.hosts, by: fault.index, affectsTimers: affectsTimers)
    // A running process depends on its timers, so the change counts as used even if no timer fires.
    for host in fault.hosts where simulation.isUp(host.index) {
      simulation.faults.noteStep(on: host, readsWall: false)
    }
  }

  package func change(_ host: inout HostState) {
    switch change {
    case .drift(let drift): host.drift = drift
    case .slew(let slew): host.slew = slew
    case .freeze: host.clocksAreFrozen = true
    case .step: break
    }
  }
}

extension Format<Nanoseconds> {
  /// A signed duration. A negative value steps the clock backward.
  fileprivate static let step = Format(
    read: { field throws(ScenarioError) in
      let step = try field.quantity("a duration such as 5s, or -5s for a step back") { text throws(QuantityError) in
        text.hasPrefix("-") ? .zero - (try Units.duration(String(text.dropFirst()))) : try Units.duration(text)
      }
      guard step != .zero else { throw field.mismatch(expected: "a nonzero duration") }
      return step
    },
    write: { $0 < .zero ? .plain("-" + Units.text(.zero - $0)) : .duration($0) }, schema: ["type": "string"])
}

extension Format<Bool> {
  fileprivate static let freeze = Format(
    read: { field throws(ScenarioError) in
      guard try field.flag() else {
        throw field.mismatch(expected: "true, because 'freeze: false' has no effect")
      }
      return true
    },
    write: Format<Bool>.flag.write, schema: ["const": true])
}

extension FaultAction {
  package static func clock(_ hosts: Selector, _ change: ClockChange) -> FaultAction {
    FaultAction(ClockFault(hosts: hosts, change: change))
  }
}

// MARK: - Hunts

extension ClockFault: HuntedFault {
  package static func traits(in space: FaultSpace) -> HuntTraits? {
    HuntTraits(weight: space.drift > 0 ? 4 : 1, .cumulative)
  }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    if source.space.drift > 0, source.draws.happens(.clockDrift) { return source.drift(on: target) }
    guard source.clockStep > .zero else { return [] }
    let step = source.draws.time(source.clockStep / 2, source.clockStep)
    return [.clock(target, .step(source.draws.one(of: [step, .zero - step])))]
  }
}
