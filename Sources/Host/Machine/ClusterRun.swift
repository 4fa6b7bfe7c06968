import FaultlineEngine
import FaultlineObservation
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineScenarios
import FaultlineTimeline

typealias MachineSimulation = Simulation<MachineProgram, MachineChecker>

/// Drives a run of real programs. Between two events, it keeps the ledger, paces the clients, starts the faults that
/// tests request, and advances the phases. It observes, and leaves the verdict to the checks.
final class ClusterRun {
  let hosts: HostSet
  let phases: RunPhases
  private var history: HistoryCursor = HistoryCursor()

  init(_ scenario: Scenario, hosts: HostSet, reader: FinalReader?) {
    self.hosts = hosts
    phases = RunPhases(scenario, hosts: hosts, reader: reader)
  }

  /// Runs like `Simulation.run(until:budget:)`.
  func run(_ simulation: inout MachineSimulation, until end: Instant, budget: UInt64) -> StopReason {
    let lifecycle = hosts.lifecycle
    let sharedNetworks = hosts.map(\.context.interface).filter { $0.shared?.owner === $0 }.compactMap(\.shared)
    recordSteps(simulation)
    for _ in 0..<budget {
      let stop = simulation.run(until: end, budget: 1)
      recordSteps(simulation)
      phases.observeFaults(simulation.faultCount, at: simulation.now)
      phases.paceClients(&simulation)
      if simulation.isDisturbed { hosts.configuration.monitor.observeFault() }

      lifecycle.control.advance(&simulation, hosts)
      lifecycle.suite?.faults.advance(&simulation) { hosts[$0].obstacle }
      for network in sharedNetworks { network.advance(&simulation) }
      let isAtEnd = stop == .reached && simulation.now == simulation.end
      if isAtEnd || stop == .budget && phases.hasNewCompletions { phases.advance(&simulation) }
      recordSteps(simulation)
      guard stop == .budget else { return stop }
    }
    return .budget
  }

  /// Adds what the hosts have done at the present instant to the ledger and to their histories.
  private func recordSteps(_ simulation: borrowing MachineSimulation) {
    while let entry = history.next(in: simulation) { hosts.ledger.add(entry) }
    let steps = hosts.configuration.steps
    guard !steps.isEmpty else { return }
    let (now, ledger) = (simulation.now, hosts.ledger)
    for (index, event) in steps.take() {
      switch event {
      case .dialed: ledger.lastDials[index] = now
      case .checkedHealth(let result):
        ledger.add(
          healthCheck: Attempt(healthCheckOf: index, during: (now - result.duration)..<now, failure: result.failure)
        )
      case .startedServer:
        hosts[index].history.recordServerStart(at: now, clusterReadyAt: simulation.checker.readyAt)
        // A periodic job would turn every write into a read.
        let isJob = simulation.checker.processes?.exits.last { $0.process == index }?.reason == .workDone
        if !isJob { ledger.witness?.observeServerStart(at: now) }
      }
    }
  }
}
