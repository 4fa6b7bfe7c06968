import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Processors and memory")
struct ResourceTests {
  typealias Script = [(at: Nanoseconds, act: Probe.ScriptAction)]

  static func harness(
    _ script: Script, _ faults: [PlannedFault] = [], resources: ResourceProfile = ResourceProfile(), for time: Int64
  ) -> ProbeHarness {
    var harness = ProbeHarness(
      [Probe(script)], network: .datagram(.constant(.milliseconds(1))), faults: faults, resources: resources)
    harness.run(for: .milliseconds(time))
    return harness
  }

  /// A fault that takes this share, in millionths, of the first host's processor.
  static func load(
    _ share: UInt64, _ id: UInt32 = 1, from start: Int64, to end: Int64, endsWithProcess: Bool = false
  ) -> PlannedFault {
    .once(
      id, at: .milliseconds(start), for: .milliseconds(end - start),
      .load(hosts(0), share: share, endsWithProcess: endsWithProcess))
  }

  /// A fault that leaks this many bytes per second in the first host's process.
  static func leak(_ rate: UInt64, _ id: UInt32 = 1, from start: Int64, to end: Int64) -> PlannedFault {
    .once(id, at: .milliseconds(start), for: .milliseconds(end - start), .leak(hosts(0), bytesPerSecond: rate))
  }

  static func effect(_ effect: FaultRecord.Effect, _ harness: ProbeHarness, of fault: Int = 0) -> UInt64 {
    harness.record(fault).effects[effect.rawValue]
  }

  // MARK: Work

  @Test("A processor completes work items one at a time, in submission order")
  func order() {
    let harness = Self.harness(
      [
        (.milliseconds(10), .work(1, .milliseconds(30))), (.milliseconds(10), .work(2, .milliseconds(5))),
        (.milliseconds(20), .work(3, .milliseconds(7))), (.milliseconds(70), .work(4, .zero)),
      ], for: 200)
    #expect(harness[0].finished.map(\.number) == [1, 2, 3, 4])
    #expect(harness[0].finished.map(\.at) == [40, 45, 52, 70].map { .milliseconds($0) })
  }

  @Test("Load during part of the work delays it by exactly the processor time that the load takes")
  func retiming() {
    let script: Script = [
      (.milliseconds(10), .work(1, .milliseconds(50))), (.milliseconds(10), .work(2, .milliseconds(10))),
    ]
    // Of the first 50 ms of work, 10 are done at 20 ms, 20 more at 60 ms, and the rest at 80 ms.
    let harness = Self.harness(script, [Self.load(500_000, from: 20, to: 60)], for: 200)
    #expect(harness[0].finished.map(\.at) == [80, 90].map { .milliseconds($0) })
    #expect(Self.effect(.workDelayed, harness) == 1 && harness.record(0).hadEffect)
  }

  @Test("Work under load ends exactly at the computed nanosecond")
  func exact() {
    let harness = Self.harness(
      [(.milliseconds(10), .work(1, .milliseconds(10)))], [Self.load(333_333, from: 0, to: 100)], for: 200)
    // 10¹³ ÷ 666,667, rounded up.
    #expect(harness[0].finished.map(\.at) == [.milliseconds(10) + Nanoseconds(14_999_993)])
    #expect(Self.effect(.workDelayed, harness) == 1)
  }

  @Test("Loads add up, but leave the process at least 1% of the processor")
  func twoLoads() {
    let script: Script = [(.milliseconds(10), .work(1, .milliseconds(1)))]
    let loads = [Self.load(600_000, 1, from: 0, to: 900), Self.load(600_000, 2, from: 0, to: 900)]
    let harness = Self.harness(script, loads, for: 200)
    #expect(harness[0].finished.map(\.at) == [.milliseconds(110)])
    #expect((0...1).allSatisfy { Self.effect(.workDelayed, harness, of: $0) == 1 })
  }

  @Test("A load on an idle processor has no effect")
  func idleLoad() {
    let harness = Self.harness(
      [(.milliseconds(10), .work(1, .milliseconds(10)))], [Self.load(500_000, from: 20, to: 60)], for: 200)
    #expect(harness[0].finished.map(\.at) == [.milliseconds(20)])
    #expect(!harness.record(0).hadEffect)
  }

  @Test("A restart ends a load of the process but not a load of the host", arguments: [true, false])
  func loadOfProcess(endsWithProcess: Bool) {
    let load = Self.load(500_000, from: 0, to: 900, endsWithProcess: endsWithProcess)
    let restart = PlannedFault.once(2, at: .milliseconds(20), for: .zero, .restart(hosts(0)))
    let harness = Self.harness([(.milliseconds(10), .work(1, .milliseconds(10)))], [load, restart], for: 200)
    #expect(harness[0].finished.map(\.at) == [.milliseconds(endsWithProcess ? 40 : 50)])
    #expect(Self.effect(.workDelayed, harness) == (endsWithProcess ? 1 : 2))
  }

  @Test("Work stops while its process is paused, and continues afterward")
  func paused() {
    let pause = PlannedFault.once(at: .milliseconds(20), for: .milliseconds(40), .pause(hosts(0)))
    let harness = Self.harness(
      [(.milliseconds(10), .work(1, .milliseconds(30))), (.milliseconds(100), .read)], [pause], for: 200)
    #expect(harness[0].finished.map(\.at) == [.milliseconds(80)])
    #expect(harness[0].readings.map(\.own) == [300_000])
  }

  @Test("A load that begins during a pause delays work only after the process resumes")
  func loadedWhilePaused() {
    let pause = PlannedFault.once(2, at: .milliseconds(20), for: .milliseconds(40), .pause(hosts(0)))
    let harness = Self.harness(
      [(.milliseconds(10), .work(1, .milliseconds(30)))], [Self.load(500_000, from: 30, to: 900), pause], for: 200)
    #expect(harness[0].finished.map(\.at) == [.milliseconds(100)])
  }

  @Test("A crash loses the unfinished work of a process")
  func crashed() {
    let crash = PlannedFault.once(at: .milliseconds(30), for: .milliseconds(20), .crash(hosts(0)))
    let script: Script = [
      (.milliseconds(10), .work(1, .milliseconds(50), memory: 70)),
      (.milliseconds(20), .work(2, .milliseconds(50))),
      (.milliseconds(30), .read),
    ]
    let harness = Self.harness(script, [crash], for: 500)
    // The incarnation that starts at 50 ms submits the work again.
    #expect(harness[0].finished.map(\.at) == [110, 160].map { .milliseconds($0) })
    #expect(harness[0].readings.map(\.memory) == [70])
  }

  // MARK: Readings

  @Test("A reading shows processor use since the previous one, the process's share, and memory")
  func readings() {
    let script: Script = [
      (.milliseconds(0), .work(1, .milliseconds(30), memory: 50)), (.milliseconds(20), .read),
      (.milliseconds(60), .read), (.milliseconds(60), .read), (.milliseconds(80), .read),
    ]
    let profile = ResourceProfile(limit: 1_000, idle: 100)
    let harness = Self.harness(script, resources: profile, for: 200)
    func reading(_ busy: UInt64, _ own: UInt64, _ memory: UInt64) -> ResourceReading {
      ResourceReading(busy: busy, own: own, memory: memory, limit: 1_000)
    }
    #expect(
      harness[0].readings == [
        reading(1_000_000, 1_000_000, 150), reading(250_000, 250_000, 100), reading(0, 0, 100), reading(0, 0, 100),
      ])
    let loaded = Self.harness(
      [(.milliseconds(0), .work(1, .milliseconds(30))), (.milliseconds(60), .read), (.milliseconds(80), .read)],
      [Self.load(250_000, from: 0, to: 100)], for: 200)
    #expect(loaded[0].readings.map(\.busy) == [750_000, 250_000])
    #expect(loaded[0].readings.map(\.own) == [500_000, 0])
    #expect(loaded[0].readings.map(\.limit) == [nil, nil])
  }

  @Test("The first reading after a restart covers only the time since the restart")
  func readingAfterRestart() {
    let crash = PlannedFault.once(at: .milliseconds(30), for: .milliseconds(30), .crash(hosts(0)))
    let harness = Self.harness(
      [(.milliseconds(10), .work(1, .milliseconds(20))), (.milliseconds(40), .read)], [crash], for: 200)
    #expect(harness[0].readings.map(\.own) == [500_000])
  }

  // MARK: Memory

  @Test(
    "A process that reaches its memory limit is killed, and restarts with its memory freed", arguments: [44, 45])
  func limit(second: UInt64) {
    let script: Script = [
      (.milliseconds(10), .work(1, .milliseconds(50), memory: 45)),
      (.milliseconds(20), .work(2, .milliseconds(50), memory: second)),
    ]
    var harness = Self.harness(script, resources: ResourceProfile(limit: 100, idle: 10), for: 21)
    #expect(harness.simulation.isUp(0) == (second == 44))
    harness.run(for: .milliseconds(98))
    #expect(harness.simulation.isUp(0) == (second == 44))
    harness.run(for: .milliseconds(2))
    #expect(harness.simulation.isUp(0))
    #expect(harness[0].lines.first?.heard == .recovered([], restarts: second == 44 ? 0 : 1))
    #expect(harness.simulation.recording().incidents.crashes == (second == 44 ? 0 : 1))
  }

  @Test("Completed work frees its memory")
  func freed() {
    let script: Script = [
      (.milliseconds(10), .work(1, .milliseconds(10), memory: 80)),
      (.milliseconds(20), .work(2, .milliseconds(10), memory: 80)),
    ]
    let harness = Self.harness(script, resources: ResourceProfile(limit: 100), for: 100)
    #expect(harness[0].finished.map(\.number) == [1, 2])
  }

  @Test("A memory leak kills the process at its limit, and continues in the next incarnation")
  func leaks() {
    // The 100 free bytes have leaked by 150 ms. The next incarnation, from 250 ms on, leaks 50 more.
    var harness = Self.harness(
      [(.milliseconds(60), .read)], [Self.leak(1_000, from: 50, to: 300)],
      resources: ResourceProfile(limit: 110, idle: 10), for: 149)
    #expect(harness.simulation.isUp(0) && harness[0].readings.map(\.memory) == [20])
    harness.run(for: .milliseconds(1))
    #expect(!harness.simulation.isUp(0))
    harness.run(for: .milliseconds(850))
    #expect(harness.simulation.isUp(0))
    #expect(harness[0].readings.map(\.memory) == [60])
    #expect(Self.effect(.memoryLeaked, harness) == 150 && Self.effect(.processesKilled, harness) == 1)
  }

  @Test("A memory leak kills a process even while it is paused")
  func leaksWhilePaused() {
    let pause = PlannedFault.once(2, at: .milliseconds(20), for: .milliseconds(500), .pause(hosts(0)))
    var harness = Self.harness(
      [], [Self.leak(1_000, from: 0, to: 105), pause], resources: ResourceProfile(limit: 100), for: 101)
    #expect(!harness.simulation.isUp(0))
    harness.run(for: .milliseconds(900))
    #expect(harness[0].lines.map(\.heard) == [.recovered([], restarts: 1)])
  }

  @Test("The bytes of each leak are counted separately, and only while the process is running")
  func leakLedger() {
    let crash = PlannedFault.once(3, at: .milliseconds(60), for: .milliseconds(10), .crash(hosts(0)))
    let leaks = [Self.leak(1_000, 1, from: 0, to: 100), Self.leak(2_000, 2, from: 50, to: 100)]
    let harness = Self.harness([(.milliseconds(20), .read)], leaks + [crash], for: 200)
    #expect(Self.effect(.memoryLeaked, harness) == 90)
    #expect(Self.effect(.memoryLeaked, harness, of: 1) == 80)
    #expect(harness[0].readings.map(\.memory) == [60])
    #expect(
      (0...1).allSatisfy { harness.record($0).hadEffect && Self.effect(.processesKilled, harness, of: $0) == 0 })
  }

  @Test("A memory leak has no effect while the process is down")
  func leakWhileDown() {
    let crash = PlannedFault.once(2, at: .milliseconds(10), for: .milliseconds(100), .crash(hosts(0)))
    let harness = Self.harness([], [Self.leak(1_000, from: 20, to: 90), crash], for: 200)
    #expect(!harness.record(0).hadEffect)
  }
}

@Suite("Restart commands, and forks of busy hosts")
struct RestartCommandTests {
  static func harness(_ faults: [PlannedFault], for time: Int64 = 11) -> ProbeHarness {
    var harness = ProbeHarness(
      [Probe([(.milliseconds(10), .restart(1)), (.milliseconds(150), .send(1, to: 1))]), Probe()],
      network: .datagram(.constant(.milliseconds(1))), faults: faults)
    harness.run(for: .milliseconds(time))
    return harness
  }

  @Test("A restart command arrives after the link's latency, and the process restarts with a delay")
  func order() {
    var harness = Self.harness([], for: 10)
    #expect(harness.simulation.isUp(1))
    harness.run(for: .milliseconds(1))
    #expect(!harness.simulation.isUp(1))
    harness.run(for: .milliseconds(99))
    #expect(!harness.simulation.isUp(1))
    harness.run(for: .milliseconds(1))
    #expect(harness.simulation.isUp(1))
    #expect(harness[1].lines.map(\.heard) == [.recovered([], restarts: 1)])
    harness.run(for: .milliseconds(50))
    #expect(harness[1].numbers == [1])
  }

  @Test(
    "A restart command is lost if the link to its target is cut, but not if the reverse link is",
    arguments: [true, false])
  func cut(there: Bool) {
    let shape = PartitionShape.oneWay(from: hosts(there ? 0 : 1), to: hosts(there ? 1 : 0))
    let fault = PlannedFault.once(at: .zero, for: .milliseconds(50), .partition(shape, hold: false))
    #expect(Self.harness([fault]).simulation.isUp(1) == there)
  }

  @Test("A paused process runs again after a restart command")
  func paused() {
    let pause = PlannedFault.once(at: .milliseconds(5), for: .seconds(5), .pause(hosts(1)))
    let harness = Self.harness([pause], for: 200)
    #expect(harness[1].messages.map(\.at) == [.milliseconds(151)])
    #expect(harness[1].lines.first?.heard == .recovered([], restarts: 1))
  }

  @Test("A restart command does not delay the restart of a process that is already down")
  func down() {
    let crash = PlannedFault.once(at: .milliseconds(5), for: .milliseconds(50), .crash(hosts(1)))
    var harness = Self.harness([crash], for: 54)
    #expect(!harness.simulation.isUp(1))
    harness.run(for: .milliseconds(1))
    #expect(harness.simulation.isUp(1))
    harness.run(for: .milliseconds(900))
    #expect(harness[1].lines.first?.heard == .recovered([], restarts: 1))
  }

  @Test("A process that sends itself a restart command goes down immediately")
  func itself() {
    var harness = ProbeHarness([
      Probe([(.milliseconds(10), .restart(0)), (.milliseconds(10), .send(1, to: 1))]), Probe(),
    ])
    harness.run(for: .milliseconds(10))
    #expect(!harness.simulation.isUp(0))
    harness.run(for: .milliseconds(100))
    #expect(harness.simulation.isUp(0))
  }

  /// A host in the middle of work, under a load and with a leak.
  static func busy(work: Int64 = 40, memory: UInt64 = 5) -> ProbeHarness {
    let script: ResourceTests.Script = [
      (.milliseconds(10), .work(1, .milliseconds(work), memory: memory)), (.milliseconds(15), .restart(1)),
      (.milliseconds(20), .work(2, .milliseconds(20))), (.milliseconds(200), .read), (.milliseconds(400), .read),
    ]
    return ProbeHarness(
      [Probe(script), Probe()], network: .datagram(.uniform(.milliseconds(1), .milliseconds(9))),
      faults: [
        ResourceTests.load(400_000, 1, from: 15, to: 300), ResourceTests.leak(1_000, 2, from: 30, to: 900),
        .once(3, at: .milliseconds(40), for: .milliseconds(20), .pause(hosts(0))),
      ], resources: ResourceProfile(limit: 500))
  }

  @Test("A fork of a busy host continues like the original", arguments: [12, 25, 50, 70, 150, 450])
  func forks(at moment: Int64) {
    var original = Self.busy()
    original.run(for: .milliseconds(moment))
    var copy = original
    copy.simulation = original.simulation.fork()
    copy.run(for: .milliseconds(900 - moment))
    original.run(for: .milliseconds(900 - moment))
    #expect(copy.simulation.digest == original.simulation.digest)
    #expect(copy.simulation.recording() == original.simulation.recording())
    var straight = Self.busy()
    straight.run(for: .milliseconds(900))
    #expect(straight.simulation.digest == original.simulation.digest)
  }

  @Test("Healing ends loads and leaks on the nodes of the core, and not on the others")
  func core() throws {
    let script: ResourceTests.Script = [
      (.milliseconds(300), .work(1, .milliseconds(10))), (.milliseconds(400), .read),
    ]
    let until = Nanoseconds.milliseconds(200)
    var harness = ProbeHarness(
      (0..<5).map { _ in Probe(script) },
      faults: [
        .once(1, at: .zero, for: until, .load(.all, share: 500_000, endsWithProcess: false)),
        .once(2, at: .zero, for: until, .load(hosts(0, 1, 2, 3, 4), share: 300_000, endsWithProcess: true)),
        .once(3, at: .zero, for: until, .leak(.all, bytesPerSecond: 1_000)),
      ], healing: .core(at: .zero + until))
    harness.run(for: .milliseconds(600))
    let core = try #require(harness.simulation.healedCore)
    for node in 0..<5 {
      #expect(harness[node].finished.map(\.at) == [.milliseconds(core.contains(node) ? 310 : 350)])
      #expect(harness[node].readings.map(\.memory) == [core.contains(node) ? 200 : 400])
    }
  }
}
