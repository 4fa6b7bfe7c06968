import FaultlineCompression
import FaultlineSockets

/// An HTTP/1.1 request or response (RFC 9112) between the simulator and a program. An HTTP library cannot be used,
/// because the socket belongs to the simulated network.
package struct HTTPMessage {
  private static let validStatuses = 100...999
  private static let statusesWithoutBody = [204, 304]

  /// The start line, such as `HTTP/1.1 200 OK` or `POST /v1/traces HTTP/1.1`.
  package let start: String
  /// The header values, keyed by lowercase name.
  package let headers: [String: String]
  package var body: [UInt8] = []

  /// The status code of a response; nil if the start line has none.
  package var status: Int? {
    guard start.hasPrefix("HTTP/"), let code = start.split(separator: " ").dropFirst().first.flatMap({ Int($0) })
    else { return nil }
    return Self.validStatuses.contains(code) ? code : nil
  }

  /// Returns the value of a header in which case does not matter, in lowercase; empty if it is absent.
  package func token(_ name: String) -> String { headers[name]?.lowercased() ?? "" }

  package var text: String { String(decoding: body, as: UTF8.self) }
  /// Whether the message is an interim response, which precedes the final one.
  var isInterim: Bool { status.map { $0 / 100 == 1 } ?? false }
  var isChunked: Bool { token("transfer-encoding") == "chunked" }

  /// The length of a body that is not chunked; nil if the body ends when the connection closes (section 6.3).
  var bodyLength: Int? {
    if isInterim || status.map(Self.statusesWithoutBody.contains) == true { return 0 }
    if let length = headers["content-length"].flatMap({ UInt32($0) }) { return Int(length) }
    return start.hasPrefix("HTTP/") ? nil : 0
  }

  /// Whether the sender of this response closes the connection after it (section 9.3).
  package var endsConnection: Bool {
    let options = token("connection")
    if options.contains("close") || !isChunked && bodyLength == nil { return true }
    return start.hasPrefix("HTTP/1.0") && !options.contains("keep-alive") && headers["keep-alive"] == nil
  }

  package static func bytes(_ start: String, _ headers: [String], body: String = "") -> String.UTF8View {
    ([start] + headers + ["", body]).joined(separator: "\r\n").utf8
  }

  // MARK: Parsing
  // These functions remove an item from the input. They return nil if the item is incomplete.

  /// Parses the start line and the headers.
  package static func parseHead(_ input: inout BufferedSocket.Input) -> HTTPMessage? {
    var start = input.takeLine()
    while start == "" { start = input.takeLine() }
    guard let start, let headers = parseFields(&input) else { return nil }
    return HTTPMessage(start: start, headers: headers)
  }

  /// Parses one chunk of a body (section 7.1). The last chunk is empty.
  package static func parseChunk(_ input: inout BufferedSocket.Input) -> BufferedSocket.Input? {
    guard let line = input.takeLine(), let size = UInt32(line.prefix { $0 != ";" }.trimmingWhitespace, radix: 16)
    else { return nil }
    guard size > 0 else { return parseFields(&input).map { _ in [] } }
    guard let chunk = input.takeBytes(Int(size)), input.takeLine() != nil else { return nil }
    return chunk
  }

  private static func parseFields(_ input: inout BufferedSocket.Input) -> [String: String]? {
    var fields: [String: String] = [:]
    while let line = input.takeLine() {
      if line.isEmpty { return fields }
      guard let colon = line.utf8.firstIndex(of: UInt8(ascii: ":")) else { continue }
      fields[line[..<colon].lowercased()] = line[line.utf8.index(after: colon)...].trimmingWhitespace
    }
    return nil
  }
}

extension BufferedSocket {
  package mutating func send(_ start: String, _ headers: [String], body: String = "") {
    write(HTTPMessage.bytes(start, headers, body: body))
  }

  /// Sends and receives without blocking, and returns the next complete HTTP message, with its body decompressed.
  package mutating func exchange(on stack: inout NetworkStack) -> HTTPMessage? {
    transfer(on: &stack)
    guard var message = takeMessage() else { return nil }
    if message.token("content-encoding") == "gzip" {
      message.body = Gzip.decompressed(message.body) ?? message.body
    }
    return message
  }
}

extension Substring {
  /// The text without leading and trailing ASCII whitespace.
  package var trimmingWhitespace: String {
    func isWhitespace(_ byte: UInt8) -> Bool { " \t\r\n".utf8.contains(byte) }
    var bytes = utf8.drop(while: isWhitespace)
    while bytes.last.map(isWhitespace) == true { bytes.removeLast() }
    return String(decoding: bytes, as: UTF8.self)
  }
}
