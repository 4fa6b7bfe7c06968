import FaultlineControlLoop
import FaultlinePrimitives
import Testing

@Suite("Remediations")
struct RemediationTests {
  private func escalations(_ harness: DefaultHarness) -> [Int] {
    harness.reports.compactMap { report in
      guard case .escalated(_, let level) = report else { return nil }
      return level
    }
  }

  private func unhealthy(_ settings: LoopSettings = .everySecond) -> DefaultHarness {
    var harness = DefaultHarness(settings)
    harness.levels = [cpu: 990_000]
    return harness
  }

  @Test("A successful remediation closes the incident, and its result is reported")
  func heals() {
    var harness = unhealthy()
    harness.effect = { harness, _, _ in harness.levels = [cpu: 100_000, service: 1_000_000] }
    harness.run(for: s(10))
    #expect(harness.actions == [.restart] && harness.closed == [.runaway] && harness.loop.mode == .healthy)
    let checked = harness.reports.filter { if case .checked = $0 { true } else { false } }
    // The duration runs from the second breach to the second sample below the limit.
    #expect(checked == [.checked(.runaway, .restart, success: true, took: s(2))])
    #expect(harness.count { if case .changedMode = $0 { true } else { false } } == 4)
  }

  @Test("A completed action does not close the incident until the service has recovered")
  func serviceBack() {
    var harness = unhealthy()
    harness.levels[service] = 600_000
    harness.effect = { harness, remediation, _ in
      harness.levels[cpu] = 100_000
      if remediation == .failover { harness.levels[service] = 950_000 }
    }
    harness.run(for: s(15))
    #expect(harness.actions == [.restart] && harness.closed.isEmpty && harness.loop.mode == .recovering)
    harness.run(for: s(10))
    #expect(harness.actions == [.restart, .failover] && harness.closed == [.runaway])
    #expect(escalations(harness) == [1])
  }

  @Test("Poor service caused by another incident does not keep an incident open")
  func sharedService() {
    var harness = unhealthy()
    harness.levels = [cpu: 990_000, memory: 990_000, service: 300_000]
    harness.answer = { remediation, _, _ in remediation == .restart ? .done : .failed }
    harness.effect = { harness, _, _ in harness.levels[cpu] = 100_000 }
    harness.run(for: s(25))
    #expect(!harness.actions.contains(.failover) && harness.loop.incidents.count == 2)
    harness.levels[memory] = 100_000
    harness.levels[service] = 990_000
    harness.run(for: s(5))
    #expect(harness.loop.incidents.isEmpty && harness.closed.count == 2)
  }

  @Test("An incident closes without any action if its symptom disappears")
  func selfResolving() {
    var harness = unhealthy(.with(remediations: []))
    harness.run(for: s(3))
    #expect(harness.count { if case .alerted(_, .exhausted) = $0 { true } else { false } } == 1)
    harness.levels[cpu] = 100_000
    harness.run(for: s(3))
    #expect(harness.closed == [.runaway] && harness.actions.isEmpty)
  }

  @Test("An incident without a completed action closes with its symptom, even if service is poor")
  func selfResolvingWithPoorService() {
    // The only remediation failed and is in its cooldown.
    var harness = unhealthy(.with(remediations: .restart))
    harness.levels[service] = 100_000
    harness.answer = { _, _, _ in .failed }
    harness.run(for: s(8))
    harness.levels[cpu] = 100_000
    harness.run(for: s(3))
    #expect(harness.closed == [.runaway])
  }

  @Test("An action is evaluated only on samples taken after it")
  func samplesAfter() {
    var harness = unhealthy()
    harness.answer = { _, _, _ in ActionResponse(outcome: .done, after: ms(3_500)) }
    harness.run(for: ms(1_500))
    harness.levels = [cpu: 100_000]
    harness.run(for: s(2))
    harness.levels = [:]
    harness.run(for: s(3))
    #expect(harness.actions == [.restart] && !harness.loop.analyzer.isSymptom(cpu) && harness.closed.isEmpty)
    harness.levels = [cpu: 100_000]
    harness.run(for: s(1))
    #expect(harness.closed == [.runaway])
  }

  @Test("The loop waits for a service sample taken after the action, until the old one is stale")
  func serviceAfter() {
    var harness = unhealthy()
    harness.levels[service] = 990_000
    harness.effect = { harness, _, _ in harness.levels = [cpu: 100_000] }
    harness.run(for: s(4))
    #expect(harness.actions == [.restart] && !harness.loop.analyzer.isSymptom(cpu) && harness.closed.isEmpty)
    harness.run(for: s(2))
    #expect(harness.closed == [.runaway])
  }

  @Test("X12: if the first remediation fails, the next one is tried without waiting for a cooldown")
  func failedFirst() {
    var harness = unhealthy()
    harness.answer = { remediation, _, _ in remediation == .restart ? .failed : .done }
    harness.run(for: s(10))
    #expect(harness.actions == [.restart, .failover])
    let (first, next) = (harness.tries[0].at, harness.tries.first { $0.remediation == .failover }!.at)
    #expect(next - first < s(4) && escalations(harness) == [1])
  }

  @Test("X12: the only remediation is retried when its cooldown ends, without waiting for a cycle")
  func cooldown() {
    var harness = unhealthy(.with(interval: s(300)))
    harness.levels = [memory: 990_000]
    harness.answer = { _, _, _ in .failed }
    harness.cycle()
    harness.now = t(1)
    harness.cycle()
    harness.run(for: s(10))
    #expect(harness.actions == [.restart] && harness.tries.count == 3)
    let ended = harness.log.last { if case .report(.ended) = $0.order { true } else { false } }!.at
    #expect(harness.loop.nextWake == ended + s(30) && harness.nextCycle == t(301))
    harness.run(for: s(60))
    #expect(harness.tries[3].at == ended + s(30) && harness.tries[3].attempt == 1)
  }

  @Test("A remediation's cooldown does not delay the same remediation for another subject")
  func cooldownElsewhere() {
    var harness = DefaultHarness()
    harness.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0, loss(4): 0, loss(5): 0]
    harness.run(for: s(3))
    harness.levels[loss(2)] = 300_000
    harness.run(for: s(3))
    #expect(harness.actions == [.reroute, .reroute])
  }

  @Test("A rejected remediation is not retried, and the next one is tried immediately")
  func rejection() {
    var harness = unhealthy()
    harness.answer = { remediation, _, _ in remediation == .restart ? .refused : .done }
    harness.run(for: s(100))
    #expect(harness.actions == [.restart, .failover, .failover])
    #expect(harness.tries[1].at - harness.tries[0].at == ms(10))
    let isRefusalChecked = harness.reports.contains {
      if case .checked(_, .restart, _, _) = $0 { true } else { false }
    }
    #expect(!isRefusalChecked)
  }

  @Test("A rejected remediation has no cooldown for other incidents")
  func rejectedElsewhere() {
    var harness = unhealthy()
    harness.answer = { remediation, _, _ in remediation == .restart ? .refused : nil }
    harness.run(for: s(2))
    harness.levels[memory] = 990_000
    harness.run(for: s(2))
    #expect(harness.actions == [.restart, .failover, .restart])
  }

  @Test("After each remediation fails twice, the loop notifies once and retries after 120 s")
  func exhaustion() {
    var harness = unhealthy()
    harness.run(for: s(75))
    #expect(harness.actions == [.restart, .failover, .restart, .failover])
    #expect(escalations(harness) == [1, 2, 3, 4])
    #expect(harness.count { if case .alerted(_, .exhausted) = $0 { true } else { false } } == 1)
    guard case .exhausted(let since) = harness.loop.incidents[0].state else {
      Issue.record("not exhausted: \(harness.loop.incidents)")
      return
    }
    harness.run(for: s(170))
    #expect(harness.actions.count == 6 && harness.tries[4].at == since + s(120))
    #expect(harness.count { if case .alerted(_, .exhausted) = $0 { true } else { false } } == 1)
    #expect(harness.loop.incidents.count == 1)
    harness.levels[cpu] = 100_000
    harness.run(for: s(20))
    #expect(harness.closed == [.runaway])
  }

  @Test("An exhausted incident closes when its symptom is gone, even if service is poor")
  func exhaustedCloses() {
    var harness = unhealthy(.with(remediations: .restart))
    harness.levels[service] = 100_000
    harness.run(for: s(100))
    #expect(harness.actions.count == 2)
    harness.levels[cpu] = 100_000
    harness.run(for: s(3))
    #expect(harness.closed == [.runaway])
  }

  @Test("A rerouted lossy link is contained: the reroute stays active until the link recovers")
  func contained() {
    var harness = DefaultHarness()
    harness.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0, service: 800_000]
    harness.effect = { harness, _, _ in harness.levels[service] = 990_000 }
    harness.run(for: s(300))
    #expect(harness.actions == [.reroute] && harness.closed.isEmpty && harness.revoked.isEmpty)
    #expect(harness.count { if case .contained(_, .linkLoss, n(1), _) = $0 { true } else { false } } == 1)
    #expect(harness.loop.mode == .degraded)
    harness.levels[loss(1)] = 0
    harness.run(for: s(3))
    #expect(harness.closed == [.linkLoss] && harness.revoked == [.reroute])
  }

  @Test("An ineffective reroute is retried and then abandoned")
  func notContained() {
    var harness = DefaultHarness()
    harness.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0, service: 800_000]
    harness.run(for: s(100))
    #expect(harness.actions == [.reroute, .reroute] && escalations(harness) == [1, 2])
  }

  @Test("Two contained links are rerouted again, one after the other, if the service degrades")
  func containmentLost() {
    var harness = DefaultHarness()
    for peer in UInt32(1)...5 { harness.levels[loss(peer)] = peer < 3 ? 300_000 : 0 }
    harness.levels[service] = 990_000
    harness.run(for: s(60))
    #expect(harness.actions == [.reroute, .reroute] && harness.loop.mode == .degraded)
    harness.levels[service] = 500_000
    harness.run(for: s(3))
    #expect(harness.actions.count == 3)
    harness.run(for: s(200))
    // Neither incident blocks the other.
    #expect(harness.count { if case .alerted(_, .exhausted) = $0 { true } else { false } } == 2)
  }

  @Test("A reroute is not considered failed while another incident may explain the poor service")
  func rerouteNotBlamed() {
    var harness = DefaultHarness()
    harness.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0, memory: 990_000, service: 500_000]
    harness.answer = { remediation, _, _ in remediation == .reroute ? .done : .failed }
    harness.run(for: s(25))
    #expect(harness.actions.count { $0 == .reroute } == 1)
  }

  @Test("A throttle is revoked once when its incident closes")
  func revoked() {
    var harness = DefaultHarness()
    harness.levels = [cpu: 990_000, ownCPU: 990_000]
    harness.effect = { harness, _, _ in harness.levels = [cpu: 500_000, ownCPU: 500_000] }
    harness.run(for: s(20))
    #expect(harness.actions == [.throttle] && harness.revoked == [.throttle])
  }

  @Test("Loss and latency incidents of one link share one reroute, revoked when both have closed")
  func shared() {
    var harness = DefaultHarness()
    harness.levels = [loss(1): 0, latency(1): 1_000_000, loss(2): 0, loss(3): 0, service: 990_000]
    harness.run(for: s(10))
    harness.levels[loss(1)] = 300_000
    harness.levels[latency(1)] = 300_000_000
    harness.run(for: s(60))
    #expect(harness.causes.count == 2 && harness.actions == [.reroute])
    harness.levels[loss(1)] = 0
    harness.run(for: s(5))
    #expect(harness.closed == [.linkLoss] && harness.revoked.isEmpty)
    harness.levels[latency(1)] = 1_000_000
    harness.run(for: s(5))
    #expect(harness.closed == [.linkLoss, .linkLatency] && harness.revoked == [.reroute])
  }

  @Test("A quarantined node gets no further remediations and is released when it has recovered")
  func quarantine() {
    var harness = DefaultHarness()
    harness.levels = [loss(1): 300_000, loss(2): 300_000, cpu: 100_000, service: 500_000]
    harness.effect = { harness, remediation, _ in harness.context.isOutOfService = remediation == .quarantine }
    harness.run(for: s(120))
    #expect(harness.actions == [.quarantine] && harness.loop.mode == .degraded)
    harness.levels = [loss(1): 0, loss(2): 0, cpu: 100_000]
    harness.run(for: s(60))
    #expect(harness.actions == [.quarantine, .release] && harness.loop.mode == .healthy)
  }

  @Test("Disabled remediations are skipped")
  func disabledRemediations() {
    var harness = unhealthy(.with(remediations: .failover))
    harness.run(for: s(10))
    #expect(harness.actions == [.failover])
  }
}
