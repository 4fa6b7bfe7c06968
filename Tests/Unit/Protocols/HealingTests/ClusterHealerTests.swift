import FaultlineControlLoop
import FaultlineHealing
import FaultlinePrimitives
import Testing

private struct Insistent: RemediationPlanner {
  let name = "insistent"
  let remediation: Remediation

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice { .act(remediation) }
}

private struct RestartsSecondNode: LoopController {
  let name = "restarts"

  func control(_ observation: NodeObservation, _ context: inout PolicyContext) -> [Command] {
    [Command(.restart, NodeID(1))]
  }
}

struct ClusterHealerTests {
  private static let replacement = ["add n4", "promote n4", "remove n3"]

  @Test("A silent voter is replaced after the threshold, and is removed last")
  func replaces() {
    var cluster = ModelCluster()
    cluster.down = [2]
    cluster.run(seconds: 15)
    #expect(cluster.steps.isEmpty)
    cluster.run(seconds: 60)
    #expect(cluster.steps == Self.replacement && cluster.alerts == 0)
  }

  @Test("Nothing happens until the decision is committed")
  func commitsFirst() {
    var cluster = ModelCluster()
    cluster.down = [2]
    cluster.commitsDecisions = false
    cluster.run(seconds: 200)
    #expect(cluster.steps.isEmpty)
  }

  @Test("A new loop finishes a replacement from any step", arguments: 1...2)
  func resumes(after steps: Int) {
    var cluster = ModelCluster()
    cluster.down = [2]
    cluster.run(seconds: 60, stepLimit: steps)
    cluster.restartHealer()
    cluster.run(seconds: 60)
    #expect(cluster.steps == Self.replacement)
  }

  @Test("A learner is not promoted until it has caught up, and is given up if it dies")
  func learner() {
    var cluster = ModelCluster()
    cluster.down = [2]
    cluster.behind = [3]
    cluster.run(seconds: 40)
    #expect(cluster.steps == ["add n4"])
    cluster.down.insert(3)
    cluster.run(seconds: 30)
    #expect(cluster.steps == ["add n4", "remove n4", "add n5", "promote n5", "remove n3"])
  }

  @Test("Without a spare, the loop restarts the voter and alerts, but does not shrink the cluster")
  func noSpare() {
    var cluster = ModelCluster(spares: 0)
    cluster.down = [2]
    cluster.run(seconds: 100)
    #expect(cluster.steps == Array(repeating: "restart n3", count: 4) && cluster.alerts == 1)
  }

  @Test("Without a quorum, the loop only alerts")
  func noQuorum() {
    var cluster = ModelCluster()
    cluster.down = [1, 2]
    cluster.run(seconds: 100)
    #expect(cluster.steps.isEmpty && cluster.alerts == 1)
  }

  @Test("A replacement stays in its zone, and never gives another zone the majority")
  func zones() {
    var cluster = ModelCluster(zones: ["a", "b", "c", "a", "c"])
    cluster.down = [2, 4]
    cluster.run(seconds: 40)
    #expect(!cluster.steps.contains("add n4"))
    cluster.down = [2]
    cluster.run(seconds: 20)
    #expect(cluster.steps.suffix(3) == ["add n5", "promote n5", "remove n3"])
  }

  @Test("A voter that an operator has just removed does not return because the other spare is slower")
  func removedByOperator() {
    var cluster = ModelCluster(spares: 1)
    cluster.sensors[3] = [.roundTrip: 0.05]
    cluster.run(seconds: 2)
    cluster.roles[1] = .spare
    cluster.run(seconds: 30)
    #expect(cluster.steps == ["add n4", "promote n4"])
  }

  @Test("A voter gets three times as long to return during a rolling restart")
  func rollingRestart() {
    var cluster = ModelCluster()
    cluster.down = [1]
    cluster.run(seconds: 12)
    cluster.incarnations[1] = 1
    cluster.down = [2]
    cluster.run(seconds: 44)
    #expect(cluster.steps.isEmpty && cluster.alerts == 0)
    cluster.run(seconds: 6)
    #expect(cluster.steps == Self.replacement)
  }

  @Test("A brief restart of another voter does not delay a replacement")
  func briefRestart() {
    var cluster = ModelCluster()
    cluster.run(seconds: 2)
    cluster.incarnations[1] = 1
    cluster.down = [2]
    cluster.run(seconds: 20)
    #expect(cluster.steps == Self.replacement)
  }

  @Test("A spare that was in a crash loop is used once it has been stable for a while")
  func probation() {
    var cluster = ModelCluster(spares: 1)
    cluster.down = [2]
    for incarnation: UInt64 in 0...5 {
      cluster.incarnations[3] = incarnation
      cluster.run(seconds: 1)
    }
    cluster.run(seconds: 25)
    #expect(!cluster.steps.contains("add n4"))
    cluster.run(seconds: 15)
    #expect(Array(cluster.steps.suffix(3)) == Self.replacement)
  }

  @Test("A symptom that all voters share replaces nobody")
  func commonCause() {
    var cluster = ModelCluster()
    for node in 0..<3 { cluster.sensors[node] = [.syncTime: 0.5] }
    cluster.run(seconds: 60)
    #expect(cluster.steps.isEmpty && cluster.alerts == 3)
  }

  @Test("Leadership transfers back off if the slowness moves with the leader")
  func backsOff() {
    var cluster = ModelCluster()
    for _ in 0..<100 {
      for node in 0..<3 { cluster.sensors[node] = [.roundTrip: node == cluster.leader ? 0.1 : 0.01] }
      cluster.run(seconds: 1)
    }
    #expect(cluster.steps.count == 4)
  }

  @Test("A planner's unsafe request is refused, and reported once")
  func unsafePlanner() {
    var cluster = ModelCluster { $0.loop.policy = Policy(Insistent(remediation: .remove)) }
    cluster.down = [2]
    cluster.run(seconds: 60)
    #expect(cluster.steps.isEmpty && cluster.refusals == ["the cluster would have fewer than 3 voters"])
  }

  @Test("A controller cannot restart a voter that the quorum needs")
  func unsafeController() {
    var cluster = ModelCluster { $0.loop.policy = Policy(RestartsSecondNode()) }
    cluster.down = [2]
    cluster.run(seconds: 3)
    #expect(cluster.steps.isEmpty && cluster.refusals.first == "the other voters would not be a quorum")
  }
}
