import FaultlineControlLoop
import FaultlinePrimitives
import Testing

@Suite("Remedies")
struct RemedyTests {
  private func escalations(_ stage: StandardStage) -> [Int] {
    stage.reports.compactMap { report in
      guard case .escalated(_, let level) = report else { return nil }
      return level
    }
  }

  private func ill(_ settings: LoopSettings = .brisk) -> StandardStage {
    var stage = StandardStage(settings)
    stage.levels = [cpu: 990_000]
    return stage
  }

  @Test("A successful remedy closes the incident, and its result is reported")
  func heals() {
    var stage = ill()
    stage.effect = { stage, _, _ in stage.levels = [cpu: 100_000, service: 1_000_000] }
    stage.run(for: s(10))
    #expect(stage.actions == [.restart] && stage.closed == [.runaway] && stage.loop.mode == .healthy)
    let checked = stage.reports.filter { if case .checked = $0 { true } else { false } }
    // It began with the second breach and ended after two samples below the limit.
    #expect(checked == [.checked(.runaway, .restart, success: true, took: s(2))])
    #expect(stage.count { if case .changedMode = $0 { true } else { false } } == 4)
  }

  @Test("A completed action does not close the incident until the service has recovered")
  func serviceBack() {
    var stage = ill()
    stage.levels[service] = 600_000
    stage.effect = { stage, remedy, _ in
      stage.levels[cpu] = 100_000
      if remedy == .failover { stage.levels[service] = 950_000 }
    }
    stage.run(for: s(15))
    #expect(stage.actions == [.restart] && stage.closed.isEmpty && stage.loop.mode == .recovering)
    stage.run(for: s(10))
    #expect(stage.actions == [.restart, .failover] && stage.closed == [.runaway])
    #expect(escalations(stage) == [1])
  }

  @Test("Poor service caused by another incident does not keep an incident open")
  func sharedService() {
    var stage = ill()
    stage.levels = [cpu: 990_000, memory: 990_000, service: 300_000]
    stage.answer = { remedy, _, _ in remedy == .restart ? .done : .failed }
    stage.effect = { stage, _, _ in stage.levels[cpu] = 100_000 }
    stage.run(for: s(25))
    #expect(!stage.actions.contains(.failover) && stage.loop.incidents.count == 2)
    stage.levels[memory] = 100_000
    stage.levels[service] = 990_000
    stage.run(for: s(5))
    #expect(stage.loop.incidents.isEmpty && stage.closed.count == 2)
  }

  @Test("An incident closes without any action if its symptom disappears")
  func byItself() {
    var stage = ill(.with(remedies: []))
    stage.run(for: s(3))
    #expect(stage.count { if case .handedOver(_, .exhausted) = $0 { true } else { false } } == 1)
    stage.levels[cpu] = 100_000
    stage.run(for: s(3))
    #expect(stage.closed == [.runaway] && stage.actions.isEmpty)
  }

  @Test("An incident without a completed action closes with its symptom, even if service is poor")
  func byItselfWithoutService() {
    // The only remedy failed and is in its cool-down.
    var stage = ill(.with(remedies: .restart))
    stage.levels[service] = 100_000
    stage.answer = { _, _, _ in .failed }
    stage.run(for: s(8))
    stage.levels[cpu] = 100_000
    stage.run(for: s(3))
    #expect(stage.closed == [.runaway])
  }

  @Test("An action is judged only by samples taken after it")
  func samplesAfter() {
    var stage = ill()
    stage.answer = { _, _, _ in Answer(outcome: .done, after: ms(3_500)) }
    stage.run(for: ms(1_500))
    stage.levels = [cpu: 100_000]
    stage.run(for: s(2))
    stage.levels = [:]
    stage.run(for: s(3))
    #expect(stage.actions == [.restart] && !stage.loop.analyzer.isSymptom(cpu) && stage.closed.isEmpty)
    stage.levels = [cpu: 100_000]
    stage.run(for: s(1))
    #expect(stage.closed == [.runaway])
  }

  @Test("The loop waits for a service sample taken after the action, until the old one is stale")
  func serviceAfter() {
    var stage = ill()
    stage.levels[service] = 990_000
    stage.effect = { stage, _, _ in stage.levels = [cpu: 100_000] }
    stage.run(for: s(5))
    #expect(stage.actions == [.restart] && !stage.loop.analyzer.isSymptom(cpu) && stage.closed.isEmpty)
    stage.run(for: s(2))
    #expect(stage.closed == [.runaway])
  }

  @Test("X12: if the first remedy fails, the next one is tried without waiting for a cool-down")
  func failedFirst() {
    var stage = ill()
    stage.answer = { remedy, _, _ in remedy == .restart ? .failed : .done }
    stage.run(for: s(10))
    #expect(stage.actions == [.restart, .failover])
    let (first, next) = (stage.tries[0].at, stage.tries.first { $0.remedy == .failover }!.at)
    #expect(next - first < s(4) && escalations(stage) == [1])
  }

  @Test("X12: the only remedy is retried when its cool-down ends, without waiting for a cycle")
  func cooldown() {
    var stage = ill(.with(interval: s(300)))
    stage.levels = [memory: 990_000]
    stage.answer = { _, _, _ in .failed }
    stage.cycle()
    stage.now = t(1)
    stage.cycle()
    stage.run(for: s(10))
    #expect(stage.actions == [.restart] && stage.tries.count == 3)
    let ended = stage.log.last { if case .report(.ended) = $0.order { true } else { false } }!.at
    #expect(stage.loop.nextWake == ended + s(30) && stage.nextCycle == t(301))
    stage.run(for: s(60))
    #expect(stage.tries[3].at == ended + s(30) && stage.tries[3].attempt == 1)
  }

  @Test("A remedy's cool-down does not delay the same remedy for another subject")
  func cooldownElsewhere() {
    var stage = StandardStage()
    stage.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0, loss(4): 0, loss(5): 0]
    stage.run(for: s(3))
    stage.levels[loss(2)] = 300_000
    stage.run(for: s(3))
    #expect(stage.actions == [.reroute, .reroute])
  }

  @Test("If a remedy is refused, the next one is tried at once, and the refused one not again")
  func refused() {
    var stage = ill()
    stage.answer = { remedy, _, _ in remedy == .restart ? .refused : .done }
    stage.run(for: s(100))
    #expect(stage.actions == [.restart, .failover, .failover])
    #expect(stage.tries[1].at - stage.tries[0].at == ms(10))
    let isRefusalChecked = stage.reports.contains {
      if case .checked(_, .restart, _, _) = $0 { true } else { false }
    }
    #expect(!isRefusalChecked)
  }

  @Test("A refused remedy has no cool-down for other incidents")
  func refusedElsewhere() {
    var stage = ill()
    stage.answer = { remedy, _, _ in remedy == .restart ? .refused : nil }
    stage.run(for: s(2))
    stage.levels[memory] = 990_000
    stage.run(for: s(2))
    #expect(stage.actions == [.restart, .failover, .restart])
  }

  @Test("After two failed tries of each remedy the loop notifies once and retries after 120 s")
  func exhaustion() {
    var stage = ill()
    stage.run(for: s(75))
    #expect(stage.actions == [.restart, .failover, .restart, .failover])
    #expect(escalations(stage) == [1, 2, 3, 4])
    #expect(stage.count { if case .handedOver(_, .exhausted) = $0 { true } else { false } } == 1)
    guard case .exhausted(let since) = stage.loop.incidents[0].state else {
      Issue.record("not exhausted: \(stage.loop.incidents)")
      return
    }
    stage.run(for: s(170))
    #expect(stage.actions.count == 6 && stage.tries[4].at == since + s(120))
    #expect(stage.count { if case .handedOver(_, .exhausted) = $0 { true } else { false } } == 1)
    #expect(stage.loop.incidents.count == 1)
    stage.levels[cpu] = 100_000
    stage.run(for: s(20))
    #expect(stage.closed == [.runaway])
  }

  @Test("An exhausted incident closes when its symptom is gone, even if service is poor")
  func exhaustedCloses() {
    var stage = ill(.with(remedies: .restart))
    stage.levels[service] = 100_000
    stage.run(for: s(100))
    #expect(stage.actions.count == 2)
    stage.levels[cpu] = 100_000
    stage.run(for: s(3))
    #expect(stage.closed == [.runaway])
  }

  @Test("A rerouted lossy link is contained: the reroute stays in force until the link recovers")
  func contained() {
    var stage = StandardStage()
    stage.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0, service: 800_000]
    stage.effect = { stage, _, _ in stage.levels[service] = 990_000 }
    stage.run(for: s(300))
    #expect(stage.actions == [.reroute] && stage.closed.isEmpty && stage.revoked.isEmpty)
    #expect(stage.count { if case .contained(_, .linkLoss, n(1), _) = $0 { true } else { false } } == 1)
    #expect(stage.loop.mode == .degraded)
    stage.levels[loss(1)] = 0
    stage.run(for: s(3))
    #expect(stage.closed == [.linkLoss] && stage.revoked == [.reroute])
  }

  @Test("A reroute that does not help is tried again and then given up")
  func notContained() {
    var stage = StandardStage()
    stage.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0, service: 800_000]
    stage.run(for: s(100))
    #expect(stage.actions == [.reroute, .reroute] && escalations(stage) == [1, 2])
  }

  @Test("Two contained links are rerouted again, one after the other, if the service degrades")
  func containedNoMore() {
    var stage = StandardStage()
    for peer in UInt32(1)...5 { stage.levels[loss(peer)] = peer < 3 ? 300_000 : 0 }
    stage.levels[service] = 990_000
    stage.run(for: s(60))
    #expect(stage.actions == [.reroute, .reroute] && stage.loop.mode == .degraded)
    stage.levels[service] = 500_000
    stage.run(for: s(3))
    #expect(stage.actions.count == 3)
    stage.run(for: s(200))
    // Neither incident blocks the other.
    #expect(stage.count { if case .handedOver(_, .exhausted) = $0 { true } else { false } } == 2)
  }

  @Test("A reroute is not considered failed while another incident may explain the poor service")
  func innocentWay() {
    var stage = StandardStage()
    stage.levels = [loss(1): 300_000, loss(2): 0, loss(3): 0, memory: 990_000, service: 500_000]
    stage.answer = { remedy, _, _ in remedy == .reroute ? .done : .failed }
    stage.run(for: s(25))
    #expect(stage.actions.count { $0 == .reroute } == 1)
  }

  @Test("A throttle is revoked once when its incident closes")
  func revoked() {
    var stage = StandardStage()
    stage.levels = [cpu: 990_000, ownCPU: 990_000]
    stage.effect = { stage, _, _ in stage.levels = [cpu: 500_000, ownCPU: 500_000] }
    stage.run(for: s(20))
    #expect(stage.actions == [.throttle] && stage.revoked == [.throttle])
  }

  @Test("Loss and latency incidents of one link share one reroute, revoked when both have closed")
  func shared() {
    var stage = StandardStage()
    stage.levels = [loss(1): 0, latency(1): 1_000_000, loss(2): 0, loss(3): 0, service: 990_000]
    stage.run(for: s(10))
    stage.levels[loss(1)] = 300_000
    stage.levels[latency(1)] = 300_000_000
    stage.run(for: s(60))
    #expect(stage.causes.count == 2 && stage.actions == [.reroute])
    stage.levels[loss(1)] = 0
    stage.run(for: s(5))
    #expect(stage.closed == [.linkLoss] && stage.revoked.isEmpty)
    stage.levels[latency(1)] = 1_000_000
    stage.run(for: s(5))
    #expect(stage.closed == [.linkLoss, .linkLatency] && stage.revoked == [.reroute])
  }

  @Test("A quarantined node gets no further remedies and is released when it has recovered")
  func quarantine() {
    var stage = StandardStage()
    stage.levels = [loss(1): 300_000, loss(2): 300_000, cpu: 100_000, service: 500_000]
    stage.effect = { stage, remedy, _ in stage.context.isOutOfService = remedy == .quarantine }
    stage.run(for: s(120))
    #expect(stage.actions == [.quarantine] && stage.loop.mode == .degraded)
    stage.levels = [loss(1): 0, loss(2): 0, cpu: 100_000]
    stage.run(for: s(60))
    #expect(stage.actions == [.quarantine, .release] && stage.loop.mode == .healthy)
  }

  @Test("Disabled remedies are skipped")
  func switchedOff() {
    var stage = ill(.with(remedies: .failover))
    stage.run(for: s(10))
    #expect(stage.actions == [.failover])
  }
}
