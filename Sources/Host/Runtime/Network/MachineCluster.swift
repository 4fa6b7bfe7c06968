import FaultlineEngine
import FaultlineSockets

/// The names and addresses of a run's hosts. Node addresses start at 10.0.0.1, client addresses at 10.1.0.1, and the
/// addresses that replace them at 10.2.0.1. Only the simulation thread accesses it.
package final class MachineCluster: @unchecked Sendable {
  private static let firstNode = 0x0A00_0001
  private static let firstClient = 0x0A01_0001
  private static let firstReplacement: UInt32 = 0x0A02_0001

  /// The node names, followed by the client names.
  package let names: [String]
  package let nodes: Int
  /// The present address of each host.
  package private(set) var addresses: [UInt32] = []
  /// The node whose network each sidecar shares, keyed by host index.
  package var networkOwners: [Int: Int] = [:]
  private var formerOwners: [UInt32: Int] = [:]

  /// Assigns an address to each host. `fixed` holds the addresses set by the scenario, keyed by host index.
  package init(names: [String], nodes: Int, fixed: [Int: UInt32] = [:]) {
    self.names = names
    self.nodes = nodes
    for host in names.indices {
      var defaultAddress = UInt32(host < nodes ? Self.firstNode + host : Self.firstClient + host - nodes)
      while fixed.values.contains(defaultAddress) { defaultAddress += 256 }
      addresses.append(fixed[host] ?? defaultAddress)
    }
  }

  package func ip(of host: Int) -> UInt32 { addresses[networkOwners[host] ?? host] }
  package func host(at ip: UInt32) -> Int? { addresses.firstIndex(of: ip) }
  /// Returns the host that has or had an address.
  package func owner(of ip: UInt32) -> Int? { host(at: ip) ?? formerOwners[ip] }

  /// Returns the present address of the host that has or had an address.
  package func currentAddress(of address: UInt32) -> UInt32 { owner(of: address).map(ip) ?? address }

  /// Gives a host an address that no host has had.
  package func move(_ host: Int) {
    var address = Self.firstReplacement
    while owner(of: address) != nil || [0, 255].contains(address & 255) { address += 1 }
    formerOwners[addresses[host]] = host
    addresses[host] = address
  }

  /// Formats an address as host name and port, such as `n2:6379`.
  package func name(of address: SocketAddress) -> String {
    "\(owner(of: address.ip).map { names[$0] } ?? "localhost"):\(address.port)"
  }

  /// Expands a node list placeholder in a host's commands, omitting absent nodes.
  package func list(_ list: NodeList, for host: Int, _ absent: Set<Int>) -> String {
    // A client has no role, and all nodes are its peers.
    let isAll = list.group == "nodes" || host >= nodes && NodeList.builtInGroups.contains(list.group)
    let role = NodeList.builtInGroups.contains(list.group) ? Hosts.role(of: names[host]) : list.group
    let members = (0..<nodes).filter {
      !absent.contains($0) && (isAll || Hosts.role(of: names[$0]) == role) && (list.group != "others" || $0 != host)
    }
    return members.map { node in
      let values = placeholders(of: node)
      return ["name", "ip", "number"].reduce(list.format) { $0.replacing("%\($1)", with: values[$1] ?? "") }
    }.joined(separator: list.separator)
  }

  /// Returns the placeholder values for a host's commands.
  package func placeholders(of host: Int) -> [String: String] {
    var values = [
      "name": names[host], "ip": SocketAddress.text(ip(of: host)),
      "dollar": "$", "number": "\(host < nodes ? host + 1 : host - nodes + 1)",
    ]
    for node in 0..<nodes { values["\(names[node]).ip"] = SocketAddress.text(ip(of: node)) }
    return values
  }
}

extension SocketAddress {
  /// Parses an address in dotted-decimal notation, such as `10.0.0.1`.
  package static func parseIP(_ text: String) -> UInt32? {
    let octets = text.split(separator: ".").map { UInt8($0) }
    guard octets.count == 4, !octets.contains(nil) else { return nil }
    return octets.reduce(UInt32(0)) { $0 << 8 | UInt32($1 ?? 0) }
  }
}
