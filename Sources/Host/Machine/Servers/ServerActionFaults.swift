import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRuntime

/// An operator action that applies only to the `server` program.
typealias ServerAction = Action & ServerFault

extension ServerSettings {
  static let actions: [any Fault.Type] = [
    SingleAction<Run>.self, SingleAction<Signal>.self, SingleAction<Stop>.self, SingleAction<Start>.self,
    SingleAction<Retire>.self, SingleAction<Files>.self, Upgrade.self, CustomProcedure.self,
  ]

  // Each fault kind needs its own type.
  private enum Run: ActionName { static let kind = OperatorAction.Kind.run }
  fileprivate enum Signal: ActionName { static let kind = OperatorAction.Kind.signal }
  fileprivate enum Stop: ActionName { static let kind = OperatorAction.Kind.stop }
  private enum Start: ActionName { static let kind = OperatorAction.Kind.start }
  private enum Retire: ActionName { static let kind = OperatorAction.Kind.retire }
  private enum Files: ActionName { static let kind = OperatorAction.Kind.files }
}

private protocol ActionName: Sendable {
  static var kind: OperatorAction.Kind { get }
}

/// A fault that performs one action on all selected hosts simultaneously.
private struct SingleAction<Name: ActionName>: ServerAction {
  static var key: String { Name.kind.rawValue }
  static var blank: Self { Self(action: OperatorAction(kind: Name.kind, hosts: .random)) }
  var action: OperatorAction

  var hosts: Selector {
    get { action.hosts ?? .random }
    set { action.hosts = newValue }
  }
  var instructions: [Instruction] { [Instruction(action.instruction, on: nil)] }
  var isRolling: Bool { false }
  var lasts: Bool { Name.kind == .stop }
  var suspendsServers: Bool { action.kind == .signal && action.signal == .stop }

  static func keys(_ context: FaultContext) -> [Key<Self>] {
    let section = OperatorAction.section(Name.kind, .fault(context, isAlone: true))
    let format = OperatorAction.format(Name.kind, .fault(context, isAlone: true))
    return [Key(key, \.action, format, section.explanation).listing(section).page("how-to/servers.md#actions")]
  }

  func name(_ hosts: Hosts) -> String {
    let preposition = [.run: " on", .signal: " to", .files: " on"][action.kind] ?? ""
    return "\(action.summary)\(preposition) \(hosts.name(self.hosts))"
  }
}

private struct Upgrade: ServerAction {
  static let key = "upgrade"
  static let blank = Upgrade(hosts: .all)
  var hosts: Selector
  var stop = OperatorAction(kind: .stop)
  var start = OperatorAction(kind: .start)

  var instructions: [Instruction] { [stop, start].map { Instruction($0.instruction, on: nil) } }

  static func keys(_ context: FaultContext) -> [Key<Self>] {
    settings("Restarts servers one at a time, waiting for each to become ready.") {
      Key("nodes", \.hosts, .selector(context).ofNodes(context), "The nodes that the action applies to.").required
      OperatorAction.variantKey(context).within(\Self.start)
      OperatorAction.stopKeys().map { $0.within(\Self.stop) }
    }.map { $0.page("how-to/servers.md#actions") }
  }

  func name(_ hosts: Hosts) -> String {
    "upgrade of \(hosts.name(self.hosts))" + (start.variant.map { " to \(hosts.variants[$0])" } ?? "")
  }
}

private struct CustomProcedure: ServerAction {
  static let key = "procedure"
  static let blank = CustomProcedure(hosts: .random)
  var hosts: Selector
  var list: [OperatorAction] = []

  var instructions: [Instruction] { list.map { Instruction($0.instruction, on: $0.hosts) } }

  static func keys(_ context: FaultContext) -> [Key<Self>] {
    settings("Runs a sequence of actions on one node at a time. Each action waits for the previous one.") {
      Key("nodes", \.hosts, .selector(context).ofNodes(context), "The nodes that the action applies to.").required
      Key(
        "do", \.list, OperatorAction.list(.fault(context, isAlone: false)),
        "The actions to run in order: `run`, `signal`, `stop`, `start`, `retire`, `files` or `wait`. "
          + "An action without `nodes` applies to the current node."
      ).required
    }.map { $0.page("how-to/servers.md#actions") }
  }

  func name(_ hosts: Hosts) -> String {
    "\(list.map(\.kind.rawValue).joined(separator: ", ")) for \(hosts.name(self.hosts))"
  }
}

// MARK: - Hunts

extension OperatorAction {
  /// Returns a graceful stop that takes at most `limit`, so that it ends within its fault.
  fileprivate static func stop(_ hosts: Selector?, atMost limit: Nanoseconds) -> OperatorAction {
    var action = OperatorAction(kind: .stop, hosts: hosts)
    action.time = min(action.time, .milliseconds(max(1, limit.count / 1_000_000)))
    return action
  }
}

extension SingleAction: HuntedFault where Name == ServerSettings.Stop {
  static func traits(in space: FaultSpace) -> HuntTraits? {
    space.tracksMajority ? nil : HuntTraits(weight: space.isSingleNode ? 2 : 1, resembles: .crash)
  }

  static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource) -> [FaultAction] {
    [FaultAction(Self(action: .stop(target, atMost: length * 3 / 4)))]
  }

  static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    let stop = FaultAction(Self(action: .stop(target.nodeSelector, atMost: length * 3 / 4)))
    let hangUp = OperatorAction(kind: .signal, hosts: target.nodeSelector, signal: .hangUp)
    let reload = Experiment("reload", .uncommon, FaultAction(SingleAction<ServerSettings.Signal>(action: hangUp)))
    return target.testsRecovery
      ? [Experiment("SIGTERM", .common, stop), reload] : [Experiment("SIGTERM", .uncommon, stop)]
  }
}

extension Upgrade: DependencyFault {
  static var resembles: HuntKind { .crash }

  static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    guard target.replicas.count > 1 else { return [] }
    let stop = OperatorAction.stop(nil, atMost: length / Int64(2 * target.replicas.count))
    let upgrade = Upgrade(hosts: .hosts(target.replicas), stop: stop)
    return [Experiment("rolling deployment", .uncommon, FaultAction(upgrade))]
  }
}
