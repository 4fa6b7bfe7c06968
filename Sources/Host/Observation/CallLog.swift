import FaultlinePrimitives
import FaultlineRuntime
import FaultlineScenarios
import FaultlineSockets

/// Finds the calls between hosts in their TCP packets, without knowing the protocol. Data from the host that opened a
/// connection is a request, and the next data in the other direction is its response.
package struct CallLog {
  private struct Flow: Hashable {
    let host: Int
    let port: UInt16
    let id: UInt64
  }

  private struct Connection {
    /// Differs from the host of the flow for a sidecar, whose packets use the links of another host.
    let caller: Int
    let callee: Int
    let port: UInt16
    var splitter = RequestSplitter()
    /// The indices of the calls that wait for a response.
    var pending: [Int]
    /// The calls that the latest response belongs to.
    var answered: [Int] = []
  }

  private static let maxCalls = 500_000
  /// A message that its sender follows by closing the connection, such as `QUIT`, needs no response.
  private static let maxFarewellTime = Nanoseconds.milliseconds(1)
  /// A response that a reset follows within this time has probably been cut short.
  private static let maxResponseTime = Nanoseconds.milliseconds(5)

  package private(set) var calls: [ServiceCall] = []
  private var connections: [Flow: Connection] = [:]

  package init() {}

  package mutating func observe(sent packet: Packet, by host: HostContext, at now: Instant) {
    guard packet.isTCP, calls.count < Self.maxCalls else { return }
    let flow = Flow(host: host.index, port: packet.source.port, id: packet.connection)
    guard var connection = connections[flow] else {
      guard packet.kind == .syn, let callee = host.cluster.owner(of: packet.destination.ip) else { return }
      let member = host.interface.shared?.members.first { $0.openPorts.contains(packet.source.port) }
      let caller = member?.index ?? host.index
      let port = packet.destination.port
      connections[flow] = Connection(caller: caller, callee: callee, port: port, pending: [calls.count])
      return calls.append(ServiceCall(from: caller, to: callee, port: port, request: nil, at: now))
    }
    if packet.kind == .fin || packet.kind == .reset {
      for index in connection.pending where now - calls[index].at < Self.maxFarewellTime {
        calls[index].isAnswered = true
      }
      return close(flow, at: now)
    }
    guard packet.kind == .data else { return }
    if connection.splitter.beginsRequest(packet) {
      connection.pending.append(calls.count)
      let request = RequestText.name(of: packet.payload)
      calls.append(
        ServiceCall(
          from: connection.caller, to: connection.callee, port: connection.port, request: request, at: now))
      calls[calls.count - 1].isHTTP = RequestText.isHTTP(packet.payload)
    }
    connections[flow] = connection
  }

  package mutating func observe(received packet: Packet, by host: HostContext, at now: Instant) {
    let flow = Flow(host: host.index, port: packet.destination.port, id: packet.connection)
    if packet.kind == .reset {
      for index in connections[flow]?.answered ?? []
      where now - (calls[index].endedAt ?? now) < Self.maxResponseTime {
        calls[index].isAnswered = false
      }
    }
    if packet.kind == .fin || packet.kind == .reset { return close(flow, at: now) }
    guard packet.kind == .data || packet.kind == .synAck, let pending = connections[flow]?.pending else { return }
    for index in pending {
      calls[index].endedAt = now
      calls[index].isAnswered = true
    }
    if !pending.isEmpty, packet.kind == .data { connections[flow]?.answered = pending }
    connections[flow]?.pending = []
    connections[flow]?.splitter.observeResponse()
  }

  /// Ends the calls on connections that the host has given up. After a timeout, no packet shows that.
  package mutating func observeTimeouts(on host: HostContext, at now: Instant) {
    let waiting = connections.filter { $0.value.caller == host.index && !$0.value.pending.isEmpty }
    guard !waiting.isEmpty else { return }
    let open = host.interface.openPorts
    for flow in waiting.keys where !open.contains(flow.port) { close(flow, at: now) }
  }

  package mutating func observeCrash(of host: Int, at now: Instant) {
    for (flow, connection) in connections where connection.caller == host { close(flow, at: now) }
  }

  private mutating func close(_ flow: Flow, at now: Instant) {
    for index in connections.removeValue(forKey: flow)?.pending ?? [] { calls[index].endedAt = now }
  }

  /// Whether a host has a connection to a port of another one.
  package func isConnected(_ caller: Int, to callee: Int, port: UInt16) -> Bool {
    connections.values.contains { $0.caller == caller && $0.callee == callee && $0.port == port }
  }
}

extension NetworkInterface {
  /// The local ports of the connections that are being opened or are established.
  fileprivate var openPorts: [UInt16] {
    network.stack.rows.filter { $0.state == .synSent || $0.state == .established }.map(\.local.port)
  }
}
