import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

/// Links, timers and disks keep their guarantees under every scheduler.
@Suite("Schedulers in a simulation")
struct WorldScheduleTests {
  static let plans: [SchedulePlan] = [.earliest, .priorities(depth: 20, window: .milliseconds(20))]

  private static func harness(
    _ probes: [Probe], _ plan: SchedulePlan, _ seed: UInt64, network: LinkProfile, faults: [PlannedFault] = [],
    shuffles: Bool = false
  ) -> ProbeHarness {
    ProbeHarness(
      probes, seed: seed, network: network, faults: faults, ties: shuffles, schedule: plan,
      duration: .seconds(1))
  }

  @Test(
    "A stream delivers messages in order, even through pauses and holding partitions", .slow,
    arguments: plans, [false, true])
  func streams(_ plan: SchedulePlan, _ shuffles: Bool) {
    let faults = [
      PlannedFault.once(1, at: .milliseconds(100), for: .milliseconds(50), .pause(hosts(2))),
      PlannedFault.once(
        2, at: .milliseconds(200), for: .milliseconds(50), .partition(.isolate(hosts(2)), hold: true)),
      PlannedFault.once(
        3, at: .milliseconds(300), for: .milliseconds(50), .slow(hosts(2), each: .constant(.milliseconds(2)))),
    ]
    for seed in 1...20 as ClosedRange<UInt64> {
      var harness = Self.harness(
        [
          Probe(stream(to: 2, count: 400, every: .milliseconds(1))),
          Probe((0..<400).map { (.milliseconds(Int64($0)), .send(1_000 + UInt64($0), to: 2)) }), Probe(),
        ], plan, seed, network: .stream(.uniform(.milliseconds(1), .milliseconds(9))), faults: faults,
        shuffles: shuffles)
      harness.run(for: .seconds(2))
      #expect(harness[2].numbers.filter { $0 < 1_000 } == Array(0..<400))
      #expect(harness[2].numbers.filter { $0 >= 1_000 } == Array(1_000..<1_400))
    }
  }

  @Test("No message arrives before its latency has passed, or later than the window allows", arguments: plans)
  func latency(_ plan: SchedulePlan) {
    for seed in 1...20 as ClosedRange<UInt64> {
      let sent = (0..<200).map { (at: Nanoseconds.milliseconds(Int64($0)), number: UInt64($0)) }
      var harness = Self.harness(
        [Probe(sent.map { ($0.at, .send($0.number, to: 1)) }), Probe()], plan, seed,
        network: .stream(.constant(.milliseconds(4))))
      harness.run(for: .seconds(2))
      #expect(harness[1].messages.count == 200)
      // The sender's timer and the message may be late, each by the window.
      for message in harness[1].messages {
        let time = message.at - sent[Int(message.number)].at
        #expect(time >= .milliseconds(4))
        if case .priorities = plan { #expect(time <= .milliseconds(44)) }
        if plan == .earliest { #expect(time == .milliseconds(4)) }
      }
    }
  }

  @Test("A timer never fires early, even if its clock changes", .slow, arguments: plans)
  func timers(_ plan: SchedulePlan) {
    var faults: [PlannedFault] = []
    for number in 0..<20 as Range<Int64> {
      let change: ClockChange = number % 2 == 0 ? .drift(-200_000) : .freeze
      let at = Nanoseconds.milliseconds(37 * number)
      faults.append(.once(UInt32(number + 1), at: at, for: .milliseconds(11), .clock(hosts(0), change)))
    }
    for seed in 1...20 as ClosedRange<UInt64> {
      var probe = Probe()
      probe.readyAt = .milliseconds(300)
      var harness = Self.harness(
        [probe, Probe(stream(to: 0, count: 900, every: .milliseconds(1)))], plan, seed,
        network: .stream(.constant(.milliseconds(1))), faults: faults)
      while !harness[0].isReady, harness.simulation.now < .zero + .seconds(1) {
        harness.run(for: .microseconds(100))
      }
      let heard = harness[0].lines.count
      #expect(harness[0].isReady && (harness[0].lines.last?.at ?? .zero) <= .milliseconds(351))
      while harness[0].lines.count == heard { harness.run(for: .microseconds(100)) }
      // The next input shows the clock after the timer has fired.
      #expect((harness[0].lines.last?.at ?? .zero) >= .milliseconds(300))
    }
  }

  @Test("A message that waits for a write is sent once the write is durable", arguments: plans)
  func writes(_ plan: SchedulePlan) {
    for seed in 1...20 as ClosedRange<UInt64> {
      var script: [(at: Nanoseconds, act: Probe.ScriptAction)] = []
      for number in 1...60 as ClosedRange<UInt64> {
        let at = Nanoseconds.milliseconds(3 * Int64(number))
        script += [(at, .append(number)), (at, .sync(number)), (at, .sendAfter(number, to: 1, after: number))]
      }
      var harness = Self.harness(
        [Probe(script), Probe()], plan, seed, network: .stream(.constant(.milliseconds(1))))
      harness.run(for: .seconds(2))
      #expect(harness[1].numbers == Array(1...60))
      for message in harness[1].messages {
        let written = harness[0].lines.first { $0.heard == .written(message.number) }
        #expect(message.at >= (written?.at ?? .seconds(9)) + .milliseconds(1))
      }
    }
  }

  @Test("Faults begin and end exactly as planned", arguments: plans)
  func faults(_ plan: SchedulePlan) {
    let faults = (1...9).map {
      PlannedFault.once(
        UInt32($0), at: .milliseconds(Int64(50 * $0)), for: .milliseconds(7),
        .partition(.isolate(hosts(0)), hold: false))
    }
    var harness = Self.harness(
      [Probe(stream(to: 1, count: 500, every: .milliseconds(1))), Probe()], plan, 4,
      network: .datagram(.uniform(.milliseconds(1), .milliseconds(9))), faults: faults)
    harness.run(for: .seconds(2))
    for (number, record) in harness.simulation.recording().faults.enumerated() {
      let at = Instant.zero + .milliseconds(Int64(50 * (number + 1)))
      #expect(record.occurrences.map(\.from) == [at] && record.occurrences.map(\.until) == [at + .milliseconds(7)])
    }
  }

  @Test("A fork continues like the original", arguments: plans)
  func forks(_ plan: SchedulePlan) {
    let probes = [Probe(stream(to: 1, count: 500, every: .milliseconds(1))), Probe()]
    let network = LinkProfile.stream(.uniform(.milliseconds(1), .milliseconds(9)))
    var original = Self.harness(probes, plan, 9, network: network)
    original.run(for: .milliseconds(203))
    var fork = original
    fork.run(for: .seconds(1))
    original.run(for: .milliseconds(100))
    original.run(for: .milliseconds(900))
    #expect(fork.simulation.digest == original.simulation.digest)
    var whole = Self.harness(probes, plan, 9, network: network)
    whole.run(for: .milliseconds(1_203))
    #expect(whole.simulation.digest == original.simulation.digest)
  }
}
