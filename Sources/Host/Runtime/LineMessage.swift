import FaultlineNode
import FaultlinePrimitives
import FaultlineSystem

/// A Maelstrom message: one line of JSON that a process reads or writes.
package struct LineMessage: WireMessage {
  private final class Content: Sendable {
    let line: [UInt8]
    let body: Value
    let hash: UInt64

    init(_ line: [UInt8], _ body: Value) {
      self.line = line
      self.body = body
      var digest = Digest()
      digest.fold(bytes: line)
      hash = digest.words.low
    }
  }

  /// The category of a message, determined by its sender and receiver.
  package enum Route: UInt8 {
    /// A message between nodes.
    case message
    /// A request from a client to a node.
    case request
    /// A reply from a node to a client.
    case reply
    /// A message between a node and a service.
    case service
  }

  private let content: Content
  package let route: Route
  package var kind: UInt8 { route.rawValue }
  /// The offset added to `kind` to form the first byte of an encoded message. Encoded packets start with a lower
  /// byte, so the two can be told apart.
  static let firstByte: UInt8 = 128
  package static let kinds: [StaticString] = ["message", "request", "reply", "service"]

  /// Creates a message from its complete encoded `line` and the `body` parsed from it.
  package init(_ route: Route, line: [UInt8], body: Value) {
    self.route = route
    content = Content(line, body)
  }

  package init(_ route: Route, from sender: String, to receiver: String, _ body: [String: Value]) {
    let message = Value.map(["src": .text(sender), "dest": .text(receiver), "body": .map(body)])
    self.init(route, line: message.jsonBytes, body: .map(body))
  }

  package var line: [UInt8] { content.line }
  package var body: Value { content.body }
  package var type: String { body["type"]?.text ?? "" }

  /// The integers found in the message's JSON, in no particular order. Each may be a set element or a log message
  /// that the sender is propagating.
  package var values: [Int64] {
    func numbers(in json: Value) -> [Int64] {
      switch json {
      case .integer(let number): [number]
      case .list(let elements), .set(let elements): elements.flatMap(numbers)
      // JSON has no sets, so programs send the elements as the keys of an object.
      case .map(let members): members.keys.compactMap { Int64($0) } + members.values.flatMap(numbers)
      case .null, .truth, .number, .text: []
      }
    }
    if route == .request { return ["message", "element", "msg"].compactMap { body[$0]?.integer } }
    return body.members.filter { $0.key != "msg_id" && $0.key != "in_reply_to" }.map(\.value).flatMap(numbers)
  }

  package var summary: String {
    var members = body.map ?? [:]
    members["type"] = nil
    return "\(type) \(Value.map(members).json)"
  }

  package var wireSize: Int { 5 + line.count }
  package func encode(into writer: inout WireWriter) {
    writer.write(Self.firstByte + kind)
    writer.write(line)
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> LineMessage {
    let start = reader.position
    let route = Route(rawValue: try reader.byte() &- firstByte)
    let line = try reader.string()
    try reader.end()
    guard let route, let body = (try? Value(json: line))?["body"] else {
      throw WireError(position: start, expected: "a JSON message")
    }
    return LineMessage(route, line: line, body: body)
  }

  package func fold(into digest: inout Digest) { digest.fold(content.hash) }
}

extension HostContext {
  package func send(_ line: LineMessage, to receiver: Endpoint) {
    outbox.effects.append(.send(.line(line), to: receiver))
  }
}
