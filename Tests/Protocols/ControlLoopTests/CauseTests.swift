import FaultlineControlLoop
import FaultlinePrimitives
import Testing

@Suite("Causes")
struct CauseTests {
  @Test("X10: simultaneous CPU saturation and link loss are both diagnosed and both acted on")
  func twoAtOnce() {
    var stage = StandardStage()
    stage.levels = [cpu: 950_000, ownCPU: 900_000, loss(1): 500_000, loss(2): 0, loss(3): 0]
    stage.run(for: s(2))
    #expect(stage.causes == [.cpuSaturation, .linkLoss])
    #expect(stage.actions == [.throttle, .reroute])
    #expect(stage.loop.incidents.map(\.severity) == [500_000, 473_684])
  }

  @Test(
    "High CPU load is saturation if at least 60 % of it is the node's own work, else a runaway",
    arguments: zip(
      [950_000, 570_000, 569_999, 0], [.cpuSaturation, .cpuSaturation, .runaway, .runaway] as [Cause]))
  func load(own: Int64, cause: Cause) {
    var stage = StandardStage()
    stage.levels = [cpu: 950_000, ownCPU: own]
    stage.run(for: s(2))
    #expect(stage.causes == [cause])
  }

  @Test("The CPU load diagnosis changes only if the share of own work falls clearly below the limit")
  func loadHysteresis() {
    var stage = StandardStage(.with(remedies: []))
    stage.levels = [cpu: 950_000, ownCPU: 600_000]
    stage.run(for: s(2))
    stage.levels[ownCPU] = 500_000
    stage.run(for: s(5))
    stage.levels[ownCPU] = nil
    stage.run(for: s(20))
    #expect(stage.causes == [.cpuSaturation])
    stage.levels[ownCPU] = 100_000
    stage.run(for: s(2))
    #expect(stage.causes == [.cpuSaturation, .runaway] && stage.closed.isEmpty)
    #expect(stage.loop.incidents.map(\.cause) == [.runaway])
  }

  @Test("If half of its links are faulty, the node is diagnosed as degraded instead of the links")
  func links() {
    var stage = StandardStage(.with(remedies: []))
    for peer in UInt32(1)...4 { stage.levels[loss(peer)] = 0 }
    stage.levels[latency(1)] = 1_000_000
    stage.run(for: s(10))
    stage.levels[loss(1)] = 300_000
    stage.run(for: s(3))
    #expect(stage.causes == [.linkLoss] && stage.loop.incidents[0].subject == n(1))
    stage.levels[loss(2)] = 300_000
    stage.run(for: s(3))
    #expect(stage.causes == [.linkLoss, .nodeDegraded])
    #expect(stage.loop.incidents.map(\.cause) == [.nodeDegraded] && stage.loop.mode == .critical)
    #expect(stage.loop.incidents[0].symptoms == [loss(1), loss(2)])
    #expect(stage.count { if case .withdrawn(_, .linkLoss, n(1)) = $0 { true } else { false } } == 1)
    // One link recovers: the node diagnosis is withdrawn, and the other link remains.
    stage.levels[loss(1)] = 0
    stage.run(for: s(3))
    #expect(stage.loop.incidents.map(\.cause) == [.linkLoss] && stage.loop.incidents[0].subject == n(2))
  }

  @Test("A single faulty link never counts as a degraded node")
  func singleLink() {
    var stage = StandardStage()
    stage.levels[loss(1)] = 900_000
    stage.run(for: s(3))
    #expect(stage.causes == [.linkLoss])
  }

  @Test("A link is counted once even if one of its metrics is missing")
  func countedOnce() {
    var stage = StandardStage(.with(remedies: []))
    for peer in UInt32(1)...4 { stage.levels[latency(peer)] = 1_000_000 }
    stage.run(for: s(5))
    stage.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0]
    stage.run(for: s(60))
    #expect(stage.causes == [.linkLoss])
  }

  @Test("Links to dead neighbors do not make a node degraded")
  func deadNeighbours() {
    var stage = StandardStage()
    for peer in UInt32(1)...3 { stage.levels[loss(peer)] = peer == 3 ? 0 : 1_000_000 }
    for peer in UInt32(1)...2 { stage.loop.observe(Sample(liveness(peer), 0, at: .zero)) }
    stage.run(for: s(3))
    #expect(stage.causes == [.linkLoss, .linkLoss])
  }

  @Test("A full queue or unexplained slow responses are diagnosed as CPU saturation")
  func demand() {
    var stage = StandardStage(.with(remedies: []))
    stage.levels[queue] = 810_000
    stage.run(for: s(3))
    #expect(stage.causes == [.cpuSaturation])
    var slow = StandardStage(.with(remedies: []))
    let served = Series(.latency, me)
    slow.levels = [served: 5_000_000, loss(1): 0]
    slow.run(for: s(10))
    slow.levels = [served: 300_000_000, loss(1): 0]
    slow.run(for: s(3))
    #expect(slow.causes == [.cpuSaturation])
    slow.levels[loss(1)] = 200_000
    slow.run(for: s(3))
    #expect(slow.loop.incidents.map(\.cause) == [.linkLoss])
  }

  @Test("Only the decider acts on a dead peer, and stops when it is no longer the decider")
  func decider() {
    var stage = StandardStage()
    stage.loop.observe(Sample(liveness(5), 0, at: .zero))
    stage.run(for: s(3))
    #expect(stage.causes.isEmpty && stage.loop.mode == .healthy)
    stage.context.isDecider = true
    stage.run(for: s(2))
    #expect(stage.causes == [.nodeDown] && stage.actions == [.failover] && stage.loop.mode == .recovering)
    stage.context.isDecider = false
    stage.run(for: s(2))
    #expect(stage.loop.incidents.isEmpty && stage.closed.isEmpty)
    #expect(stage.count { if case .withdrawn(_, .nodeDown, n(5)) = $0 { true } else { false } } == 1)
  }

  @Test("A node never diagnoses itself as dead")
  func ownLiveness() {
    var stage = StandardStage()
    stage.context.isDecider = true
    stage.loop.observe(Sample(Series(.liveness, me), 0, at: .zero))
    stage.run(for: s(3))
    #expect(stage.causes.isEmpty)
  }

  @Test("A dead peer's incident closes only when its failover is confirmed")
  func failoverConfirmed() {
    var stage = StandardStage()
    stage.context.isDecider = true
    stage.loop.observe(Sample(liveness(5), 0, at: .zero))
    stage.run(for: s(5))
    #expect(stage.actions == [.failover] && stage.closed.isEmpty)
    stage.context.outOfService = [n(9), n(5)]
    stage.run(for: s(2))
    #expect(stage.closed == [.nodeDown] && stage.loop.incidents.isEmpty)
    // It is not diagnosed again while it is out of service.
    stage.run(for: s(60))
    #expect(stage.causes == [.nodeDown] && stage.actions == [.failover])
  }

  @Test("An unconfirmed failover leads to a restart; a peer that returns closes the incident")
  func failoverUnconfirmed() {
    var stage = StandardStage()
    stage.context.isDecider = true
    stage.loop.observe(Sample(liveness(5), 0, at: .zero))
    stage.run(for: s(17))
    #expect(stage.actions == [.failover, .restart])
    stage.loop.observe(Sample(liveness(5), 1, at: stage.now))
    stage.run(for: s(2))
    #expect(stage.closed == [.nodeDown] && stage.loop.mode == .healthy)
  }

  @Test("A healthy node returns to service after 10 s; each relapse doubles the wait, up to 80 s")
  func recovery() {
    var stage = StandardStage()
    stage.levels[cpu] = 100_000
    stage.effect = { stage, remedy, _ in if remedy == .release { stage.context.isOutOfService = false } }
    var waits: [Int64] = []
    for _ in 0..<6 {
      stage.context.isOutOfService = true
      let start = stage.now
      let released = stage.actions.count
      while stage.actions.count == released { stage.run(for: s(1)) }
      waits.append((stage.now - start).count / 1_000_000_000)
      // Longer than the cool-down of a release.
      stage.run(for: s(40))
      #expect(!stage.context.isOutOfService && stage.loop.incidents.isEmpty)
    }
    #expect(zip(waits, [10, 20, 40, 80, 80, 80]).allSatisfy { abs($0 - $1) <= 1 }, "\(waits)")
    #expect(Set(stage.causes) == [.recovered] && Set(stage.closed) == [.recovered])
  }

  @Test("A node out of service is not released if it is unhealthy or has no measurements")
  func notRecovered() {
    var stage = StandardStage(.with(remedies: .release))
    stage.context.isOutOfService = true
    stage.run(for: s(60))
    #expect(stage.causes.isEmpty)
    stage.levels[memory] = 990_000
    stage.run(for: s(60))
    #expect(stage.actions.isEmpty)
  }
}
