import FaultlineControlLoop
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios

/// The client requests of the two baseline runs against which a run is compared. Both baselines use that run's seed
/// and have remediation disabled.
package struct Baselines {
  /// The requests of a run with the same faults but no remediation; nil if that baseline is not needed.
  var withoutRemediations: [ClientRequest]?
  /// The requests of a fault-free run, which show the background failure rate; empty if that baseline is not
  /// needed.
  var withoutFaults: [ClientRequest] = []

  package init() {}

  /// Executes the baseline runs that the scenario needs. Returns nil if `shouldContinue` canceled one.
  ///
  /// - Parameter unremediatedHistory: the history of the evaluated run if it applied no remediations; otherwise nil.
  init?(
    for scenario: Scenario, seed: UInt64, unremediatedHistory: [HistoryEvent]?, while shouldContinue: () -> Bool
  ) {
    guard let mesh = scenario.cluster.mesh, mesh.rate != nil else { return }
    func requests(_ scenario: Scenario) -> [ClientRequest]? {
      mesh.recordingWithoutRemediations(scenario, seed: seed, while: shouldContinue).map {
        ClientRequest.all(in: $0.history, nodes: mesh.topology.nodes)
      }
    }
    let expectsHealing = scenario.expectations.contains { if case .recoversDuring = $0 { true } else { false } }
    if expectsHealing || mesh.scoring.needsBaseline(in: scenario) {
      let own = unremediatedHistory.map { ClientRequest.all(in: $0, nodes: mesh.topology.nodes) }
      guard let requests = own ?? requests(scenario) else { return nil }
      withoutRemediations = requests
    }
    guard expectsHealing else { return }
    var healthy = scenario
    healthy.faults = []
    guard let requests = requests(healthy) else { return nil }
    withoutFaults = requests
  }
}

extension MeshSettings {
  package var withoutRemediations: MeshSettings? {
    guard healing != nil else { return nil }
    var mesh = self
    mesh.healing?.loop.policy = .none
    mesh.healing?.command = nil
    return mesh
  }

  /// Runs the scenario with these settings and the `none` policy. Returns nil if `shouldContinue` canceled the run.
  func recordingWithoutRemediations(_ scenario: Scenario, seed: UInt64, while shouldContinue: () -> Bool)
    -> Recording?
  {
    let mesh = withoutRemediations ?? self
    var scenario = scenario
    scenario.cluster.program = Scenario.ProgramChoice(mesh)
    var simulation = mesh.simulation(of: scenario, seed: seed, digests: false)
    while MeshChecker.run(&simulation, until: .zero + scenario.duration, budget: 1 << 16) == .budget {
      guard shouldContinue() else { return nil }
    }
    return simulation.recording()
  }
}
