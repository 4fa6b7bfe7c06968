import FaultlineEngine
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets

/// A DNS server for host names, at the address of Docker's embedded DNS server. Programs such as nginx and dig need
/// it, because they do not read `/etc/hosts`.
package final class NameServer: HostTask {
  /// Docker's time to live. Where addresses may change, that of CoreDNS applies, so that a cache is not a bug.
  private static let fixedTimeToLive: UInt32 = 600
  private static let changingTimeToLive: UInt32 = 5

  private var socket: Int?
  private var delayed: [(response: [UInt8], to: SocketAddress, due: Instant)] = []
  package var deadline: Instant { socket == nil ? .zero : delayed.map(\.due).min() ?? .never }

  package init() {}

  package func advance(on host: HostContext) throws -> Bool {
    let socket = try socket ?? listen(on: &host.network.stack)
    self.socket = socket
    while let datagram = host.network.stack.nextDatagram(of: socket) {
      _ = try? host.network.stack.receive(socket, into: UnsafeMutableRawBufferPointer(start: nil, count: 0))
      guard let query = DNSQuery(datagram.payload), let (response, delay) = respond(to: query, on: host) else {
        continue
      }
      delayed.append((response, datagram.source, host.clock + delay))
    }
    for (response, receiver, due) in delayed where due <= host.clock {
      response.withUnsafeBytes { _ = try? host.network.stack.send(socket, $0, to: receiver) }
    }
    delayed.removeAll { $0.due <= host.clock }
    return true
  }

  package func end(on host: HostContext) {
    if let socket = exchange(&socket, with: nil) { host.network.stack.close(socket) }
    delayed = []
  }

  private func listen(on stack: inout NetworkStack) throws -> Int {
    var options = SocketOptions()
    options.reusesAddress = true
    let socket = stack.open(isStream: false)
    stack.configure(socket, options)
    try stack.bind(socket, to: MachineNetwork.nameServer.bound)
    return socket
  }

  /// Returns the response and its delay, or nil if a fault drops the query.
  private func respond(to query: DNSQuery, on host: HostContext) -> (response: [UInt8], delay: Nanoseconds)? {
    let cluster = host.cluster
    let timeToLive = host.processes.image?.listsHosts == false ? Self.changingTimeToLive : Self.fixedTimeToLive
    if let address = query.reversedAddress {
      let name = cluster.host(at: address).map { cluster.names[$0] }
      return (query.response(name: name, timeToLive: timeToLive), .zero)
    }
    switch host.interface.lookUp(host.hosts(named: query.name)) {
    case .found(let addresses, let delay):
      return (query.response(addresses: addresses, timeToLive: timeToLive), delay)
    case .serverFailure: return (query.response(.serverFailure), .zero)
    case .notFound: return (query.response(.noSuchName), .zero)
    case .dropped: return nil
    }
  }
}

/// The result of resolving a host name.
package enum NameLookup {
  /// `addresses` is empty if no host has the name.
  case found(_ addresses: [UInt32], after: Nanoseconds)
  /// The results that only a fault causes.
  case serverFailure, notFound, dropped
}

/// What a host's name server keeps across the host's crashes.
package struct NameLookups {
  /// The active faults, each with the addresses that the hosts had when it began.
  private(set) var faults: [(fault: DNSFault, addresses: [UInt32])] = []
  /// The hosts whose names have been looked up.
  package var resolvedHosts: Set<Int> = []

  mutating func update(to actions: [FaultAction], addresses: [UInt32]) {
    faults = actions.compactMap { $0.fault as? DNSFault }.map { fault in
      faults.first { $0.fault == fault } ?? (fault, addresses)
    }
  }
}
