import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Flapping links and rolling restarts")
struct TurnTests {
  static func milliseconds(_ instant: Instant) -> Int64 { (instant - .zero).count / 1_000_000 }

  // MARK: Flapping

  static func flapping(
    _ flap: Flap, hold: Bool = false, for time: Int64 = 300, seed: UInt64 = 1, more: [PlannedFault] = []
  ) -> ProbeHarness {
    let fault = PlannedFault.once(
      at: .milliseconds(100), for: .milliseconds(time),
      .partition(.oneWay(from: hosts(0), to: hosts(1)), hold: hold, flap: flap))
    // One message every 10 ms from 5 ms on, with 1 ms of latency.
    let sender = Probe(stream(to: 1, count: 60, every: .milliseconds(10), first: .milliseconds(5)))
    var harness = ProbeHarness([sender, Probe()], seed: seed, faults: [fault] + more)
    harness.run(for: .seconds(1))
    return harness
  }

  static let regular = Flap(up: .constant(.milliseconds(60)), down: .constant(.milliseconds(40)))

  @Test("A flapping link is down first, then alternates, and is up after the fault")
  func dutyCycle() {
    let harness = Self.flapping(Self.regular)
    // Down from 100 to 140, from 200 to 240 and from 300 to 340 ms.
    let lost = Set((10..<14).map(UInt64.init) + (20..<24).map(UInt64.init) + (30..<34).map(UInt64.init))
    #expect(harness[1].numbers == (0..<60).filter { !lost.contains($0) })
    #expect(harness.record(0).effects[FaultRecord.Effect.messagesCut.rawValue] == 12)
  }

  @Test("A flapping link that is down when the fault ends comes up again", arguments: [220, 250] as [Int64])
  func endsDown(for time: Int64) {
    let harness = Self.flapping(Self.regular, for: time)
    #expect(harness[1].numbers.suffix(26) == Array(34..<60))
    #expect(harness.record(0).occurrences[0].until == .zero + .milliseconds(100 + time))
  }

  @Test("A flapping link that holds messages delivers them each time it comes up")
  func holds() {
    let harness = Self.flapping(Self.regular, hold: true)
    #expect(harness[1].numbers == Array(0..<60))
    #expect(harness[1].messages[10...13].allSatisfy { $0.at == .milliseconds(140) })
    #expect(harness.record(0).effects[FaultRecord.Effect.messagesHeld.rawValue] == 12)
  }

  @Test("Messages that another partition drops while a flapping link is up are attributed to that partition")
  func credit() {
    let cut = PlannedFault.once(
      2, at: .milliseconds(140), for: .milliseconds(60), .partition(.isolate(hosts(0)), hold: false))
    let harness = Self.flapping(Self.regular, more: [cut])
    #expect(harness.record(0).effects[FaultRecord.Effect.messagesCut.rawValue] == 12)
    #expect(harness.record(1).effects[FaultRecord.Effect.messagesCut.rawValue] == 6)
  }

  @Test("Random flapping is determined by the seed, and a link first used while up is open")
  func randomized() {
    let flap = Flap(
      up: .uniform(.milliseconds(20), .milliseconds(80)), down: .uniform(.milliseconds(20), .milliseconds(80)))
    #expect(Self.flapping(flap)[1].numbers == Self.flapping(flap)[1].numbers)
    #expect(Set((1...20).map { Self.flapping(flap, seed: $0)[1].numbers }).count > 10)
    let fault = PlannedFault.once(
      at: .milliseconds(100), for: .milliseconds(300),
      .partition(.isolate(hosts(0)), hold: false, flap: Self.regular))
    var harness = ProbeHarness(
      [Probe([(.milliseconds(150), .send(1, to: 1)), (.milliseconds(210), .send(2, to: 1))]), Probe()],
      faults: [fault])
    harness.run(for: .seconds(1))
    #expect(harness[1].numbers == [1])
  }

  // MARK: Rolling restarts

  /// Returns the start times of the incarnations of each of three probes, in milliseconds.
  static func incarnations(_ harness: ProbeHarness) -> [[Int64]] {
    (0..<3).map { host in
      harness[host].lines.compactMap { if case .recovered = $0.heard { $0.at.count / 1_000_000 } else { nil } }
    }
  }

  static let round = PlannedFault.once(
    1, at: .milliseconds(100), for: .milliseconds(900),
    .roll(.all, each: .milliseconds(50), between: .milliseconds(100)))

  /// A restarted probe has lost its memory, so only the start of its last incarnation is known.
  @Test("A rolling restart restarts one node after another and ends with the last")
  func rolling() {
    var harness = ProbeHarness([Probe(), Probe(), Probe()], faults: [Self.round])
    harness.run(for: .milliseconds(120))
    #expect((0..<3).map { harness.simulation.isUp($0) } == [false, true, true])
    harness.run(for: .milliseconds(60))
    #expect((0..<3).map { harness.simulation.isUp($0) } == [true, true, true])
    harness.run(for: .milliseconds(90))
    #expect((0..<3).map { harness.simulation.isUp($0) } == [true, false, true])
    harness.run(for: .seconds(1))
    #expect(Self.incarnations(harness) == [[150], [300], [450]])
    #expect(harness.record(0).occurrences.map { $0.until.map(Self.milliseconds) } == [550])
    #expect(harness.record(0).effects[FaultRecord.Effect.processesCrashed.rawValue] == 3)
  }

  @Test("A rolling restart waits until the previous node is up")
  func waits() {
    // The first node crashes again soon after it is up, for 200 ms.
    let crash = PlannedFault.once(2, at: .milliseconds(160), for: .milliseconds(200), .crash(hosts(0)))
    var harness = ProbeHarness([Probe(), Probe(), Probe()], faults: [Self.round, crash])
    harness.run(for: .seconds(2))
    // The second node goes down 100 ms after the last restart of the first.
    #expect(Self.incarnations(harness) == [[360], [510], [660]])
  }

  @Test("A rolling restart does not poll a node that another fault keeps down")
  func waitsQuietly() {
    let crash = PlannedFault.once(2, at: .milliseconds(50), for: .milliseconds(700), .crash(hosts(0)))
    let round = PlannedFault.once(
      1, at: .milliseconds(100), for: .seconds(1), .roll(.all, each: .milliseconds(50), between: Nanoseconds(5)))
    var harness = ProbeHarness([Probe(), Probe(), Probe()], faults: [round, crash])
    harness.run(for: .seconds(2))
    #expect(Self.incarnations(harness) == [[750], [800], [850]])
    #expect(harness.simulation.events < 100)
  }

  @Test("A node that is down when a rolling restart ends early starts again")
  func cutShort() {
    let round = PlannedFault.once(
      1, at: .milliseconds(100), for: .milliseconds(170),
      .roll(.all, each: .milliseconds(50), between: .milliseconds(100)))
    var harness = ProbeHarness([Probe(), Probe(), Probe()], faults: [round])
    harness.run(for: .seconds(1))
    #expect(Self.incarnations(harness) == [[150], [270], [0]])
    #expect(harness.record(0).effects[FaultRecord.Effect.processesCrashed.rawValue] == 2)
  }

  @Test("A fork during flapping and a rolling restart continues like the original")
  func fork() {
    let flap = PlannedFault.once(
      2, at: .milliseconds(100), for: .milliseconds(500), .partition(.halves, hold: false, flap: Self.regular))
    var harness = ProbeHarness(
      (0..<3).map { Probe(stream(to: UInt32(($0 + 1) % 3), count: 90, every: .milliseconds(7))) },
      faults: [Self.round, flap])
    harness.run(for: .milliseconds(222))
    var other = harness
    harness.run(for: .seconds(1))
    other.run(for: .milliseconds(300))
    other.run(for: .milliseconds(700))
    #expect(harness.simulation.digest == other.simulation.digest)
  }
}
