import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTimeline

/// Scores the service that the clients of a group received, and compares it with a run without remediation.
struct ServiceComparison {
  /// The interval in which the throughput of two runs is compared.
  private static let interval = Nanoseconds.seconds(1)

  let run: Run
  let clients: ClientMeasures
  let record: GroupRecord?

  /// Returns `utility`, and the measures that need a baseline run if the scenario requests one of them.
  ///
  /// - Parameter canRepeat: false if the run ended early or was recorded from live processes.
  func figures(canRepeat: Bool, while shouldContinue: @escaping () -> Bool) throws(Interrupted) -> [Figures] {
    guard let workload = run.scenario.workload else { return [] }
    let scoring = run.scenario.group.scoring
    let requests = clients.requests
    guard
      let utility = scoring.utility.value(
        of: requests, timeout: workload.timeout, remediations: record?.disruptions ?? 0)
    else { return [] }
    let figures = [Figures(.utility, [utility])]
    guard canRepeat, scoring.needsBaseline(in: run.scenario),
      let baseline = try baseline(while: shouldContinue)?.requests,
      let without = scoring.utility.value(of: baseline, timeout: workload.timeout)
    else { return figures }
    // Requests cannot be paired if their times depend on earlier responses.
    let isPaired = zip(requests, baseline).allSatisfy { $0.at == $1.at }
    func losses(of one: [ClientRequest], against other: [ClientRequest]) -> [Double] {
      [Double(isPaired ? one.failures(notIn: other) : Self.shortfall(of: one, against: other))]
    }
    return figures + [
      Figures(.harm, losses(of: requests, against: baseline)),
      Figures(.benefit, losses(of: baseline, against: requests)),
      Figures(.utilityLost, [max(without - utility, 0)]),
    ]
  }

  /// Counts the successes that a run lacks, in the intervals in which it had failures.
  private static func shortfall(of requests: [ClientRequest], against others: [ClientRequest]) -> Int {
    func slot(_ time: Instant) -> Int64 { time.nanoseconds / interval.count }
    let failing = Set(requests.filter { $0.outcome == .failed }.flatMap { slot($0.at)...slot($0.at + $0.time) })
    var missing: [Int64: Int] = [:]
    for request in others where request.outcome == .served { missing[slot(request.at), default: 0] += 1 }
    for request in requests where request.outcome == .served { missing[slot(request.at), default: 0] -= 1 }
    return failing.reduce(0) { $0 + max(missing[$1] ?? 0, 0) }
  }

  /// Returns the operations of a run without remediation; nil if that run ended early.
  private func baseline(while shouldContinue: @escaping () -> Bool) throws(Interrupted) -> ClientMeasures? {
    guard record?.incidents.contains(where: { !$0.actions.isEmpty }) == true,
      let scenario = run.scenario.withoutRemediations
    else { return clients }
    let visitor = BaselineVisitor(
      end: .zero + clients.scenario.duration, budget: run.budget, shouldContinue: shouldContinue)
    guard let (stop, recording) = scenario.simulate(seed: run.seed, digests: false, for: visitor) else {
      throw Interrupted()
    }
    return stop == .reached
      ? ClientMeasures(scenario: clients.scenario, recording: recording, end: visitor.end) : nil
  }

  private struct BaselineVisitor: SimulationVisitor {
    let end: Instant
    let budget: UInt64
    let shouldContinue: () -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> (StopReason, Recording)?
    where J.Watched == P {
      guard let stop = simulation.run(until: end, budget: budget, while: shouldContinue) else { return nil }
      return (stop, simulation.recording())
    }
  }
}

extension ClientMeasures {
  /// The operations in the order of their invocation, without those that the end of the run could have cut short.
  fileprivate var requests: [ClientRequest] {
    let last = min(end, .zero + scenario.duration) - (scenario.workload?.timeout ?? .zero)
    let ordered = operations.filter { $0.invoked < last }.sorted { $0.position < $1.position }
    return ordered.enumerated().map { number, operation in
      let client = NodeID(UInt32(operation.client))
      var request = ClientRequest(number: number, at: operation.invoked, home: client, node: client)
      request.outcome = operation.isServed ? .served : .failed
      request.time = operation.ended - operation.invoked
      return request
    }
  }
}
