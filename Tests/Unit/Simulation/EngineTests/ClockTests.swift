import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Host clocks")
struct ClockTests {
  static func clock(_ drift: Int64) -> ClockProfile { ClockProfile(slowest: drift, fastest: drift) }

  /// Returns when host 1, whose clock is exact, receives a message that host 0 sends at 100 ms of local time.
  static func arrival(drift: Int64) -> Nanoseconds {
    let sender = Probe([(.milliseconds(100), .send(1, to: 1))])
    var harness = ProbeHarness([sender, Probe()], clocks: [clock(drift), .exact])
    harness.run(for: .seconds(1))
    return harness[1].messages[0].at
  }

  @Test("Timers fire early in true time if the clock runs fast, and late if it runs slow")
  func rates() {
    #expect(Self.arrival(drift: 0) == .milliseconds(101))
    // 100 ms ÷ 1.25 and ÷ 0.5, plus 1 ms of latency.
    #expect(Self.arrival(drift: 250_000) == .milliseconds(81))
    #expect(Self.arrival(drift: -500_000) == .milliseconds(201))
  }

  @Test(
    "In local time, a timer never fires early, and at most 1 ns late",
    arguments: [-500_000, -333_333, -1, 0, 1, 777, 333_333, 500_000] as [Int64])
  func neverEarly(drift: Int64) {
    let times = (1...50).map { Nanoseconds($0 * 1_234_567 + $0 * $0) }
    let probe = Probe(times.map { ($0, .sync(UInt64($0.count))) })
    var harness = ProbeHarness([probe], disk: .immediate, clocks: [Self.clock(drift)])
    harness.run(for: .seconds(1))
    let written = harness[0].lines.compactMap { line in
      if case .written(let time) = line.heard { (due: Nanoseconds(Int64(time)), at: line.at) } else { nil }
    }
    #expect(written.count == 50)
    for each in written { #expect(each.at >= each.due && each.at <= each.due + Nanoseconds(1)) }
  }

  @Test("Each host's clock rate is random within its profile, and reproducible from the seed")
  func randomized() {
    func times(seed: UInt64) -> [Nanoseconds] {
      let probes = (0..<8).map { _ in Probe([(.milliseconds(100), .send(1, to: 8))]) } + [Probe()]
      let clocks = Array(repeating: ClockProfile(slowest: -100_000, fastest: 100_000), count: 8) + [.exact]
      var harness = ProbeHarness(probes, seed: seed, clocks: clocks)
      harness.run(for: .seconds(1))
      return harness[8].messages.map(\.at)
    }
    let first = times(seed: 1)
    #expect(first == times(seed: 1))
    #expect(first != times(seed: 2))
    #expect(Set(first).count > 4)
    for time in first { #expect(time > .milliseconds(91) && time < .milliseconds(113)) }
  }

  @Test("Ten years of clock drift cause no overflow")
  func longRun() {
    let year = Nanoseconds.seconds(31_557_600)
    let probe = Probe([(year * 9, .send(1, to: 1))])
    var harness = ProbeHarness([probe, Probe()], clocks: [Self.clock(499_999), .exact])
    harness.run(for: year * 10)
    #expect(harness[1].messages.count == 1)
  }

  // MARK: Faults

  /// A probe that syncs every 10 ms and thereby records the time of both its clocks.
  static let clockLog = Probe((1...60).map { (.milliseconds(10 * Int64($0)), .sync(UInt64($0))) })

  /// Returns the clock-recording probe after a run with a clock fault from 100 to 300 ms.
  static func clockLog(_ change: ClockChange, profile: ClockProfile = .exact) -> Probe {
    let fault = PlannedFault.once(
      at: .milliseconds(100) + Nanoseconds(1), for: .milliseconds(200), .clock(hosts(0), change))
    var harness = ProbeHarness([clockLog], disk: .immediate, faults: [fault], clocks: [profile])
    harness.run(for: .milliseconds(500))
    #expect(harness.record(0).effects[FaultRecord.Effect.clocksChanged.rawValue] == 1)
    return harness[0]
  }

  @Test("A clock step changes the wall clock permanently and affects no timers", arguments: [5, -5] as [Int64])
  func step(seconds: Int64) {
    let probe = Self.clockLog(.step(.seconds(seconds)))
    let ahead = zip(probe.walls, probe.lines).map { $0 - $1.at }
    #expect(ahead.prefix(11).allSatisfy { $0 == .zero })
    #expect(ahead.dropFirst(11).allSatisfy { $0 == .seconds(seconds) })
    #expect(probe.lines.count == 51)
  }

  @Test("Repeated steps move the wall clock by at most 100 years", arguments: [10, -10] as [Int64])
  func repeatedSteps(years: Int64) {
    let year: Int64 = 31_557_600
    let faults = (1...40).map {
      PlannedFault.once(
        UInt32($0), at: .milliseconds(Int64($0)), for: .milliseconds(1),
        .clock(hosts(0), .step(.seconds(year * years))))
    }
    var harness = ProbeHarness([Self.clockLog], disk: .immediate, faults: faults)
    harness.run(for: .milliseconds(100))
    let ahead = zip(harness[0].walls, harness[0].lines).map { $0 - $1.at }
    #expect(years > 0 ? ahead.last == .seconds(year * 100) : ahead.last.map { $0 < .zero } == true)
  }

  @Test("A slew moves the wall clock ahead until the fault ends, and the offset remains")
  func slew() {
    let probe = Self.clockLog(.slew(100_000))
    let ahead = zip(probe.walls, probe.lines).map { ($0 - $1.at).count / 1_000 }
    #expect(ahead[10] == 0)
    // 10% of 100 ms, then of 200 ms.
    #expect((9_999...10_000).contains(ahead[20]))
    #expect((19_999...20_000).contains(ahead[30]) && (19_999...20_000).contains(ahead[50]))
  }

  @Test("Pending timers are rescheduled when a clock drift begins and when it ends")
  func drift() {
    // 100 ms, then 200 ms at half the rate, then 200 ms.
    let slow = Self.clockLog(.drift(-500_000))
    #expect(slow.lines.count == 1 + 10 + 10 + 20)
    #expect(slow.lines.last?.at == .milliseconds(400))
    let fast = Self.clockLog(.drift(500_000))
    #expect(fast.lines.count == 1 + 10 + 30 + 20)
    // By the host's own clock, every write is on time.
    for (number, line) in fast.lines.dropFirst().enumerated() {
      #expect((0...2).contains((line.at - .milliseconds(10 * Int64(number + 1))).count))
    }
  }

  @Test("A frozen clock fires no timers, and continues from the same time afterward")
  func freeze() {
    let probe = Self.clockLog(.freeze)
    #expect(probe.lines.count == 1 + 10 + 20)
    #expect(zip(probe.walls, probe.lines).allSatisfy { $0 == $1.at })
    #expect(probe.lines.last?.at == .milliseconds(300))
  }

  @Test("A timer set while the clock is frozen fires after the freeze, unless a crash cancels it")
  func frozenTimers() {
    // The crash during the freeze cancels all timers, and the restarted process sets new ones.
    let freeze = PlannedFault.once(1, at: .milliseconds(15), for: .milliseconds(100), .clock(hosts(0), .freeze))
    let crash = PlannedFault.once(2, at: .milliseconds(50), for: .milliseconds(10), .crash(hosts(0)))
    var harness = ProbeHarness([Self.clockLog, Probe()], disk: .immediate, faults: [freeze, crash])
    harness.run(for: .milliseconds(200))
    // The second incarnation starts at 60 ms, when its clock shows 15 ms, and writes from 25 ms on.
    let times = harness[0].lines.map(\.at)
    #expect(times.first == .milliseconds(15) && times.dropFirst().first == .milliseconds(25))
    #expect(times.count == 1 + 8)
  }

  @Test("Each host's wall clock has its own offset within the profile's bounds")
  func offsets() {
    let profile = ClockProfile(slowest: 0, fastest: 0, offset: .seconds(10))
    var harness = ProbeHarness(Array(repeating: Probe(), count: 8), clocks: Array(repeating: profile, count: 8))
    harness.run(for: .milliseconds(1))
    let offsets = (0..<8).map { harness[$0].walls[0] }
    #expect(Set(offsets).count > 4)
    #expect(offsets.allSatisfy { abs($0.count) <= 10_000_000_000 })
  }

  @Test(
    "A step or slew has an effect once the clock is read, and a freeze or drift immediately",
    arguments: [
      (.step(.seconds(5)), 5, false), (.step(.seconds(5)), 15, true), (.slew(1_000), 5, false), (.freeze, 5, true),
      (.drift(1_000), 5, true),
    ] as [(ClockChange, Int64, Bool)])
  func noticed(_ change: ClockChange, lastRead: Int64, _ isNoticed: Bool) {
    let fault = PlannedFault.once(at: .milliseconds(10), for: .milliseconds(20), .clock(hosts(0), change))
    // A probe reads the wall clock at every input.
    let script: [(at: Nanoseconds, act: Probe.ScriptAction)] = [(.milliseconds(lastRead), .sync(1))]
    var harness = ProbeHarness([Probe(script), Probe()], disk: .immediate, faults: [fault])
    harness.run(for: .milliseconds(100))
    #expect(harness.record(0).hadEffect == isNoticed)
    #expect(harness.record(0).effects[FaultRecord.Effect.clocksRead.rawValue] == (isNoticed ? 1 : 0))
  }
}
