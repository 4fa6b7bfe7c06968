import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets

/// Answers queries for the addresses of the hosts (RFC 1035, section 4.1), where a container of Docker has its name server. Programs
/// such as nginx and dig do not read `/etc/hosts`.
final class NameServer: HostTask {
  private static let headerSize = 12

  private var socket: Int?
  var deadline: Instant { socket == nil ? .zero : .never }

  func advance(on host: MachineHost) throws -> Bool {
    let socket = try socket ?? listen(on: &host.network.stack)
    self.socket = socket
    while let query = host.network.stack.nextDatagram(of: socket) {
      _ = try? host.network.stack.receive(socket, into: UnsafeMutableRawBufferPointer(start: nil, count: 0))
      Self.answer(to: query.payload, host.image?.hosts ?? [])?.withUnsafeBytes {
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

  /// nil if the query is malformed.
  private static func answer(to query: [UInt8], _ hosts: [(name: String, ip: UInt32)]) -> [UInt8]? {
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
    let (isResponse, hasRecursion, noSuchName): (UInt8, UInt8, UInt8) = (0x80, 0x80, 3)
    var answer = Array(query[..<2])
    answer += [isResponse | query[2] & 1, hasRecursion | (known.isEmpty ? noSuchName : 0)]
    answer += [0, 1, 0, UInt8(addresses.count), 0, 0, 0, 0]
    answer += query[headerSize..<rest.startIndex + 4]
    for ip in addresses {
      // A pointer to the name of the question, the type A, the class IN, 600 s, and the length.
      answer += [0xC0, 12, 0, 1, 0, 1, 0, 0, 2, 88, 0, 4]
      answer += withUnsafeBytes(of: ip.bigEndian, Array.init)
    }
    return answer
  }
}
