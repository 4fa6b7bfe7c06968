import FaultlineCompression
import FaultlineSockets

/// An HTTP/1.1 connection (RFC 9112) between the simulator and a program on a simulated machine. An HTTP
/// library cannot be used, because the socket belongs to the simulated network.
struct HTTPConnection {
  struct Message {
    /// The start line, such as `HTTP/1.1 200 OK` or `POST /v1/traces HTTP/1.1`.
    let start: String
    /// The header values, keyed by lowercase name.
    let headers: [String: String]
    var body: [UInt8] = []
  }

  private static let maxBytes = 64 << 20
  private static let lineEnd = Array("\r\n".utf8)

  let socket: Int
  private var unsent: [UInt8] = []
  private var received: [UInt8] = []
  /// Whether the connection will receive no more bytes.
  private(set) var isAtEnd = false

  init(_ socket: Int) { self.socket = socket }

  var hasUnsentBytes: Bool { !unsent.isEmpty }

  mutating func send(_ start: String, _ headers: [String], body: String = "") {
    unsent += (([start] + headers + ["", body]).joined(separator: "\r\n")).utf8
  }

  /// Sends and receives without blocking, and returns the next complete message, if any.
  mutating func exchange(on stack: inout NetworkStack) -> Message? {
    if !unsent.isEmpty { unsent.removeFirst(unsent.withUnsafeBytes { try? stack.send(socket, $0) } ?? 0) }
    let isReadable = !stack.events(of: socket).isDisjoint(with: [.readable, .error, .hangup])
    while isReadable, !isAtEnd {
      var buffer = [UInt8](repeating: 0, count: max(1, stack.unreadBytes(of: socket)))
      do {
        let count = try buffer.withUnsafeMutableBytes { try stack.receive(socket, into: $0).count }
        received += buffer[..<count]
        isAtEnd = count == 0 || received.count > Self.maxBytes
      } catch {
        isAtEnd = error as? SocketError != .wouldBlock
        break
      }
    }
    return takeMessage()
  }

  private mutating func takeMessage() -> Message? {
    guard let blank = received.firstRange(of: Self.lineEnd + Self.lineEnd) else { return nil }
    let lines = String(decoding: received[..<blank.lowerBound], as: UTF8.self).split(separator: "\r\n")
    let fields = lines.dropFirst().map { $0.lowercased().split(separator: ":", maxSplits: 1) }.filter {
      $0.count == 2
    }
    let headers = Dictionary(fields.map { (String($0[0]), String($0[1].drop { $0 == " " })) }) { $1 }
    var message = Message(start: String(lines.first ?? ""), headers: headers)
    var rest = received[blank.upperBound...]
    if headers["transfer-encoding"] == "chunked" {
      while true {
        guard let end = rest.firstRange(of: Self.lineEnd),
          let size = UInt32(
            String(decoding: rest[..<end.lowerBound].prefix { $0 != 59 }, as: UTF8.self), radix: 16),
          rest.endIndex - end.upperBound >= Int(size) + 2
        else { return nil }
        message.body += rest[end.upperBound...].prefix(Int(size))
        rest = rest[end.upperBound...].dropFirst(Int(size) + 2)
        if size == 0 { break }
      }
    } else {
      // A response without Content-Length ends when the connection closes.
      let defaultLength = message.start.hasPrefix("HTTP/") ? (isAtEnd ? rest.count : .max) : 0
      let length = headers["content-length"].flatMap { UInt32($0) }.map(Int.init) ?? defaultLength
      guard rest.count >= length else { return nil }
      message.body = Array(rest.prefix(length))
      rest = rest.dropFirst(length)
    }
    received = Array(rest)
    if headers["content-encoding"] == "gzip" { message.body = Gzip.decompressed(message.body) ?? message.body }
    return message
  }
}

extension NetworkStack {
  /// Opens a socket on which the simulator accepts connections from programs.
  mutating func openListener(at address: SocketAddress) throws(SocketError) -> Int {
    var options = SocketOptions()
    options.reusesAddress = true
    options.acceptsIPv6 = true
    let socket = open(isStream: true)
    configure(socket, options)
    try bind(socket, to: address)
    try listen(socket, backlog: 128)
    return socket
  }
}
