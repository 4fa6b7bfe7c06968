import FaultlineControlLoop
import FaultlinePrimitives
import Testing

@Suite("Causes")
struct CauseTests {
  @Test("X10: simultaneous CPU saturation and link loss are both diagnosed and both acted on")
  func twoAtOnce() {
    var harness = DefaultHarness()
    harness.levels = [cpu: 949_999, ownCPU: 900_000, loss(1): 500_000, loss(2): 0, loss(3): 0]
    harness.run(for: s(2))
    #expect(harness.causes == [.cpuSaturation, .linkLoss])
    #expect(harness.actions.prefix(2) == [.throttle, .reroute])
    #expect(harness.loop.incidents.map(\.severity) == [499_990, 473_684])
  }

  @Test(
    "High CPU load is saturation if at least 60 % of it is the node's own work, else a runaway",
    arguments: zip(
      [950_000, 570_000, 569_999, 0], [.cpuSaturation, .cpuSaturation, .runaway, .runaway] as [Cause]))
  func load(own: Int64, cause: Cause) {
    var harness = DefaultHarness()
    harness.levels = [cpu: 950_000, ownCPU: own]
    harness.run(for: s(2))
    #expect(harness.causes == [cause])
  }

  @Test("The CPU load diagnosis changes only if the share of own work falls clearly below the limit")
  func loadHysteresis() {
    var harness = DefaultHarness(.with(remediations: []))
    harness.levels = [cpu: 950_000, ownCPU: 600_000]
    harness.run(for: s(2))
    harness.levels[ownCPU] = 500_000
    harness.run(for: s(5))
    harness.levels[ownCPU] = nil
    harness.run(for: s(20))
    #expect(harness.causes == [.cpuSaturation])
    harness.levels[ownCPU] = 100_000
    harness.run(for: s(2))
    #expect(harness.causes == [.cpuSaturation, .runaway] && harness.closed.isEmpty)
    #expect(harness.loop.incidents.map(\.cause) == [.runaway])
  }

  @Test("If half of its links are faulty, the node is diagnosed as degraded instead of the links")
  func links() {
    var harness = DefaultHarness(.with(remediations: []))
    for peer in UInt32(1)...4 { harness.levels[loss(peer)] = 0 }
    harness.levels[latency(1)] = 1_000_000
    harness.run(for: s(10))
    harness.levels[loss(1)] = 300_000
    harness.run(for: s(3))
    #expect(harness.causes == [.linkLoss] && harness.loop.incidents[0].subject == n(1))
    harness.levels[loss(2)] = 300_000
    harness.run(for: s(3))
    #expect(harness.causes == [.linkLoss, .nodeDegraded])
    #expect(harness.loop.incidents.map(\.cause) == [.nodeDegraded] && harness.loop.mode == .critical)
    #expect(harness.loop.incidents[0].symptoms == [loss(1), loss(2)])
    #expect(harness.count { if case .withdrawn(_, .linkLoss, n(1)) = $0 { true } else { false } } == 1)
    // One link recovers: the node diagnosis is withdrawn, and the other link remains.
    harness.levels[loss(1)] = 0
    harness.run(for: s(3))
    #expect(harness.loop.incidents.map(\.cause) == [.linkLoss] && harness.loop.incidents[0].subject == n(2))
  }

  @Test("A single faulty link never counts as a degraded node")
  func singleLink() {
    var harness = DefaultHarness()
    harness.levels[loss(1)] = 900_000
    harness.run(for: s(3))
    #expect(harness.causes == [.linkLoss])
  }

  @Test("A link is counted once even if one of its metrics is missing")
  func countedOnce() {
    var harness = DefaultHarness(.with(remediations: []))
    for peer in UInt32(1)...4 { harness.levels[latency(peer)] = 1_000_000 }
    harness.run(for: s(5))
    harness.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0]
    harness.run(for: s(60))
    #expect(harness.causes == [.linkLoss])
  }

  @Test("Links to dead neighbors do not make a node degraded")
  func deadNeighbors() {
    var harness = DefaultHarness()
    for peer in UInt32(1)...3 { harness.levels[loss(peer)] = peer == 3 ? 0 : 1_000_000 }
    for peer in UInt32(1)...2 { harness.loop.observe(Sample(liveness(peer), 0, at: .zero)) }
    harness.run(for: s(3))
    #expect(harness.causes == [.linkLoss, .linkLoss])
  }

  @Test("A full queue or unexplained slow responses are diagnosed as CPU saturation")
  func demand() {
    var harness = DefaultHarness(.with(remediations: []))
    harness.levels[queue] = 810_000
    harness.run(for: s(3))
    #expect(harness.causes == [.cpuSaturation])
    var slow = DefaultHarness(.with(remediations: []))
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
    var harness = DefaultHarness()
    harness.loop.observe(Sample(liveness(5), 0, at: .zero))
    harness.run(for: s(3))
    #expect(harness.causes.isEmpty && harness.loop.mode == .healthy)
    harness.context.isDecider = true
    harness.run(for: s(2))
    #expect(harness.causes == [.nodeDown] && harness.actions == [.failover] && harness.loop.mode == .recovering)
    harness.context.isDecider = false
    harness.run(for: s(2))
    #expect(harness.loop.incidents.isEmpty && harness.closed.isEmpty)
    #expect(harness.count { if case .withdrawn(_, .nodeDown, n(5)) = $0 { true } else { false } } == 1)
  }

  @Test("A node never diagnoses itself as dead")
  func ownLiveness() {
    var harness = DefaultHarness()
    harness.context.isDecider = true
    harness.loop.observe(Sample(Series(.liveness, me), 0, at: .zero))
    harness.run(for: s(3))
    #expect(harness.causes.isEmpty)
  }

  @Test("A dead peer's incident closes only when its failover is confirmed")
  func failoverConfirmed() {
    var harness = DefaultHarness()
    harness.context.isDecider = true
    harness.loop.observe(Sample(liveness(5), 0, at: .zero))
    harness.run(for: s(5))
    #expect(harness.actions == [.failover] && harness.closed.isEmpty)
    harness.context.outOfService = [n(9), n(5)]
    harness.run(for: s(2))
    #expect(harness.closed == [.nodeDown] && harness.loop.incidents.isEmpty)
    // The peer is not diagnosed again while it is out of service.
    harness.run(for: s(60))
    #expect(harness.causes == [.nodeDown] && harness.actions == [.failover])
  }

  @Test("An unconfirmed failover leads to a restart; a peer that returns closes the incident")
  func failoverUnconfirmed() {
    var harness = DefaultHarness()
    harness.context.isDecider = true
    harness.loop.observe(Sample(liveness(5), 0, at: .zero))
    harness.run(for: s(17))
    #expect(harness.actions == [.failover, .restart])
    harness.loop.observe(Sample(liveness(5), 1, at: harness.now))
    harness.run(for: s(2))
    #expect(harness.closed == [.nodeDown] && harness.loop.mode == .healthy)
  }

  @Test("A healthy node returns to service after 10 s; each relapse doubles the wait, up to 80 s")
  func recovery() {
    var harness = DefaultHarness()
    harness.levels[cpu] = 100_000
    harness.effect = { harness, remediation, _ in
      if remediation == .release { harness.context.isOutOfService = false }
    }
    var waits: [Int64] = []
    for _ in 0..<6 {
      harness.context.isOutOfService = true
      let start = harness.now
      let released = harness.actions.count
      while harness.actions.count == released { harness.run(for: s(1)) }
      waits.append((harness.now - start).count / 1_000_000_000)
      // Longer than the cooldown of a release.
      harness.run(for: s(40))
      #expect(!harness.context.isOutOfService && harness.loop.incidents.isEmpty)
    }
    #expect(zip(waits, [10, 20, 40, 80, 80, 80]).allSatisfy { abs($0 - $1) <= 1 }, "\(waits)")
    #expect(Set(harness.causes) == [.recovered] && Set(harness.closed) == [.recovered])
  }

  @Test("A node out of service is not released if it is unhealthy or has no measurements")
  func notRecovered() {
    var harness = DefaultHarness(.with(remediations: .release))
    harness.context.isOutOfService = true
    harness.run(for: s(60))
    #expect(harness.causes.isEmpty)
    harness.levels[memory] = 990_000
    harness.run(for: s(60))
    #expect(harness.actions.isEmpty)
  }
}
