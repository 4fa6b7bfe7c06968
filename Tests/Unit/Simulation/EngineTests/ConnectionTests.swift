import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import Testing

/// Tests the setup and teardown of stream connections.
@Suite("Connections")
struct ConnectionTests {
  static let backoff = Backoff(
    initial: .milliseconds(100), factorThousandths: 2_000, longest: .seconds(1), jitter: .zero)

  static func network(setup: Int64 = 0, failure: Ratio = .zero) -> LinkProfile {
    var profile = LinkProfile.stream(.constant(.milliseconds(1)))
    profile.setup = .constant(.milliseconds(setup))
    profile.setupFailure = failure
    profile.reconnect = backoff
    return profile
  }

  static func harness(
    _ profile: LinkProfile, count: Int = 3, every pause: Int64 = 10, faults: [PlannedFault] = []
  ) -> ProbeHarness {
    ProbeHarness(
      [Probe(stream(to: 1, count: count, every: .milliseconds(pause))), Probe()], network: profile, faults: faults)
  }

  static func undelivered(_ probe: Probe) -> [Probe.Line] {
    probe.lines.filter { if case .undelivered = $0.heard { true } else { false } }
  }

  static func line(_ milliseconds: Int64, _ number: UInt64) -> Probe.Line {
    Probe.Line(at: .milliseconds(milliseconds), heard: .undelivered(number, to: 1))
  }

  @Test("Messages sent during connection setup are delayed until the connection is open")
  func waits() {
    var harness = Self.harness(Self.network(setup: 15))
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [16, 16, 21].map { .milliseconds($0) })
    #expect(harness.counts.connections.opened == 1 && harness.counts.connections.failed == 0)
  }

  @Test("A connection without setup latency opens immediately and is counted")
  func free() {
    var harness = Self.harness(Self.network())
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [1, 11, 21].map { .milliseconds($0) })
    #expect(harness.counts.connections.opened == 1)
  }

  @Test("Messages that wait for connection setup are then sent one by one at the link's bandwidth")
  func bandwidth() {
    var profile = Self.network(setup: 15)
    // Each message has 16 bytes and takes 1 ms.
    profile.bandwidth = 16_000
    var harness = Self.harness(profile, count: 3, every: 5)
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [17, 18, 19].map { .milliseconds($0) })
  }

  static func partition(from: Int64, to: Int64, _ shape: PartitionShape = .isolate(hosts(1)), hold: Bool = false)
    -> PlannedFault
  {
    PlannedFault.once(
      at: .milliseconds(from), for: .milliseconds(to - from), .partition(shape, hold: hold))
  }

  @Test("The next message after a partition opens a new connection")
  func again() {
    var harness = Self.harness(Self.network(setup: 5), count: 4, faults: [Self.partition(from: 12, to: 15)])
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [6, 11, 26, 31].map { .milliseconds($0) })
    #expect(harness.counts.connections.opened == 2)
    #expect(harness.counts.connections.closed[DropReason.cut.rawValue] == 1)
  }

  @Test("Connection setup times out if a partition cuts either direction, and then backs off")
  func behindCut() {
    let ways: [PartitionShape] = [
      .isolate(hosts(1)), .oneWay(from: hosts(0), to: hosts(1)), .oneWay(from: hosts(1), to: hosts(0)),
    ]
    for way in ways {
      var profile = Self.network(setup: 5)
      profile.setupTimeout = .milliseconds(40)
      var harness = ProbeHarness(
        [
          Probe(stream(to: 1, count: 4, every: .milliseconds(60), first: .milliseconds(10))),
          Probe([(at: .zero, act: .send(77, to: 0))]),
        ], network: profile, faults: [Self.partition(from: 8, to: 20, way)])
      harness.run(for: .seconds(1))
      // The setup starts at 10, times out at 50 and backs off until 150: messages at 70 and 130 fail immediately.
      #expect(Self.undelivered(harness[0]) == [Self.line(50, 0), Self.line(70, 1), Self.line(130, 2)], "\(way)")
      #expect(harness[1].messages.map(\.at) == [.milliseconds(196)], "\(way)")
      #expect(harness.record(0).hadEffect, "\(way)")
    }
  }

  @Test("A receiver replies over the connection that the sender opened")
  func answers() {
    var echo = Probe()
    echo.echoes = true
    var change = LinkChange()
    change.setupFailure = .one
    let back = NetworkPlan.Exception(from: [NodeID(1)], to: [NodeID(0)], change: change)
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 2, every: .milliseconds(10))), echo], network: Self.network(setup: 5),
      exceptions: [back])
    harness.run(for: .seconds(1))
    #expect(harness[0].messages.map(\.at) == [7, 12].map { .milliseconds($0) })
    #expect(harness.counts.connections.failed == 0)
  }

  @Test("A cut in one direction closes the connection in both, and the next send opens a new one")
  func bothDirections() {
    var echo = Probe()
    echo.echoes = true
    let cut = Self.partition(from: 15, to: 16, .oneWay(from: hosts(0), to: hosts(1)))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 3, every: .milliseconds(10))), echo], network: Self.network(setup: 5),
      faults: [cut])
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [6, 11, 26].map { .milliseconds($0) })
  }

  @Test("A cut of the return direction blocks connection setup even if it was never used before")
  func firstDial() {
    var profile = Self.network(setup: 5)
    profile.setupTimeout = .milliseconds(40)
    let cut = Self.partition(from: 0, to: 30, .oneWay(from: hosts(1), to: hosts(0)))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 1, every: .milliseconds(10), first: .milliseconds(10))), Probe()],
      network: profile, faults: [cut])
    harness.run(for: .seconds(1))
    #expect(Self.undelivered(harness[0]) == [Self.line(50, 0)])
  }

  @Test("A fault that makes connection setup fail has an effect")
  func setupFaultHasEffect() {
    var change = LinkChange()
    change.setupFailure = .one
    let fault = PlannedFault.once(
      at: .zero, for: .seconds(1), .link(from: hosts(0), to: hosts(1), change))
    var harness = Self.harness(Self.network(setup: 1), count: 5, faults: [fault])
    harness.run(for: .seconds(1))
    #expect(Self.undelivered(harness[0]).count == 5 && harness.record(0).hadEffect)
  }

  @Test("A crashed process's held message is neither sent nor reported to its next incarnation")
  func heldAcrossCrash() {
    let faults = [
      Self.partition(from: 0, to: 25, hold: true),
      PlannedFault.once(2, at: .milliseconds(5), for: .milliseconds(45), .crash(hosts(0))),
    ]
    var harness = Self.harness(Self.network(setup: 10, failure: .one), count: 1, faults: faults)
    harness.run(for: .seconds(1))
    // The second incarnation's own message, which it sends at its start.
    #expect(Self.undelivered(harness[0]) == [Self.line(60, 0)])
    #expect(harness.counts.connections.failed == 1)
  }

  @Test("Messages held during connection setup stay behind the messages sent before them")
  func held() {
    let hold = Self.partition(from: 5, to: 25, hold: true)
    var harness = Self.harness(Self.network(setup: 50), count: 4, faults: [hold])
    harness.run(for: .seconds(1))
    #expect(harness[1].numbers == [0, 1, 2, 3])
    #expect(harness[1].messages.allSatisfy { $0.at >= .milliseconds(50) })
  }

  @Test("After a holding partition, held messages open a connection, and are returned if that fails")
  func heldFromTheBeginning() {
    let hold = Self.partition(from: 0, to: 25, hold: true)
    var harness = Self.harness(Self.network(setup: 10), count: 2, faults: [hold])
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [35, 35].map { .milliseconds($0) })
    var failing = Self.harness(Self.network(setup: 10, failure: .one), count: 2, faults: [hold])
    failing.run(for: .seconds(1))
    #expect(Self.undelivered(failing[0]) == [Self.line(35, 0), Self.line(35, 1)])
  }

  @Test("Messages that wait for connection setup are lost if the sender crashes")
  func senderCrash() {
    let crash = PlannedFault.once(at: .milliseconds(15), for: .milliseconds(500), .crash(hosts(0)))
    var harness = Self.harness(Self.network(setup: 100), count: 2, faults: [crash])
    harness.run(for: .milliseconds(400))
    #expect(harness[1].numbers.isEmpty)
    #expect(harness.dropped(.processDown) == 2)
  }

  @Test("A crash closes a connection even while a fault changes its link to datagrams")
  func datagramsMeanwhile() {
    var change = LinkChange()
    change.transport = .datagram
    let faults = [
      PlannedFault.once(
        1, at: .milliseconds(5), for: .milliseconds(30), .link(from: hosts(0), to: hosts(1), change)),
      PlannedFault.once(2, at: .milliseconds(15), for: .milliseconds(1), .crash(hosts(1))),
    ]
    var harness = Self.harness(Self.network(setup: 3), count: 1, faults: faults)
    harness.run(for: .milliseconds(40))
    #expect(harness.counts.connections.opened == 1)
    #expect(harness.counts.connections.closed[DropReason.processDown.rawValue] == 1)
  }

  @Test("If connection setup always fails, every message is returned, and immediately during backoff")
  func failing() {
    var harness = Self.harness(Self.network(setup: 15, failure: .one), count: 20)
    harness.run(for: .seconds(1))
    #expect(harness[1].numbers.isEmpty)
    let expected = [
      // The first setup starts at 0 and fails at 15, and the backoff lasts until 115.
      (15, 0), (15, 1), (20, 2), (30, 3), (40, 4), (50, 5), (60, 6), (70, 7), (80, 8), (90, 9), (100, 10),
      (110, 11),
      // The second setup starts at 120 and fails at 135, and the backoff lasts until 335.
      (135, 12), (135, 13), (140, 14), (150, 15), (160, 16), (170, 17), (180, 18), (190, 19),
    ]
    #expect(Self.undelivered(harness[0]) == expected.map { Self.line(Int64($0.0), UInt64($0.1)) })
    #expect(harness.dropped(.unreachable) == 20)
    #expect(harness.counts.connections.failed == 2 && harness.counts.connections.opened == 0)
  }

  @Test("A successful connection setup resets the backoff")
  func backoffResets() {
    // Setups fail until 150 ms, then succeed, then fail again after the connection was cut.
    func never(_ id: UInt32, from: Int64, to: Int64) -> PlannedFault {
      var change = LinkChange()
      change.setupFailure = .one
      return PlannedFault.once(
        id, at: .milliseconds(from), for: .milliseconds(to - from), .link(from: hosts(0), to: hosts(1), change))
    }
    let faults = [
      never(1, from: 0, to: 150), Self.partition(from: 595, to: 596), never(3, from: 590, to: 1_000),
    ]
    var harness = Self.harness(Self.network(setup: 1), count: 80, faults: faults)
    harness.run(for: .seconds(2))
    let back = Self.undelivered(harness[0])
    // Two setups fail before the success and two after it, with the same backoffs: 100 ms, then 200.
    #expect(harness.counts.connections.failed == 4 && harness.counts.connections.opened == 1)
    #expect(back.first == Self.line(1, 0))
    #expect(harness[1].numbers == (32..<60).map { UInt64($0) })
  }

  @Test("Connection setup fails while the receiving process is down")
  func down() {
    let crash = PlannedFault.once(at: .zero, for: .milliseconds(500), .crash(hosts(1)))
    var profile = Self.network(setup: 1)
    profile.setupFailure = .zero
    var harness = Self.harness(profile, count: 100, faults: [crash])
    harness.run(for: .seconds(2))
    let back = Self.undelivered(harness[0])
    #expect(!back.isEmpty && back.count + harness[1].numbers.count == 100)
    #expect(harness[0].closeCount == 0, "no message was in flight")
  }

  @Test("A restarted process opens new connections, without backoff from earlier failures")
  func crash() {
    let crash = PlannedFault.once(at: .milliseconds(35), for: .milliseconds(10), .crash(hosts(0)))
    var harness = Self.harness(Self.network(setup: 2), count: 3, faults: [crash])
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.count == 6)
    #expect(harness.counts.connections.opened == 2)
    #expect(harness.counts.connections.closed[DropReason.processDown.rawValue] == 1)
    // Without the crash, the backoff would last until 102 ms.
    var failing = Self.harness(Self.network(setup: 2, failure: .one), count: 1, faults: [crash])
    failing.run(for: .seconds(1))
    #expect(Self.undelivered(failing[0]) == [Self.line(47, 0)])
  }

  @Test("The loss of the first message closes the connection, and the sender is notified")
  func firstLoss() {
    var profile = Self.network()
    profile.loss = .one
    var harness = Self.harness(profile, count: 1)
    harness.run(for: .seconds(1))
    #expect(harness[0].closeCount == 1)
  }

  @Test("Datagrams open no connections")
  func datagrams() {
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 3, every: .milliseconds(10))), Probe()],
      network: .datagram(.constant(.milliseconds(1))))
    harness.run(for: .seconds(1))
    #expect(harness.counts.connections == MessageCounts().connections)
  }
}
