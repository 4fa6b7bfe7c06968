import FaultlineEngine
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

/// An operator action that applies only to the `server` program.
typealias ServerAction = Action & ServerFault

extension ServerSettings {
  static let actions: [any Fault.Type] = [
    SingleStep<Run>.self, SingleStep<Signal>.self, SingleStep<Stop>.self, SingleStep<Start>.self,
    SingleStep<Retire>.self, SingleStep<Files>.self, Upgrade.self, Steps.self,
  ]

  // Each fault kind needs its own type.
  private enum Run: StepName { static let kind = OperatorStep.Kind.run }
  private enum Signal: StepName { static let kind = OperatorStep.Kind.signal }
  fileprivate enum Stop: StepName { static let kind = OperatorStep.Kind.stop }
  private enum Start: StepName { static let kind = OperatorStep.Kind.start }
  private enum Retire: StepName { static let kind = OperatorStep.Kind.retire }
  private enum Files: StepName { static let kind = OperatorStep.Kind.files }
}

private protocol StepName: Sendable {
  static var kind: OperatorStep.Kind { get }
}

/// An action that performs one step on all selected hosts simultaneously.
private struct SingleStep<Name: StepName>: ServerAction {
  static var key: String { Name.kind.rawValue }
  static var blank: Self { Self(step: OperatorStep(kind: Name.kind, hosts: .random)) }
  var step: OperatorStep

  var hosts: Selector {
    get { step.hosts ?? .random }
    set { step.hosts = newValue }
  }
  var instructions: [Instruction] { [Instruction(step.instruction, on: nil)] }
  var isRolling: Bool { false }
  var lasts: Bool { Name.kind == .stop }
  var suspendsServers: Bool { step.kind == .signal && step.signal == .stop }

  static func keys(_ context: FaultContext) -> [Key<Self>] {
    let section = OperatorStep.section(Name.kind, .fault(context, isAlone: true))
    let format = OperatorStep.format(Name.kind, .fault(context, isAlone: true))
    return [Key(key, \.step, format, section.explanation).listing(section).page("how-to/clusters.md#actions")]
  }

  func name(_ hosts: Hosts) -> String {
    let preposition = [.run: " on", .signal: " to", .files: " on"][step.kind] ?? ""
    return "\(step.summary)\(preposition) \(hosts.name(self.hosts))"
  }
}

private struct Upgrade: ServerAction {
  static let key = "upgrade"
  static let blank = Upgrade(hosts: .all)
  var hosts: Selector
  var stop = OperatorStep(kind: .stop)
  var start = OperatorStep(kind: .start)

  var instructions: [Instruction] { [stop, start].map { Instruction($0.instruction, on: nil) } }
  var isRolling: Bool { true }
  var lasts: Bool { false }

  static func keys(_ context: FaultContext) -> [Key<Self>] {
    settings("Restarts servers one at a time, waiting for each to become ready.") {
      Key("nodes", \.hosts, .selector(context).ofNodes(context), "The nodes that the action applies to.").required
      OperatorStep.variantKey(context).within(\Self.start)
      OperatorStep.stopKeys().map { $0.within(\Self.stop) }
    }.map { $0.page("how-to/clusters.md#actions") }
  }

  func name(_ hosts: Hosts) -> String {
    "upgrade of \(hosts.name(self.hosts))" + (start.variant.map { " to \(hosts.variants[$0])" } ?? "")
  }
}

private struct Steps: ServerAction {
  static let key = "steps"
  static let blank = Steps(hosts: .random)
  var hosts: Selector
  var list: [OperatorStep] = []

  var instructions: [Instruction] { list.map { Instruction($0.instruction, on: $0.hosts) } }
  var isRolling: Bool { true }
  var lasts: Bool { false }

  static func keys(_ context: FaultContext) -> [Key<Self>] {
    settings("Runs a sequence of actions on one node at a time. Each action waits for the previous one.") {
      Key("nodes", \.hosts, .selector(context).ofNodes(context), "The nodes that the action applies to.").required
      Key(
        "do", \.list, OperatorStep.list(.fault(context, isAlone: false)),
        "The steps to run in order: `run`, `signal`, `stop`, `start`, `retire`, `files` or `wait`. "
          + "A step without `nodes` applies to the current node."
      ).required
    }.map { $0.page("how-to/clusters.md#actions") }
  }

  func name(_ hosts: Hosts) -> String {
    "\(list.map(\.kind.rawValue).joined(separator: ", ")) for \(hosts.name(self.hosts))"
  }
}

// MARK: - Hunts

extension OperatorStep {
  /// Returns a graceful stop that takes at most `limit`, so that it ends within its fault.
  fileprivate static func stop(_ hosts: Selector?, atMost limit: Nanoseconds) -> OperatorStep {
    var step = OperatorStep(kind: .stop, hosts: hosts)
    step.time = min(step.time, .milliseconds(max(1, limit.count / 1_000_000)))
    return step
  }
}

extension SingleStep: HuntedFault where Name == ServerSettings.Stop {
  static func traits(in space: FaultSpace) -> HuntTraits? {
    space.tracksMajority ? nil : HuntTraits(weight: space.isSingleNode ? 2 : 1, resembles: .crash)
  }

  static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource) -> [FaultAction] {
    [FaultAction(Self(step: .stop(target, atMost: length * 3 / 4)))]
  }

  static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    let stop = FaultAction(Self(step: .stop(target.nodeSelector, atMost: length * 3 / 4)))
    return [Experiment("SIGTERM", target.testsRecovery ? .common : .uncommon, stop)]
  }
}

extension Upgrade: DependencyFault {
  static var resembles: HuntKind { .crash }

  static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    guard target.replicas.count > 1 else { return [] }
    let stop = OperatorStep.stop(nil, atMost: length / Int64(2 * target.replicas.count))
    let upgrade = Upgrade(hosts: .hosts(target.replicas), stop: stop)
    return [Experiment("rolling deployment", .uncommon, FaultAction(upgrade))]
  }
}
