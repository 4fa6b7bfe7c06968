import FaultlineEngine
import FaultlineObservation
import FaultlinePrimitives
import FaultlineRuntime

/// An operator action that a manager has ordered. It runs as a task of the target node.
final class NodeOrder: HostTask {
  enum Outcome: Equatable {
    case done
    case failed(String)
  }

  private static let requestTimeout = Nanoseconds.seconds(5)

  /// The action; nil if the order only tests whether the node is available.
  fileprivate let action: OperatorAction?
  fileprivate let sender: Int
  fileprivate let target: Int
  /// The outcome as the sender knows it; nil while the order is in progress.
  fileprivate(set) var outcome: Outcome?
  fileprivate var outcomeOnTarget: Outcome?
  /// Nil until the order is delivered.
  fileprivate unowned var receiver: ClusterHost?
  var isCanceled = false
  private(set) var deadline = Instant.zero
  private let values: [String: String]
  private var command: RepeatingCommand?
  private var call: HTTPCall?

  /// Sends an order. `values` defines additional placeholders.
  init(
    _ action: OperatorAction?, _ values: [String: String] = [:], to target: Int, from host: HostContext,
    _ control: NodeControl
  ) {
    self.action = action
    self.values = values
    self.target = target
    sender = host.index
    control.orders.append(self)
  }

  func advance(on host: HostContext) throws -> Bool {
    if let action, !isCanceled, outcomeOnTarget == nil { outcomeOnTarget = try perform(action, on: host) }
    guard isCanceled || outcomeOnTarget != nil else { return true }
    end(on: host)
    return false
  }

  func end(on host: HostContext) {
    call?.close(on: host)
    command = nil
    outcomeOnTarget = outcomeOnTarget ?? .failed("\(host.name) went down")
  }

  private func perform(_ action: OperatorAction, on host: HostContext) throws -> Outcome? {
    guard let node = receiver else { preconditionFailure("an order runs only after its delivery") }
    let isNew = deadline == .zero
    switch action.kind {
    case .run:
      command = command ?? RepeatingCommand(action, values)
      let result = try command?.advance(on: host)
      deadline = command?.deadline ?? .never
      guard let result, result.failure == nil || !action.retries else { return nil }
      return result.failure.map { .failed($0.description) } ?? .done
    case .http:
      if isNew { deadline = host.clock + Self.requestTimeout }
      call = call ?? HTTPCall(action.request, values, until: deadline, on: host)
      guard let result = try call?.poll(on: host) else { return nil }
      if case .failure(let failure) = result { return .failed(failure.reason) } else { return .done }
    case .wait:
      if isNew { deadline = host.clock + action.time }
      return deadline <= host.clock ? .done : nil
    case .stop:
      guard node.server != nil else { return .failed("\(host.name) has no server") }
      if isNew {
        deadline = .never
        node.orders.orderStop(action.stop)
        host.processes.wake()
      }
      return node.service == .stopped ? .done : nil
    case .wipe:
      guard node.service == .stopped else { return .failed("the server of \(host.name) must be stopped first") }
      node.wipe()
      return .done
    case .signal, .files: return node.apply(action, values).map(Outcome.failed) ?? .done
    case .start, .retire: preconditionFailure("the simulation must handle these actions itself")
    }
  }
}

/// Carries orders from managers to nodes, like SSH or a node agent. An order takes no time to travel, but fails if
/// the node is down, paused, or partitioned from the manager.
final class NodeControl {
  fileprivate var orders: [NodeOrder] = []
  var variantNames: [String] = []

  /// Delivers new orders and their outcomes. Called between events.
  func advance(_ simulation: inout MachineSimulation, _ hosts: HostSet) {
    guard !orders.isEmpty else { return }
    for order in orders where !order.isCanceled && (order.receiver == nil || order.outcomeOnTarget != nil) {
      let target = hosts[order.target]
      // A node that was retired is lost, unlike a spare that has never been started.
      let exists = !target.context.faults.isAbsent || target.history.firstStart == nil
      if order.sender != order.target, !exists || !simulation.canReach(order.target, from: order.sender) {
        order.outcome = .failed("\(target.name) is unreachable")
      } else {
        order.outcome = order.outcomeOnTarget ?? deliver(order, to: target, &simulation)
      }
      if order.outcome != nil, simulation.isUp(order.sender) { simulation.wake(order.sender) }
    }
    orders.removeAll { $0.isCanceled || $0.outcome != nil }
  }

  private func deliver(_ order: NodeOrder, to target: ClusterHost, _ simulation: inout MachineSimulation)
    -> NodeOrder.Outcome?
  {
    order.receiver = target
    guard let action = order.action else { return .done }
    if action.kind == .start {
      guard target.context.faults.isAbsent || target.orders.stop != nil else { return .done }
      // `${peers}` must reflect a membership change that the manager has just made.
      target.orders.orderStart(
        after: target.lifecycle.membership == nil ? nil : MembershipSettings.interval * 3 / 2)
      simulation.startServer(of: order.target, variant: action.variantName.flatMap(variantNames.firstIndex))
      return .done
    }
    guard !target.context.faults.isAbsent else {
      return [.stop, .wipe].contains(action.kind) ? .done : .failed("\(target.name) is absent")
    }
    target.context.tasks.append(order)
    // If the server has exited by itself, this also ends its restart delay.
    simulation.wake(order.target)
    return nil
  }
}

/// Orders the actions of a list one after another, until one fails or the deadline passes.
final class ActionSequence {
  let deadline: Instant
  private var actions: ArraySlice<OperatorAction>
  private let node: Int
  private let leader: Int
  private let control: NodeControl
  private let values: [String: String]
  private var order: NodeOrder?

  init(
    _ actions: [OperatorAction], for node: Int, _ known: KnownMembership, until deadline: Instant,
    _ control: NodeControl, on host: HostContext
  ) {
    self.control = control
    self.actions = actions[...]
    self.node = node
    self.deadline = deadline
    leader = known.leader ?? known.members.first { $0.node != node }?.node ?? node
    let subject = host.cluster.placeholders(of: node)
    values = [
      "node": host.cluster.names[node], "node.ip": subject["ip"] ?? "", "node.id": known[node]?.id ?? "",
      "leader": host.cluster.names[leader],
    ]
  }

  /// Returns the outcome; nil while an action is in progress.
  func poll(on host: HostContext) -> NodeOrder.Outcome? {
    if case .failed? = order?.outcome { return order?.outcome }
    let isIdle = order == nil || order?.outcome == .done
    if isIdle, actions.isEmpty { return .done }
    guard host.clock < deadline else {
      cancel()
      return .failed("the actions did not end in time")
    }
    guard isIdle, let action = actions.popFirst() else { return nil }
    let target =
      switch action.target {
      case _ where action.kind == .http || action.kind == .wait: host.index
      case .manager: host.index
      case .leader: leader
      case .node: node
      }
    order = NodeOrder(action, values, to: target, from: host, control)
    return nil
  }

  func cancel() { order?.isCanceled = true }
}
