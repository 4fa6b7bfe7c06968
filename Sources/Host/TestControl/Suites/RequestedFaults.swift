import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineScenarioLanguage
import FaultlineScenarios

/// Starts and ends the faults that tests request. Requests arrive during a host's step, and take effect after it.
package final class RequestedFaults {
  /// Receives nil once the nodes are ready again, or the reason why they are not.
  package typealias Completion = (_ failure: String?) -> Void

  private enum Request {
    case start(PlannedFault, HTTPExchange)
    case starting(index: Int, HTTPExchange)
    /// Nil stands for all faults.
    case stop(indices: [Int]?, Completion)
    case recovering(nodes: [Int], until: Instant, Completion)
  }

  private let scenario: Scenario
  private let recoveryLimit: Nanoseconds
  private var requests: [Request] = []
  /// The indices in the simulation's plan of all faults that tests have started, and of those not yet stopped.
  private var started: [Int] = []
  private var open: [Int] = []
  /// Whether any fault has begun, including those of the scenario.
  private(set) var hasFaultBegun = false
  /// Why the first invalid request was rejected. A test that ignores the response runs without its fault.
  private(set) var rejection: String?

  init(_ scenario: Scenario, recoveryLimit: Nanoseconds) {
    self.scenario = scenario
    self.recoveryLimit = recoveryLimit
  }

  var isIdle: Bool { requests.isEmpty }

  /// Starts the fault in the body of a request, and responds once it is in effect.
  package func start(_ exchange: HTTPExchange, in test: String?) {
    do {
      var fault = try ScenarioReader.requestedFault(text: exchange.text, in: scenario)
      if let reason = objection(to: fault) { return reject(exchange, reason) }
      let function = test?.split(separator: "::").last
      fault.name = scenario.faultDescription(of: fault.actions[0]) + (function.map { " in \($0)" } ?? "")
      requests.append(.start(fault, exchange))
    } catch {
      reject(exchange, error.message)
    }
  }

  private func reject(_ exchange: HTTPExchange, _ reason: String) {
    rejection = rejection ?? reason
    exchange.respond(.badRequest, reason + "\n")
  }

  private func objection(to fault: PlannedFault) -> String? {
    for case .function? in [fault.trigger?.event, fault.endTrigger?.event] {
      return "only the faults of a scenario can wait for a function"
    }
    let action = fault.actions[0]
    // Such a fault could keep the tests from ending it, or stop the clock of their timeout.
    let changesHost =
      action.fault is any HostFault && !(action.fault is any ConnectionFault || action.fault is DNSFault)
    guard changesHost, action.selectors.contains(where: scenario.hosts.hasClients) else { return nil }
    return "'\(action.kind)' cannot target the host of the tests; expected a node"
  }

  package func stop(id: String, _ exchange: HTTPExchange) {
    guard let number = Int(id), number > 0, number <= started.count else {
      return exchange.respond(.notFound, "there is no fault with the ID \(quoted(id))\n")
    }
    requests.append(.stop(indices: [started[number - 1]], exchange.respond(after:)))
  }

  package func stopAll(_ completion: @escaping Completion) { requests.append(.stop(indices: nil, completion)) }

  /// Advances the requests. Called after each event of the simulation.
  ///
  /// - Parameter obstacle: returns why a node has not recovered, or nil if it has.
  package func advance<P, J>(_ simulation: inout Simulation<P, J>, obstacle: (Int) -> String?) {
    if !hasFaultBegun { hasFaultBegun = simulation.firstFaultAt != nil }
    guard !requests.isEmpty else { return }
    let pending = exchange(&requests, with: [])
    requests = pending.compactMap { advance($0, &simulation, obstacle) }
    // The client sends the responses in its next step.
    if requests.count < pending.count { simulation.wake(scenario.cluster.nodes.count) }
  }

  /// Returns what remains to be done for a request, or nil if it is complete.
  private func advance<P, J>(_ request: Request, _ simulation: inout Simulation<P, J>, _ obstacle: (Int) -> String?)
    -> Request?
  {
    switch request {
    case .start(var fault, let exchange):
      fault.id = (scenario.faults.map(\.id).max() ?? 0) + UInt32(started.count) + 1
      let index = simulation.request(fault)
      started.append(index)
      open.append(index)
      return advance(.starting(index: index, exchange), &simulation, obstacle)
    case .starting(let index, let exchange):
      let id = Value.map(["id": .integer(Int64((started.firstIndex(of: index) ?? 0) + 1))])
      switch simulation.state(ofFault: index) {
      case .starting: return request
      case .inEffect: exchange.respond(.created, json: id)
      case .failed(let reason): exchange.respond(.conflict, "the action failed \(reason)\n")
      case .withoutTarget:
        simulation.withdraw(fault: index)
        exchange.respond(.conflict, "no host matches the fault's target at the moment\n")
      case .ended:
        let completion: Completion = { failure in
          if let failure {
            exchange.respond(.unavailable, failure + "\n")
          } else {
            exchange.respond(.created, json: id)
          }
        }
        return advance(.stop(indices: [index], completion), &simulation, obstacle)
      }
      return nil
    case .stop(let indices, let completion):
      var nodes: Set<Int> = []
      for index in indices ?? open {
        simulation.withdraw(fault: index)
        if case .ended(let targets) = simulation.state(ofFault: index) { nodes.formUnion(targets.map(\.index)) }
      }
      open.removeAll { indices?.contains($0) ?? true }
      let servers = nodes.filter { $0 < scenario.cluster.nodes.count }.sorted()
      return advance(
        .recovering(nodes: servers, until: simulation.now + recoveryLimit, completion), &simulation, obstacle)
    case .recovering(let nodes, let deadline, let completion):
      let late = nodes.compactMap { node in
        obstacle(node).map {
          "\(scenario.processNames[node]) was not ready within \(Units.text(recoveryLimit)): \($0)"
        }
      }.first
      guard late == nil || simulation.now >= deadline else { return request }
      // Another fault may be the reason why a node is not ready.
      let isExcused = simulation.healedAt == nil
      completion(isExcused ? nil : late)
      return nil
    }
  }

}

extension HTTPExchange {
  /// Responds to a request that has stopped faults.
  package func respond(after failure: String?) {
    if let failure { respond(.unavailable, failure + "\n") } else { respond(.noContent) }
  }
}
