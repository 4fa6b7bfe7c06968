import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineSockets

/// Finds the calls between hosts in their TCP packets, without knowing the protocol. Data from the host that opened a
/// connection is a request, and the next data in the other direction is its response.
struct CallLog {
  private struct Flow: Hashable {
    let host: Int
    let port: UInt16
    let id: UInt64
  }

  private struct Connection {
    let callee: Int
    let port: UInt16
    /// The sequence number of the first byte that has not been sent yet.
    var nextSequence: Int64 = 0
    /// Whether the last packet was full, so that the next one continues its request.
    var isWithinRequest = false
    /// The indices of the calls that wait for a response.
    var pending: [Int]
  }

  private static let maxCalls = 500_000
  /// Smaller packets end a request. Any full segment is larger.
  private static let fullPacketSize = 1_400
  /// A message that its sender follows by closing the connection, such as `QUIT`, needs no response.
  private static let maxFarewellTime = Nanoseconds.milliseconds(1)

  private(set) var calls: [ServiceCall] = []
  private var connections: [Flow: Connection] = [:]

  mutating func observe(sent packet: Packet, by host: MachineHost, at now: Instant) {
    guard packet.isTCP, calls.count < Self.maxCalls else { return }
    let flow = Flow(host: host.index, port: packet.source.port, id: packet.connection)
    guard var connection = connections[flow] else {
      guard packet.kind == .syn, let callee = host.cluster.owner(of: packet.destination.ip) else { return }
      connections[flow] = Connection(callee: callee, port: packet.destination.port, pending: [calls.count])
      return calls.append(
        ServiceCall(from: host.index, to: callee, port: packet.destination.port, request: nil, at: now))
    }
    if packet.kind == .fin || packet.kind == .reset {
      for index in connection.pending where now - calls[index].at < Self.maxFarewellTime {
        calls[index].isAnswered = true
      }
      return close(flow, at: now)
    }
    let end = packet.sequence + Int64(packet.payload.count)
    guard packet.kind == .data, end > connection.nextSequence else { return }
    if !connection.isWithinRequest {
      connection.pending.append(calls.count)
      let request = RequestText.name(of: packet.payload)
      calls.append(
        ServiceCall(from: host.index, to: connection.callee, port: connection.port, request: request, at: now))
    }
    connection.nextSequence = end
    connection.isWithinRequest = packet.payload.count >= Self.fullPacketSize
    connections[flow] = connection
  }

  mutating func observe(received packet: Packet, by host: MachineHost, at now: Instant) {
    let flow = Flow(host: host.index, port: packet.destination.port, id: packet.connection)
    if packet.kind == .fin || packet.kind == .reset { return close(flow, at: now) }
    guard packet.kind == .data || packet.kind == .synAck, let pending = connections[flow]?.pending else { return }
    for index in pending {
      calls[index].endedAt = now
      calls[index].isAnswered = true
    }
    connections[flow]?.pending = []
    connections[flow]?.isWithinRequest = false
  }

  /// Ends the calls on connections that the host has given up. After a timeout, no packet shows that.
  mutating func observeTimeouts(on host: MachineHost, at now: Instant) {
    let waiting = connections.filter { $0.key.host == host.index && !$0.value.pending.isEmpty }
    guard !waiting.isEmpty else { return }
    let open = host.network.stack.rows.filter { $0.state == .synSent || $0.state == .established }.map(\.local.port)
    for flow in waiting.keys where !open.contains(flow.port) { close(flow, at: now) }
  }

  mutating func observeCrash(of host: Int, at now: Instant) {
    for flow in connections.keys where flow.host == host { close(flow, at: now) }
  }

  private mutating func close(_ flow: Flow, at now: Instant) {
    for index in connections.removeValue(forKey: flow)?.pending ?? [] { calls[index].endedAt = now }
  }

  /// Whether a host has a connection to a port of another one.
  func isConnected(_ caller: Int, to callee: Int, port: UInt16) -> Bool {
    connections.contains { $0.key.host == caller && $0.value.callee == callee && $0.value.port == port }
  }
}
