import FaultlinePrimitives

/// A kind of fault that hunts inject. Every kind in `FaultContext.kinds` or `ProgramDescription.faults` that conforms
/// is hunted, and can be named in `hunt.with` and `hunt.without`.
package protocol HuntedFault: Fault {
  /// Whether even a correct program may lose data or stop. Such a kind is hunted only on request.
  static var isDestructive: Bool { get }
  /// Returns how hunts schedule this kind, or nil if the scenario does not support it.
  static func traits(in space: FaultSpace) -> HuntTraits?
  /// Returns random faults that start together and mainly affect `target`. The result is usually one fault.
  static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource) -> [FaultAction]
  /// Returns each form of a kind that a scenario must request, with its name. A hunt's survey tries all of them.
  static func variants(on target: Selector, _ source: FaultSource) -> [(name: String, action: FaultAction)]
  /// Returns the ways in which a hunt tries this kind on one dependency or node, before it combines faults.
  static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment]
  /// The time that a correct program may need to notice the fault, after the fault has ended.
  var detectionTime: Nanoseconds { get }
  /// Returns a similar fault with the same targets, which is no more harmful than `generate` allows.
  func mutated(_ draws: Draws) -> Self
  /// Simpler versions to try when shrinking, the simplest first. The shrinker itself tries fewer targets.
  var simplified: [Self] { get }
}

extension HuntedFault {
  package static var isDestructive: Bool { false }
  package static func variants(on target: Selector, _ source: FaultSource) -> [(name: String, action: FaultAction)]
  { [] }
  package static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] { [] }
  package var detectionTime: Nanoseconds { .zero }
  package func mutated(_ draws: Draws) -> Self { self }
  package var simplified: [Self] { [] }
}

/// How hunts schedule a kind of fault.
package struct HuntTraits: Sendable {
  package enum Timing: Sendable {
    /// The fault matters only if it outlasts one of the program's timeouts.
    case timeout
    /// The fault acts immediately, so it can be short.
    case immediate
    /// A cluster keeps working during the fault, so it can run in the background of other faults.
    case mild
    /// The effect builds up over several timeouts.
    case cumulative
  }

  package enum Trigger: Sendable { case never, sometimes, always }

  /// The relative probability that a run uses this kind.
  package let weight: Int
  package let timing: Timing
  /// Whether the fault waits for a system call of a real program.
  package let trigger: Trigger
  /// The kind of restart after which a real program notices the fault; nil if no restart is needed.
  package let revealedBy: HuntKind?
  /// Whether the effect may show only if the node wins a later election. The survey then tries each replica.
  package let isLatent: Bool
  /// A kind with similar effects. A scenario that excludes it excludes this kind too, unless `hunt.with` lists this one.
  package let resembles: HuntKind?

  package init(
    weight: Int, _ timing: Timing = .timeout, trigger: Trigger = .never, revealedBy: HuntKind? = nil,
    isLatent: Bool = false, resembles: HuntKind? = nil
  ) {
    precondition(weight > 0, "a kind that is never hunted has no traits")
    self.weight = weight
    self.timing = timing
    self.trigger = trigger
    self.revealedBy = revealedBy
    self.isLatent = isLatent
    self.resembles = resembles
  }
}

/// A `HuntedFault` type as a value.
package struct HuntKind: Hashable, Sendable {
  package static let partition = HuntKind(Partition.self)
  package static let latency = HuntKind(AddedLatency.self)
  package static let link = HuntKind(LinkFault.self)
  package static let pause = HuntKind(Pause.self)
  package static let slow = HuntKind(Slow.self)
  package static let crash = HuntKind(Crash.self)
  package static let power = HuntKind(PowerLoss.self)
  package static let disk = HuntKind(DiskFault.self)
  package static let clock = HuntKind(ClockFault.self)
  package static let holdThread = HuntKind(HoldThread.self)
  package static let burst = HuntKind(Burst.self)
  package static let wipe = HuntKind(Wipe.self)
  package static let damage = HuntKind(Damage.self)
  package static let callError = HuntKind(CallError.self)

  package let type: any HuntedFault.Type
  /// The fault's scenario key.
  package var name: String { type.key }

  private init(_ type: any HuntedFault.Type) { self.type = type }

  /// Returns the hunted kinds among `types`.
  package static func all(in types: [any Fault.Type]) -> [HuntKind] {
    types.compactMap { ($0 as? any HuntedFault.Type).map { HuntKind($0) } }
  }

  package static func == (left: HuntKind, right: HuntKind) -> Bool { left.type == right.type }
  package func hash(into hasher: inout Hasher) { hasher.combine(name) }
}

extension FaultAction {
  /// See `HuntedFault.mutated`.
  package func mutated(_ draws: Draws) -> FaultAction {
    func mutate(_ fault: some HuntedFault) -> FaultAction { FaultAction(fault.mutated(draws)) }
    return (fault as? any HuntedFault).map { mutate($0) } ?? self
  }

  /// See `HuntedFault.simplified`.
  package var simplified: [FaultAction] {
    func simplify(_ fault: some HuntedFault) -> [FaultAction] { fault.simplified.map { FaultAction($0) } }
    return (fault as? any HuntedFault).map { simplify($0) } ?? []
  }
}
