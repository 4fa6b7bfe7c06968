import Node
import Primitives
import Processes
import Sockets
import Telemetry
import World

/// The program `server`: unmodified servers and their clients, which talk to each other over TCP and UDP. Each host is an
/// isolated machine on virtual time, and each packet between two of them is a message of the simulation.
package struct Server: Program {
  package typealias Message = ServerMessage
  package typealias Record = FolderRecord
  package typealias Requests = ServerRequests

  package static let tags = [Tag("leader", bit: 0), Tag("follower", bit: 1)]

  /// Has all state, because real processes cannot be copied.
  let host: ServerHost
  /// Makes what runs on the host in each incarnation.
  let role: @Sendable () -> any HostRole

  package mutating func step(_ input: Input<Server>, context: inout StepContext, effects: inout Effects<Server>) {
    host.step(input, role, &context, &effects)
  }

  package var status: Status { host.role?.status ?? Status(tags: 0, epoch: 0) }

  package var details: [(name: StaticText, value: Detail)] {
    guard host.role != nil else { return [] }
    let peers = host.network.stack.connections.map { "\($0.local.port) ↔ \(host.cluster.name(of: $0.remote))" }
    return (status.has(0) ? [("role", .word("leader"))] : [])
      + [
        ("connections", .text(peers.joined(separator: ", "))), ("last output", .text(host.recentOutput.last ?? "")),
      ]
  }
}

/// The hosts of a run, as the simulation sees them while their processes are down.
final class ServerSystem: OperatingSystem {
  private let hosts: [ServerHost]

  init(_ hosts: [ServerHost]) { self.hosts = hosts }

  func end(process: Int, losesPower: Bool) -> [(message: ServerMessage, to: Endpoint)] {
    hosts[process].end(losesPower: losesPower)
  }

  func refusal(of message: ServerMessage, by process: Int) -> ServerMessage? {
    hosts[process].hasPower ? message.packet.refusal.map(ServerMessage.init) : nil
  }

  func setDisk(of process: Int, isFull: Bool) { hosts[process].isDiskFull = isFull }
}

/// The names and addresses of the hosts of a run. Nodes have the addresses from 10.0.0.1 on, and clients from 10.1.0.1 on.
struct ServerCluster: Sendable {
  private static let (firstNode, firstClient) = (0x0A00_0001, 0x0A01_0001)

  /// The nodes, and then the clients.
  let names: [String]
  let nodes: Int

  func ip(of host: Int) -> UInt32 { UInt32(host < nodes ? Self.firstNode + host : Self.firstClient + host - nodes) }

  func host(at ip: UInt32) -> Int? {
    let host = ip < Self.firstClient ? Int(ip) - Self.firstNode : Int(ip) - Self.firstClient + nodes
    return names.indices.contains(host) && self.ip(of: host) == ip ? host : nil
  }

  /// `n2:6379`
  func name(of address: SocketAddress) -> String {
    "\(host(at: address.ip).map { names[$0] } ?? "localhost"):\(address.port)"
  }

  /// The values of the placeholders in the commands of a host.
  func placeholders(of host: Int) -> [String: String] {
    var values = [
      "name": names[host], "ip": SocketAddress.text(ip(of: host)),
      "number": "\(host < nodes ? host + 1 : host - nodes + 1)",
    ]
    for node in 0..<nodes { values["\(names[node]).ip"] = SocketAddress.text(ip(of: node)) }
    return values
  }
}
