import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Kinds of faults")
struct FaultKindTests {
  @Test(
    "Added latency stacks with another fault's latency, whichever fault begins first", arguments: [true, false])
  func addedLatency(comesFirst: Bool) {
    var change = LinkChange()
    change.latency = .constant(.milliseconds(5))
    let faults = [
      PlannedFault.once(
        1, at: .milliseconds(comesFirst ? 10 : 20), for: .milliseconds(100),
        .latency(from: hosts(0), to: hosts(1), add: .milliseconds(40))),
      PlannedFault.once(
        2, at: .milliseconds(comesFirst ? 20 : 10), for: .milliseconds(100),
        .link(from: hosts(0), to: hosts(1), change)),
    ]
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 1, every: .milliseconds(1), first: .milliseconds(50))), Probe()], faults: faults)
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [.milliseconds(95)])
    #expect(harness.record(0).hadEffect && harness.record(1).hadEffect)
  }

  @Test("The sum of many added latencies does not overflow")
  func longestLatency() {
    let years = Nanoseconds.seconds(10 * 365 * 86_400)
    let faults = (1...60).map {
      PlannedFault.once(
        $0, at: .milliseconds(1), for: .seconds(1), .latency(from: hosts(0), to: hosts(1), add: years))
    }
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 1, every: .milliseconds(1), first: .milliseconds(50))), Probe()],
      network: .stream(.uniform(.milliseconds(1), .milliseconds(9))), faults: faults)
    harness.run(for: .seconds(10))
    #expect(harness.counts.sent == 1 && harness.counts.delivered == 0)
  }

  @Test("A fault for three random nodes waits until three are up")
  func severalNodes() {
    let faults = [
      PlannedFault.once(1, at: .milliseconds(10), for: .milliseconds(30), .crash(hosts(0, 1))),
      PlannedFault.once(2, at: .milliseconds(20), for: .milliseconds(100), .pause(.several(3))),
    ]
    var harness = ProbeHarness((0..<4).map { _ in Probe() }, faults: faults)
    harness.run(for: .milliseconds(60))
    #expect(harness.record(1).occurrences.map(\.from) == [.zero + .milliseconds(40)])
    #expect(harness.record(1).occurrences.first?.hosts.count == 3)
  }

  @Test("A clock fault that begins while the process is down has an effect after the restart")
  func clockOfADownProcess() {
    let nemesis = PlannedFault.Nemesis(
      every: .constant(.milliseconds(10)), from: .zero, to: .zero + .milliseconds(25),
      branches: [
        .init(action: .crash(hosts(1)), duration: .milliseconds(30)),
        .init(action: .clock(hosts(1), .drift(-100_000)), duration: .milliseconds(100)),
      ])
    var tried = 0
    for seed in 1...20 as ClosedRange<UInt64> {
      let fault = PlannedFault(id: 1, name: "clocks", schedule: .repeating(nemesis))
      var harness = ProbeHarness([Probe(), Probe()], seed: seed, faults: [fault])
      harness.run(for: .milliseconds(90))
      guard harness.record(0).occurrences.map(\.branch) == [0, 1] else { continue }
      tried += 1
      #expect(harness.record(0).effects[FaultRecord.Effect.clocksRead.rawValue] == 1)
    }
    #expect(tried > 0)
  }
}
