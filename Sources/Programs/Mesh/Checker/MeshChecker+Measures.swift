import FaultlineEngine
import FaultlineIncidents
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

extension MeshChecker: ProgramChecker {
  package static func run(
    _ simulation: inout Simulation<Mesh, MeshChecker>, until end: Instant, budget: UInt64
  ) -> StopReason {
    simulation.run(until: end, budget: budget)
  }

  package func checkPolicy(_ programs: [Mesh], at end: Instant) -> Violation? {
    requests.learner?.violation(at: end)
  }

  package func figures(live: [Int], _ history: [HistoryEvent], until end: Instant) -> [Figures] {
    let group = coordinators.map { $0.elections.figures(until: end, lastStep: end) + $0.safety.figures } ?? []
    return [
      .spreadTime(spreads.filter { $0.begunAt > .zero }, live, until: end),
      Figures(.detectionTime, detections.map { Double($0.count) }), Figures(.falseDeaths, [Double(falseDeaths)]),
    ]
      + (watchesHealing
        ? [
          Figures(.staleExperience, [Double(staleExperience(live))]),
          Figures(.healingMessages, [Double(healingMessages)]),
          Figures(.healingBytes, [Double(healingBytes)]),
        ] : []) + group
  }

  package var group: GroupRecord? { coordinators?.history?.recorder.record }

  package func healing(
    in scenario: Scenario, seed: UInt64, _ recording: Recording, until end: Instant,
    while shouldContinue: () -> Bool
  )
    throws(Interrupted) -> HealingReport?
  {
    let hasActed = healingEvents.contains {
      if case .began(_, _, let cause, _) = $0.kind { cause.isFault } else { false }
    }
    // A run that ended early is not evaluated.
    let baselines =
      end < .zero + scenario.duration
      ? Baselines()
      : Baselines(
        for: scenario, seed: seed, unremediatedHistory: hasActed ? nil : recording.history, while: shouldContinue)
    guard let baselines else { throw Interrupted() }
    let study = HealingStudy(scenario, recording, until: end, healingEvents, baselines)
    let spareTime = healing.spareTime(of: scenario.cluster.mesh?.healing?.spares ?? [], until: end)
    return study.report(falsePositives, adding: study.serviceFigures(spareTime: spareTime, lasting: end - .zero))
  }

  /// Returns whether all nodes must learn a member's state. A live member outside `core`, the set of nodes whose
  /// faults were healed, is exempt because it may be unreachable.
  package static func mustPropagate(_ spread: Spread, to nodes: [Int], core: [Int]?) -> Bool {
    core.map { !spread.describesLiveNode || $0.contains(Int(spread.number) - 1) } ?? true
  }

  package static var spreadTerms: SpreadTerms {
    SpreadTerms(
      item: "state", nothing: "no node was ever wrong about the state of another", everything: "which nodes are up",
      name: { spread, processes in "whether \(processes[Int(spread.number) - 1]) is up" })
  }
}
