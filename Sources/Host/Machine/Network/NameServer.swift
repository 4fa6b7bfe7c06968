import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets

/// A DNS server for host names (RFC 1035, section 4.1), at the address of Docker's embedded DNS server. Programs
/// such as nginx and dig need it, because they do not read `/etc/hosts`.
final class NameServer: HostTask {
  private static let headerSize = 12

  private var socket: Int?
  var deadline: Instant { socket == nil ? .zero : .never }

  func advance(on host: MachineHost) throws -> Bool {
    let socket = try socket ?? listen(on: &host.network.stack)
    self.socket = socket
    while let query = host.network.stack.nextDatagram(of: socket) {
      _ = try? host.network.stack.receive(socket, into: UnsafeMutableRawBufferPointer(start: nil, count: 0))
      Self.response(to: query.payload, host.image?.hosts ?? [])?.withUnsafeBytes {
        _ = try? host.network.stack.send(socket, $0, to: query.source)
      }
    }
    return true
  }

  func end(on host: MachineHost) {
    if let socket = exchange(&socket, with: nil) { host.network.stack.close(socket) }
  }

  private func listen(on stack: inout NetworkStack) throws -> Int {
    var options = SocketOptions()
    options.reusesAddress = true
    let socket = stack.open(isStream: false)
    stack.configure(socket, options)
    try stack.bind(socket, to: MachineNetwork.nameServer.bound)
    return socket
  }

  /// Builds the response to a DNS query, or returns nil if the query is malformed.
  private static func response(to query: [UInt8], _ hosts: [(name: String, ip: UInt32)]) -> [UInt8]? {
    var labels = [String]()
    var rest = query.dropFirst(headerSize)
    while let length = rest.popFirst().map(Int.init), length > 0 {
      labels.append(String(decoding: rest.prefix(length), as: UTF8.self))
      rest = rest.dropFirst(length)
    }
    // The type and the class follow the name.
    guard rest.count >= 4 else { return nil }
    let name = labels.joined(separator: ".").lowercased()
    let known = hosts.filter { $0.name.lowercased() == name }
    let asksForIPv4 = rest.starts(with: [0, 1])
    let addresses = asksForIPv4 ? known.prefix(24).map(\.ip) : []
    let isResponse: UInt8 = 0x80
    let hasRecursion: UInt8 = 0x80
    let noSuchName: UInt8 = 3
    var response = Array(query[..<2])
    response += [isResponse | query[2] & 1, hasRecursion | (known.isEmpty ? noSuchName : 0)]
    response += [0, 1, 0, UInt8(addresses.count), 0, 0, 0, 0]
    response += query[headerSize..<rest.startIndex + 4]
    for ip in addresses {
      // A pointer to the question name, type A, class IN, a TTL of 600 s, and the data length.
      response += [0xC0, 12, 0, 1, 0, 1, 0, 0, 2, 88, 0, 4]
      response += withUnsafeBytes(of: ip.bigEndian, Array.init)
    }
    return response
  }
}
