import Node
import Primitives
import Processes

/// A JSON message, as the processes write and read it.
package struct ExternalMessage: WireMessage {
  private final class Content: Sendable {
    let line: [UInt8]
    let body: JSON
    let hash: UInt64

    init(_ line: [UInt8], _ body: JSON) {
      self.line = line
      self.body = body
      var digest = Digest()
      digest.fold(bytes: line)
      hash = digest.words.low
    }
  }

  /// The kinds of sender and receiver.
  enum Kind: UInt8 {
    /// Between nodes.
    case message
    /// From a client to a node.
    case request
    /// From a node to a client.
    case reply
    /// Between a node and a service.
    case service
  }

  private let content: Content
  package let kind: UInt8
  package static let kinds: [StaticString] = ["message", "request", "reply", "service"]

  /// - Parameter line: the whole message, of which `body` is a part.
  init(_ kind: Kind, line: [UInt8], body: JSON) {
    self.kind = kind.rawValue
    content = Content(line, body)
  }

  init(_ kind: Kind, from sender: String, to receiver: String, _ body: [String: JSON]) {
    let message = JSON.object(["src": .text(sender), "dest": .text(receiver), "body": .object(body)])
    self.init(kind, line: message.bytes, body: .object(body))
  }

  var line: [UInt8] { content.line }
  var body: JSON { content.body }
  var type: String { body["type"]?.text ?? "" }

  /// The numbers in the message that may be elements of a set or messages of a log, in no order.
  var values: [Int64] {
    func numbers(in json: JSON) -> [Int64] {
      switch json {
      case .integer(let number): [number]
      case .list(let elements): elements.flatMap(numbers)
      // JSON has no sets, so programs send the elements as the keys of an object.
      case .object(let members): members.keys.compactMap { Int64($0) } + members.values.flatMap(numbers)
      case .null, .truth, .number, .text: []
      }
    }
    if Kind(rawValue: kind) == .request { return ["message", "element", "msg"].compactMap { body[$0]?.integer } }
    return (body.object ?? [:]).filter { $0.key != "msg_id" && $0.key != "in_reply_to" }.values.flatMap(numbers)
  }

  package var summary: String {
    var members = body.object ?? [:]
    members["type"] = nil
    return "\(type) \(JSON.object(members).description)"
  }

  package var wireSize: Int { 5 + line.count }
  package func encode(into writer: inout WireWriter) {
    writer.write(kind)
    writer.write(line)
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> ExternalMessage {
    let start = reader.position
    let (kind, line) = (Kind(rawValue: try reader.byte()), try reader.string())
    try reader.end()
    guard let kind, let body = (try? JSON(line))?["body"] else {
      throw WireError(position: start, expected: "a JSON message")
    }
    return ExternalMessage(kind, line: line, body: body)
  }

  package func fold(into digest: inout Digest) { digest.fold(content.hash) }
}
