import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineStrategies
import Synchronization
import Testing

@Suite("Branches of a run", .serialized)
struct BranchTests {
  /// The run fails only if the random choice at 8 s pauses the leader.
  private static let text = """
    faultline: 1
    name: crossroads
    seed: 5
    duration: 14s
    cluster: {nodes: 5}
    network: {latency: {uniform: [1ms, 5ms]}}
    workload: {clients: 2, rate: 40/s, mix: {put: 50%, get: 50%}, start: 1s}
    faults:
      - {at: 8s, for: 3s, pause: random}
    expect:
      - {measure: leader_changes, at_most: 1}
    """

  private func points(_ moments: [Nanoseconds], seeds: ClosedRange<UInt64>, seed: UInt64 = 5) throws
    -> [BranchPoint]
  {
    let run = Run(try scenario(Self.text), seed: seed, telemetry: .off)
    let own = try run.perform()
    var points: [BranchPoint] = []
    try run.branch(
      at: moments.map { .zero + $0 }, seeds: seeds, like: own.symptoms.first?.id, jobs: 2, shouldContinue: { true },
      onPoint: { points.append($0) })
    return points
  }

  @Test("Not every branch from before the deciding fault fails; every branch from after it does")
  func pointOfNoReturn() throws {
    let run = Run(try scenario(Self.text), telemetry: .off)
    for seed in UInt64(1)...30 {
      let result = try Run(run.scenario, seed: seed, telemetry: .off).perform()
      guard result.verdict == .violation else { continue }
      let points = try points([.seconds(7), .seconds(13)], seeds: 1...30, seed: seed)
      #expect(points.count == 2)
      #expect(points[0].failures < 20)
      #expect(points[1].failures == 30 && points[1].sameFailures == 30)
      return
    }
    Issue.record("none of 30 seeds pauses the leader")
  }

  @Test("Branching twice with the same seeds gives the same results")
  func deterministic() throws {
    #expect(try points([.seconds(7)], seeds: 1...10) == points([.seconds(7)], seeds: 1...10))
  }

  @Test("The search can be stopped while long branches are still running", .timeLimit(.minutes(2)))
  func interrupted() throws {
    let text = Self.text.replacing("duration: 14s", with: "duration: 3000d")
    let run = Run(try scenario(text), seed: 5, telemetry: .off)
    let polls = Atomic(0)
    var points: [BranchPoint] = []
    try run.branch(
      at: [.zero + .seconds(1)], seeds: 1...2, like: nil, jobs: 2,
      shouldContinue: { polls.add(1, ordering: .relaxed).newValue < 20 }, onPoint: { points.append($0) })
    #expect(points.isEmpty)
  }

  @Test("Branch points after the end of the run are skipped")
  func late() throws {
    #expect(try points([.seconds(13), .seconds(20)], seeds: 1...2).map(\.runs) == [2])
  }

}
