import FaultlineEngine
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets

/// A DNS server for host names, at the address of Docker's embedded DNS server. Programs such as nginx and dig need
/// it, because they do not read `/etc/hosts`.
final class NameServer: HostTask {
  /// Docker's time to live. Where addresses may change, that of CoreDNS applies, so that a cache is not a bug.
  private static let fixedTimeToLive: UInt32 = 600
  private static let changingTimeToLive: UInt32 = 5

  private var socket: Int?
  private var delayed: [(response: [UInt8], to: SocketAddress, due: Instant)] = []
  var deadline: Instant { socket == nil ? .zero : delayed.map(\.due).min() ?? .never }

  func advance(on host: MachineHost) throws -> Bool {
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

  func end(on host: MachineHost) {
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
  private func respond(to query: DNSQuery, on host: MachineHost) -> (response: [UInt8], delay: Nanoseconds)? {
    let cluster = host.cluster
    let timeToLive = host.image?.listsHosts == false ? Self.changingTimeToLive : Self.fixedTimeToLive
    if let address = query.reversedAddress {
      let name = cluster.host(at: address).map { cluster.names[$0] }
      return (query.response(name: name, timeToLive: timeToLive), .zero)
    }
    switch host.lookUp(host.hosts(named: query.name)) {
    case .found(let addresses, let delay):
      return (query.response(addresses: addresses, timeToLive: timeToLive), delay)
    case .serverFailure: return (query.response(.serverFailure), .zero)
    case .notFound: return (query.response(.noSuchName), .zero)
    case .dropped: return nil
    }
  }
}

/// The result of resolving a host name.
enum NameLookup {
  /// `addresses` is empty if no host has the name.
  case found(_ addresses: [UInt32], after: Nanoseconds)
  /// The results that only a fault causes.
  case serverFailure, notFound, dropped
}

/// What a host's name server keeps across the host's crashes.
struct NameLookups {
  /// The active faults, each with the addresses that the hosts had when it began.
  private(set) var faults: [(fault: DNSFault, addresses: [UInt32])] = []
  /// The hosts whose names have been looked up.
  var resolvedHosts: Set<Int> = []

  mutating func update(to actions: [FaultAction], addresses: [UInt32]) {
    faults = actions.compactMap { $0.fault as? DNSFault }.map { fault in
      faults.first { $0.fault == fault } ?? (fault, addresses)
    }
  }
}

extension MachineHost {
  /// Resolves a name of the hosts `owners`, subject to the active DNS faults.
  func lookUp(_ owners: [Int]) -> NameLookup {
    lookups.resolvedHosts.formUnion(owners)
    let current = owners.map { cluster.addresses[$0] }
    guard let (fault, earlierAddresses) = lookups.faults.last else { return .found(current, after: .zero) }
    let earlier = owners.map { earlierAddresses[$0] }
    if fault.lookups != .stale || earlier != current {
      observer.notifications.append(.effect(.lookupsAffected, of: FaultAction(fault)))
    }
    switch fault.lookups {
    case .fail: return .serverFailure
    case .notFound: return .notFound
    case .timeOut: return .dropped
    case .slow: return .found(current, after: fault.delay)
    case .stale: return .found(earlier, after: .zero)
    }
  }

  /// Returns the indices of the hosts that have a lowercase name or alias.
  func hosts(named name: String) -> [Int] {
    (image?.hosts ?? []).filter { $0.name.lowercased() == name }.compactMap { cluster.owner(of: $0.ip) }
  }
}
