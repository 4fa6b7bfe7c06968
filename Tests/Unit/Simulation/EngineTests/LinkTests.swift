import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Links")
struct LinkTests {
  @Test("A message arrives after exactly its latency")
  func latency() {
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 3, every: .milliseconds(10))), Probe()],
      network: .stream(.constant(.milliseconds(4))))
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.at) == [.milliseconds(4), .milliseconds(14), .milliseconds(24)])
  }

  @Test("A stream delivers messages in order even if latencies vary", arguments: 1...5)
  func streamOrder(seed: Int) {
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 500, every: .milliseconds(1))), Probe()], seed: UInt64(seed),
      network: .stream(.uniform(.milliseconds(1), .milliseconds(50))))
    harness.run(for: .seconds(2))
    #expect(harness[1].numbers == Array(0..<500))
  }

  @Test("Datagrams can arrive out of order, and none is lost", arguments: 1...5)
  func datagramOrder(seed: Int) {
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 500, every: .milliseconds(1))), Probe()], seed: UInt64(seed),
      network: .datagram(.uniform(.milliseconds(1), .milliseconds(50))))
    harness.run(for: .seconds(2))
    #expect(harness[1].numbers != Array(0..<500))
    #expect(harness[1].numbers.sorted() == Array(0..<500))
  }

  @Test("A dropped message does not close its stream, and later messages arrive")
  func dropped() {
    var profile = LinkProfile.stream(.constant(.milliseconds(1)))
    profile.drop = Ratio(1, 10)
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 1000, every: .milliseconds(1))), Probe()], network: profile)
    harness.run(for: .seconds(2))
    #expect((850...950).contains(harness[1].numbers.count))
    #expect(harness[0].closeCount == 0 && harness.dropped(.filtered) == 1000 - UInt64(harness[1].numbers.count))
  }

  @Test(
    "A corrupted message is rejected, and closes the connection if the link is a stream",
    arguments: Transport.allCases)
  func corrupted(_ transport: Transport) {
    var profile = LinkProfile.stream(.constant(.microseconds(100)))
    profile.transport = transport
    profile.corruption = Ratio(1, 10)
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 1000, every: .milliseconds(1))), Probe()], network: profile)
    harness.run(for: .seconds(2))
    #expect((60...140).contains(harness.dropped(.corrupted)))
    #expect(harness[1].numbers.count == 1000 - Int(harness.dropped(.corrupted)))
    #expect((harness[0].closeCount > 0) == (transport == .stream))
  }

  @Test("A link fault for one kind of message does not affect other kinds", arguments: [(UInt32(1), 0), (2, 100)])
  func kinds(_ mask: UInt32, _ arrivals: Int) {
    var change = LinkChange()
    change.drop = .one
    change.kinds = mask
    let fault = PlannedFault.once(at: .zero, for: .seconds(1), .link(from: hosts(0), to: hosts(1), change))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 100, every: .milliseconds(1))), Probe()], faults: [fault])
    harness.run(for: .seconds(1))
    // Probes' messages are of kind 0.
    #expect(harness[1].numbers.count == arrivals)
    #expect(harness.record(0).effects[FaultRecord.Effect.messagesFiltered.rawValue] == 100 - UInt64(arrivals))
  }

  @Test("Reordered datagrams arrive after later ones")
  func reordering() {
    var profile = LinkProfile.datagram(.constant(.milliseconds(1)))
    profile.reordering = Ratio(1, 10)
    profile.reorderDelay = .constant(.milliseconds(20))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 1000, every: .milliseconds(1))), Probe()], network: profile)
    harness.run(for: .seconds(3))
    let late = zip(harness[1].numbers, harness[1].numbers.dropFirst()).count { $0 > $1 }
    #expect((60...140).contains(late))
  }

  @Test("Datagrams are lost and duplicated with the configured probabilities", .slow)
  func shares() {
    var profile = LinkProfile.datagram(.constant(.milliseconds(1)), loss: Ratio(1, 10))
    profile.duplication = Ratio(1, 20)
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 10_000, every: .microseconds(100))), Probe()], network: profile)
    harness.run(for: .seconds(2))
    #expect((850...1150).contains(harness.dropped(.loss)))
    #expect((380...520).contains(harness.counts.duplicated))
    #expect(UInt64(harness[1].numbers.count) == 10_000 - harness.dropped(.loss) + harness.counts.duplicated)
  }

  @Test("A loss on a stream resets it, drops the messages in flight and notifies the sender")
  func reset() {
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 200, every: .milliseconds(1))), Probe()], seed: 3,
      network: .stream(.constant(.milliseconds(5)), loss: Ratio(1, 20)))
    harness.run(for: .seconds(1))
    #expect(harness.dropped(.loss) > 0)
    #expect(harness.dropped(.reset) > 0)
    #expect(harness[0].closeCount == Int(harness.dropped(.loss)))
    #expect(harness[1].numbers == harness[1].numbers.sorted())
    #expect(UInt64(harness[1].numbers.count) == 200 - harness.dropped(.loss) - harness.dropped(.reset))
  }

  @Test("Limited bandwidth delays messages, and a full queue drops further ones")
  func bandwidth() {
    var profile = LinkProfile.datagram(.constant(.milliseconds(1)))
    profile.bandwidth = 10_000
    profile.queueLimit = 3_000
    // 1,000 bytes take 100 ms each; three fit into the queue.
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 5, every: .microseconds(1), size: 992)), Probe()], network: profile)
    harness.run(for: .seconds(2))
    #expect(harness[1].numbers == [0, 1, 2])
    #expect(harness[1].messages.map(\.at) == [.milliseconds(101), .milliseconds(201), .milliseconds(301)])
    #expect(harness.dropped(.queueFull) == 2)
  }

  @Test("A link override can apply to one direction only")
  func exception() {
    var change = LinkChange()
    change.latency = .constant(.milliseconds(40))
    var probes = [Probe([(.zero, .send(1, to: 1))]), Probe([(.zero, .send(2, to: 0))])]
    probes.append(Probe())
    var harness = ProbeHarness(
      probes, exceptions: [.init(from: [NodeID(0)], to: [NodeID(1), NodeID(2)], change: change)])
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.first?.at == .milliseconds(40))
    #expect(harness[0].messages.first?.at == .milliseconds(1))
  }

  @Test("Encoding the messages does not change a run")
  func codec() {
    func digest(encodes: Bool) -> (Digest, [UInt64]) {
      var harness = ProbeHarness(
        [Probe(stream(to: 1, count: 50, every: .milliseconds(1))), Probe()],
        network: .datagram(.uniform(.milliseconds(1), .milliseconds(9)), loss: Ratio(1, 10)), encodes: encodes)
      harness.run(for: .seconds(1))
      return (harness.simulation.digest, harness[1].numbers)
    }
    let typed = digest(encodes: false)
    let encoded = digest(encodes: true)
    #expect(typed.0 == encoded.0)
    #expect(typed.1 == encoded.1)
  }

  @Test("Only links that are used take up memory, even with ten thousand hosts", .slow)
  func sparse() {
    let probes = (0..<10_000).map { index in
      Probe([(Nanoseconds.milliseconds(1), .send(1, to: UInt32((index + 1) % 10_000)))])
    }
    let halves = PlannedFault.once(at: .milliseconds(500), for: .seconds(1), .partition(.halves, hold: false))
    var harness = ProbeHarness(probes, faults: [halves])
    harness.run(for: .seconds(2))
    #expect(harness.counts.delivered == 10_000)
    #expect(harness.simulation.recording().links.count == 10_000)
  }

  @Test("Messages to a process that is down are dropped, and the sender is notified of each")
  func rejection() {
    let down = PlannedFault.once(at: .milliseconds(5), for: .milliseconds(50), .crash(hosts(1)))
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 10, every: .milliseconds(10))), Probe()], faults: [down])
    harness.run(for: .seconds(1))
    // Sent at 0, 10, …, 90 ms; the process is down from 5 to 55 ms.
    #expect(harness[1].numbers == [6, 7, 8, 9])
    #expect(harness.dropped(.processDown) == 5)
    #expect(harness[0].closeCount == 6)
  }
}
