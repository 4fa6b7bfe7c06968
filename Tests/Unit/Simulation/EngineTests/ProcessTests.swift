import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Processes")
struct ProcessTests {
  @Test("A crash loses the process's memory, its timers and messages that arrive while it is down")
  func crash() {
    let fault = PlannedFault.once(at: .milliseconds(25), for: .milliseconds(30), .crash(hosts(1)))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 10, every: .milliseconds(10))), Probe([(.milliseconds(40), .send(1, to: 0))])],
      network: .datagram(.constant(.milliseconds(1))), faults: [fault])
    harness.run(for: .milliseconds(93))
    #expect(harness[1].numbers == [6, 7, 8, 9])
    #expect(harness[0].numbers.isEmpty)
    // The timer of the new incarnation, 40 ms after its start at 55 ms.
    harness.run(for: .milliseconds(4))
    #expect(harness[0].messages.map(\.at) == [.milliseconds(96)])
  }

  @Test("A paused process receives its delayed messages and timers in order when it resumes")
  func pause() {
    let fault = PlannedFault.once(at: .milliseconds(15), for: .milliseconds(40), .pause(hosts(1)))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 7, every: .milliseconds(10))), Probe([(.milliseconds(30), .send(9, to: 0))])],
      faults: [fault])
    harness.run(for: .seconds(1))
    #expect(harness[1].numbers == Array(0..<7))
    #expect(harness[1].messages[2...5].allSatisfy { $0.at == .milliseconds(55) })
    #expect(harness[0].messages.map(\.at) == [.milliseconds(56)])
    #expect(harness.record(0).effects[FaultRecord.Effect.inputsDelayed.rawValue] == 5)
  }

  /// Returns a simulation in which the first host sends every 10 ms to the second, which is slow from 15 to 75 ms.
  static func slowed(_ each: Nanoseconds, _ more: [PlannedFault] = []) -> ProbeHarness {
    let slow = PlannedFault.once(
      1, at: .milliseconds(15), for: .milliseconds(60), .slow(hosts(1), each: .constant(each)))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 12, every: .milliseconds(10))), Probe()],
      network: .datagram(.constant(.milliseconds(1))), faults: [slow] + more)
    harness.run(for: .seconds(1))
    return harness
  }

  @Test("A slow process handles one input at a time, and all waiting ones when the fault ends")
  func slow() {
    let harness = Self.slowed(.milliseconds(25))
    #expect(harness[1].numbers == Array(0..<12))
    // The process handles the third message at 21 ms, the fourth at 46 and the fifth at 71; three wait until 75.
    #expect(harness[1].messages[2...8].map(\.at) == [21, 46, 71, 75, 75, 75, 81].map { .milliseconds($0) })
    #expect(harness.record(0).effects[FaultRecord.Effect.inputsDelayed.rawValue] == 5)
  }

  @Test("A slow process has no delay if it handles each input before the next one arrives")
  func slowEnough() {
    let harness = Self.slowed(.milliseconds(9))
    #expect(harness[1].messages.map(\.at) == (0..<12).map { .milliseconds($0 * 10 + 1) })
    #expect(!harness.record(0).hadEffect)
  }

  @Test("A slow process stays slow after a pause, and loses its waiting inputs if it crashes")
  func slowAndMore() {
    let pause = PlannedFault.once(2, at: .milliseconds(30), for: .milliseconds(20), .pause(hosts(1)))
    let paused = Self.slowed(.milliseconds(5), [pause])
    // The messages of 31 and 41 ms are handled one after the other from 50 ms on.
    #expect(paused[1].messages[3...6].map(\.at) == [50, 55, 60, 65].map { .milliseconds($0) })
    let crash = PlannedFault.once(2, at: .milliseconds(40), for: .milliseconds(10), .crash(hosts(1)))
    let crashed = Self.slowed(.milliseconds(25), [crash])
    #expect(crashed[1].messages.map(\.at) == [51, 75, 75, 81, 91, 101, 111].map { .milliseconds($0) })
  }

  @Test("A timer that is set again while it waits for a slow process fires only once")
  func slowTimer() {
    let slow = PlannedFault.once(at: .zero, for: .seconds(1), .slow(hosts(0), each: .constant(.milliseconds(30))))
    var harness = ProbeHarness(
      [Probe((1...5).map { (.milliseconds(10 * $0), .send(UInt64($0), to: 1)) }), Probe()], faults: [slow])
    harness.run(for: .milliseconds(500))
    #expect(harness[1].numbers == [1, 2, 3, 4, 5])
  }

  @Test("A paused process sends no messages, even if the write that they wait for completes")
  func pausedWrite() {
    let slow = DiskChange(sync: .constant(.milliseconds(10)), unsynced: .lost).applied(to: .standard)
    let fault = PlannedFault.once(at: .milliseconds(5), for: .milliseconds(40), .pause(hosts(0)))
    var harness = ProbeHarness(
      [Probe([(.zero, .append(1)), (.zero, .sync(1)), (.zero, .sendAfter(1, to: 1, after: 1))]), Probe()],
      disk: slow,
      faults: [fault])
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [.milliseconds(46)])
  }

  @Test("A process that crashes while paused loses its delayed messages")
  func crashWhilePaused() {
    let pause = PlannedFault.once(1, at: .milliseconds(5), for: .milliseconds(50), .pause(hosts(1)))
    let crash = PlannedFault.once(2, at: .milliseconds(30), for: .milliseconds(5), .crash(hosts(1)))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 8, every: .milliseconds(10))), Probe()],
      network: .datagram(.constant(.milliseconds(1))), faults: [pause, crash])
    harness.run(for: .seconds(1))
    #expect(harness[1].numbers == [4, 5, 6, 7])
  }

  @Test("A process that two faults keep down restarts when the last one ends")
  func overlap() {
    let first = PlannedFault.once(1, at: .milliseconds(10), for: .milliseconds(50), .crash(hosts(0)))
    let second = PlannedFault.once(2, at: .milliseconds(30), for: .milliseconds(90), .crash(.all))
    var harness = ProbeHarness([Probe(), Probe()], faults: [first, second])
    harness.run(for: .milliseconds(119))
    #expect(!harness.simulation.isUp(0))
    harness.run(for: .milliseconds(1))
    #expect(harness.simulation.isUp(0))
    #expect(harness[0].lines.map(\.heard) == [.recovered([], restarts: 1)])
  }

  @Test("A process that exits restarts after the configured delay")
  func exit() {
    var harness = ProbeHarness([Probe([(.milliseconds(7), .exit), (.milliseconds(7), .send(1, to: 1))]), Probe()])
    harness.run(for: .milliseconds(100))
    #expect(!harness.simulation.isUp(0))
    #expect(harness[1].numbers.isEmpty)
    harness.run(for: .milliseconds(7))
    #expect(harness.simulation.isUp(0))
  }

  @Test("A restart fault restarts a running process immediately")
  func restart() {
    let fault = PlannedFault.once(at: .milliseconds(10), for: .zero, .restart(hosts(0)))
    var harness = ProbeHarness([Probe(), Probe()], faults: [fault])
    harness.run(for: .milliseconds(11))
    #expect(harness.simulation.isUp(0))
    #expect(harness[0].lines.map(\.heard) == [.recovered([], restarts: 1)])
    #expect(harness.record(0).hadEffect)
  }
}
