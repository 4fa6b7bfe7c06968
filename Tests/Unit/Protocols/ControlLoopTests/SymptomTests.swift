import FaultlineControlLoop
import FaultlinePrimitives
import Testing

@Suite("Symptoms")
struct SymptomTests {
  @Test("Two breaches in a row begin a symptom; two samples below 90 % of the limit end it")
  func hysteresis() {
    var harness = DefaultHarness(.with(remediations: []))
    let story: [(value: Int64, isIncident: Bool)] = [
      (910_000, false), (890_000, false), (910_000, false), (910_000, true),
      // Neither values between the two limits nor a single low sample end the symptom.
      (850_000, true), (850_000, true), (800_000, true), (850_000, true), (800_000, true), (800_000, false),
      // Values between the limits do not begin a symptom either.
      (890_000, false), (890_000, false),
    ]
    for (step, moment) in story.enumerated() {
      harness.now = t(Int64(step))
      harness.levels[cpu] = moment.value
      harness.cycle()
      #expect(harness.loop.incidents.isEmpty != moment.isIncident, "step \(step)")
    }
    #expect(harness.closed == [.runaway] && harness.actions.isEmpty)
  }

  @Test("A breach is confirmed only by a fresh sample, not by the same one again")
  func onceEach() {
    var harness = DefaultHarness()
    harness.levels[cpu] = 930_000
    harness.cycle()
    harness.levels = [:]
    for second in 1...3 {
      harness.now = t(Int64(second))
      harness.loop.observe(Sample(cpu, 930_000, at: .zero))
      harness.cycle()
    }
    #expect(harness.causes.isEmpty)
    harness.loop.observe(Sample(cpu, 930_000, at: harness.now))
    harness.cycle()
    #expect(harness.causes == [.runaway])
  }

  @Test("Breaches with a gap in the samples between them do not count as consecutive")
  func hole() {
    var harness = DefaultHarness()
    for second in [0, 10, 20] {
      harness.now = t(Int64(second))
      harness.levels[cpu] = 930_000
      harness.cycle()
    }
    #expect(harness.causes.isEmpty)
  }

  @Test("Stale samples neither open nor close an incident")
  func stale() {
    var harness = DefaultHarness()
    harness.answer = { _, _, _ in nil }
    harness.levels = [cpu: 990_000, memory: 700_000]
    harness.run(for: s(2))
    #expect(harness.causes == [.runaway])
    harness.levels = [:]
    harness.run(for: s(600))
    #expect(harness.closed.isEmpty && harness.loop.incidents.count == 1 && harness.causes.count == 1)
    harness.levels = [cpu: 100_000]
    harness.run(for: s(60))
    #expect(harness.closed == [.runaway])
  }

  @Test("An action is not considered failed while samples are missing")
  func staleVerification() {
    var harness = DefaultHarness()
    harness.levels = [cpu: 990_000]
    harness.effect = { harness, _, _ in harness.levels = [:] }
    harness.run(for: s(300))
    #expect(harness.actions == [.restart] && harness.closed.isEmpty)
    harness.levels = [cpu: 990_000]
    harness.run(for: s(30))
    #expect(harness.actions == [.restart, .failover])
  }

  @Test("Latency is compared with its own mean, which does not adapt to a fault")
  func change() {
    var harness = DefaultHarness(.with(remediations: []))
    let link = latency(1)
    for step in 0..<50 {
      harness.now = harness.now + s(1)
      harness.levels[link] = 10_000_000 + Int64(step % 5) * 200_000
      harness.cycle()
    }
    let mean = harness.loop.monitor.reading(of: link)!.mean
    #expect((10_000_000...10_800_000).contains(mean))
    // Less than 20 ms above the mean is not a symptom, regardless of the ratio.
    for value: Int64 in [29_000_000, 29_000_000, 29_000_000] {
      harness.now = harness.now + s(1)
      harness.levels[link] = value
      harness.cycle()
    }
    #expect(harness.causes.isEmpty)
    let former = harness.loop.monitor.reading(of: link)!.mean
    for _ in 0..<500 {
      harness.now = harness.now + s(1)
      harness.levels[link] = 500_000_000
      harness.cycle()
    }
    #expect(harness.causes == [.linkLatency] && harness.closed.isEmpty)
    #expect(harness.loop.monitor.reading(of: link)!.mean == former)
    harness.levels[link] = 10_000_000
    harness.run(for: s(3))
    #expect(harness.closed == [.linkLatency])
  }

  @Test("Learned thresholds lower a limit and never raise it")
  func learnedLimits() {
    let reading = Reading(Sample(cpu, 0, at: .zero))
    var learned = Thresholds()
    learned[.cpu] = 900_000
    #expect(LoopSettings.standard.limit(of: reading, Thresholds()) == 900_000)
    #expect(LoopSettings.standard.limit(of: reading, learned) == 810_000)
    learned[.cpu] = 5_000_000
    #expect(learned[.cpu] == 1_000_000)
    learned[.service] = 900_000
    #expect(learned[.service] == 1_000_000)
  }

  @Test("Removing a series ends its symptom")
  func forgotten() {
    var harness = DefaultHarness(.with(remediations: []))
    harness.levels = [loss(1): 400_000]
    harness.run(for: s(3))
    #expect(harness.causes == [.linkLoss])
    harness.levels = [:]
    harness.loop.forget(loss(1))
    harness.run(for: s(2))
    #expect(harness.closed == [.linkLoss] && harness.loop.monitor.readings.isEmpty)
  }

  @Test("Out-of-range values are clamped and never trap", arguments: ManagedSystem.mesh.metrics)
  func extremes(metric: Metric) {
    var harness = DefaultHarness()
    for subject in [me, n(1), n(.max)] {
      for value in [Int64.min, -1, 0, 1, .max, .max, .max, .max, .max, .max, 0, .max, .max] {
        harness.now = harness.now + s(1)
        harness.loop.observe(Sample(Series(metric, subject), value, at: harness.now))
        harness.cycle()
        let kept = harness.loop.monitor.reading(of: Series(metric, subject))?.value ?? 0
        #expect((0...metric.ceiling).contains(kept))
      }
    }
  }

  @Test("Liveness samples of live peers take no memory")
  func alive() {
    var harness = DefaultHarness()
    for peer in 1...100 { harness.loop.observe(Sample(liveness(UInt32(peer)), 1, at: .zero)) }
    #expect(harness.loop.monitor.readings.isEmpty)
    harness.loop.observe(Sample(liveness(7), 0, at: t(1)))
    #expect(harness.loop.monitor.readings.count == 1)
    harness.loop.observe(Sample(liveness(7), 1, at: t(2)))
    #expect(harness.loop.monitor.readings.isEmpty && !harness.loop.analyzer.isSymptom(liveness(7)))
  }
}
