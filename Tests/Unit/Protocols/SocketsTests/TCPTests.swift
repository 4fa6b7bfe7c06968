import FaultlinePrimitives
import FaultlineSockets
import FaultlineTestTraits
import Testing

/// Two hosts that are 5 ms apart, with a connection from the first to the second.
private struct Pair {
  var hosts = [0x0A00_0001, 0x0A00_0002].map { NetworkStack(ip: $0) { _ in true } }
  var sockets = [0, 0]
  var now = Instant.zero
  /// The delay of each copy of a packet that arrives.
  var delays: (Packet) -> [Nanoseconds] = { _ in [.milliseconds(5)] }
  var sent: [(at: Instant, packet: Packet)] = []
  private var inFlight: [(at: Instant, packet: Packet)] = []

  init(isCut: Bool = false, _ configure: (inout SocketOptions) -> Void = { _ in }) throws {
    let address = SocketAddress(ip: hosts[1].ip, port: 80)
    var options = SocketOptions()
    configure(&options)
    sockets = [hosts[0].open(isStream: true), hosts[1].open(isStream: true)]
    hosts[0].configure(sockets[0], options)
    try hosts[1].bind(sockets[1], to: address)
    try hosts[1].listen(sockets[1], backlog: 1)
    try? hosts[0].connect(sockets[0], to: address)
    if isCut {
      cut()
    } else {
      wait(.milliseconds(15))
      sockets[1] = try hosts[1].accept(sockets[1]).socket
    }
  }

  mutating func cut() { (delays, sent) = ({ _ in [] }, []) }

  mutating func wait(_ time: Nanoseconds) {
    let end = now + time
    while true {
      for host in hosts.indices {
        hosts[host].clock = now
        for (at, packet) in inFlight where at == now && packet.destination.ip == hosts[host].ip {
          hosts[host].receive(packet)
        }
        for packet in hosts[host].transmit() {
          sent.append((now, packet))
          inFlight += delays(packet).map { (now + $0, packet) }
        }
      }
      inFlight.removeAll { [now] in $0.at == now }
      guard now < end else { return }
      now = (inFlight.map(\.at) + hosts.map(\.deadline)).reduce(end, min)
    }
  }

  @discardableResult
  mutating func write(_ bytes: ArraySlice<UInt8>, on host: Int = 0) -> Int {
    bytes.withUnsafeBytes { (try? hosts[host].send(sockets[host], $0)) ?? 0 }
  }

  mutating func read(on host: Int) throws -> [UInt8] {
    try Array(unsafeUninitializedCapacity: 50_000) { room, count in
      count = try hosts[host].receive(sockets[host], into: UnsafeMutableRawBufferPointer(room)).count
    }
  }

  /// Expects that the first host's connection times out in the last second of this time.
  mutating func expectTimeout(after seconds: Int64, sourceLocation: SourceLocation = #_sourceLocation) {
    wait(.seconds(seconds - 1))
    #expect(throws: SocketError.wouldBlock, sourceLocation: sourceLocation) { try read(on: 0) }
    wait(.seconds(1))
    #expect(throws: SocketError.timedOut, sourceLocation: sourceLocation) { try read(on: 0) }
  }
}

@Suite("TCP")
struct TCPTests {
  private static let long = (0..<700_000).map { UInt8($0 % 251) }

  @Test(
    "Both streams arrive intact despite packet loss, duplication and reordering", arguments: sampled(UInt64(1)...30)
  )
  func badNetwork(seed: UInt64) throws {
    var pair = try Pair()
    var digest = Digest()
    func random(below bound: UInt64) -> Int {
      digest.fold(seed)
      return Int(digest.words.low % bound)
    }
    pair.delays = { _ in
      (0..<[0, 1, 1, 1, 1, 2][random(below: 6)]).map { _ in .milliseconds(1 + Int64(random(below: 30))) }
    }
    var written = [0, 0]
    var read = [[UInt8](), []]
    var ended = [false, false]
    while ended != [true, true], pair.now < .zero + .seconds(300) {
      let host = random(below: 2)
      written[host] += pair.write(Self.long[written[host]...].prefix(random(below: 90_000)), on: host)
      if written[host] == Self.long.count {
        try? pair.hosts[host].shutDown(pair.sockets[host], reading: false, writing: true)
      }
      if random(below: 4) == 0, let bytes = try? pair.read(on: host) {
        read[host] += bytes
        ended[host] = bytes.isEmpty
      }
      pair.wait(.milliseconds(20))
    }
    let isWhole = read == [Self.long, Self.long]
    #expect(isWhole && ended == [true, true])
  }

  @Test("A connection attempt is retried six times, and times out after 127 s")
  func connect() throws {
    var pair = try Pair(isCut: true)
    pair.expectTimeout(after: 127)
    #expect(pair.sent.map { ($0.at - .zero).seconds } == [0, 1, 3, 7, 15, 31, 63])
  }

  @Test("Retransmissions back off exponentially, and time out after 925 s")
  func retransmission() throws {
    var pair = try Pair()
    pair.cut()
    pair.write([1])
    pair.expectTimeout(after: 925)
    #expect(pair.sent.prefix(4).map { ($0.at - pair.sent[0].at).count / 1_000_000 } == [0, 210, 630, 1_470])
  }

  @Test("The user timeout limits how long data may be unacknowledged, and not how long a connection is idle")
  func userTimeout() throws {
    var pair = try Pair { $0.userTimeout = .seconds(5) }
    pair.cut()
    pair.wait(.seconds(10_000))
    pair.write([1])
    pair.expectTimeout(after: 5)
  }

  @Test("Keepalive ends an idle connection only if the peer is silent")
  func keepalive() throws {
    var pair = try Pair { $0.keepalive = (.seconds(10), .seconds(2), 3) }
    pair.wait(.milliseconds(100_500))
    pair.cut()
    pair.expectTimeout(after: 16)
    #expect(pair.sent.map(\.packet.kind) == [.probe, .probe, .probe, .reset])
  }

  @Test("A sender waits indefinitely on a zero window, and resumes even if the window update is lost")
  func closedWindow() throws {
    var pair = try Pair()
    var written = 0
    var read = 0
    for _ in 0..<3 {
      written += pair.write(Self.long[written...])
      pair.wait(.seconds(1_000))
    }
    #expect(written == 512 << 10)
    for delays in [[], [Nanoseconds.milliseconds(5)], []] {
      pair.delays = { _ in delays }
      while let bytes = try? pair.read(on: 1), !bytes.isEmpty { read += bytes.count }
      pair.wait(.seconds(121))
    }
    #expect(read == written)
  }

  @Test("A rebooted host resets an old connection on its next segment")
  func reboot() throws {
    var pair = try Pair()
    pair.hosts[1].reboot()
    pair.wait(.seconds(100))
    #expect(throws: SocketError.wouldBlock) { try pair.read(on: 0) }
    pair.write([1])
    pair.wait(.milliseconds(10))
    #expect(throws: SocketError.connectionReset) { try pair.read(on: 0) }
  }
}
