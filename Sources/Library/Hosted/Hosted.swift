import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A type-erased program for nodes that are known only at run time, such as those of a package that uses Faultline.
/// The simulation is compiled once for this type instead of for each node type.
package struct Hosted: Program {
  package typealias Message = HostedMessage
  package typealias Record = HostedRecord
  package typealias Requests = HostedRequests

  package private(set) var node: any HostedNode

  package init(_ node: any HostedNode) { self.node = node }

  package mutating func step(_ input: Input<Hosted>, context: inout StepContext, effects: inout Effects<Hosted>) {
    node.step(input, context: &context, effects: &effects)
  }

  package var status: Status { node.status }
  package var details: [(name: StaticText, value: Detail)] { node.details }
}

/// A node of a `Hosted` program, with the same contract as `Program`.
package protocol HostedNode: Sendable {
  mutating func step(_ input: Input<Hosted>, context: inout StepContext, effects: inout Effects<Hosted>)
  var status: Status { get }
  var details: [(name: StaticText, value: Detail)] { get }
  /// The node's first API usage error, such as sending an undecodable message; nil if there is none.
  var usageError: String? { get }
}

/// A value together with its encoded bytes. Receivers use the value directly, so they do not have to decode the
/// bytes.
package final class HostedValue: Sendable {
  package let bytes: [UInt8]
  /// The original value; nil if it was read from the wire and only its bytes are known.
  package let value: (any Sendable)?
  /// The index of the message kind.
  package let kind: UInt8
  /// The ID of the client request that this message belongs to, or nil if it is not part of a client request.
  package let request: RequestID?
  let hash: UInt64

  package init(_ bytes: [UInt8], _ value: (any Sendable)?, kind: UInt8 = 0, request: RequestID? = nil) {
    self.request = request
    self.bytes = bytes
    self.value = value
    self.kind = kind
    var digest = Digest()
    digest.fold(bytes: bytes)
    hash = digest.words.low
  }

  package var summary: String { value.map { "\($0)" } ?? "\(bytes.count) bytes" }
}

package struct HostedMessage: WireMessage {
  package let content: HostedValue

  package init(_ content: HostedValue) { self.content = content }

  /// A placeholder list of message kinds. The actual names come from `ProgramInterface.messageKinds`.
  package static let kinds: [StaticString] = ["message"]
  package var kind: UInt8 { content.kind }
  package var wireSize: Int { (content.request == nil ? 5 : 13) + content.bytes.count }
  package var summary: String { content.summary }

  /// The flag in the first byte that indicates that a request ID follows.
  private static let hasRequest: UInt8 = 0x80

  package func encode(into writer: inout WireWriter) {
    writer.write(content.kind | (content.request == nil ? 0 : Self.hasRequest))
    if let request = content.request { writer.write(request.rawValue) }
    writer.write(content.bytes)
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> HostedMessage {
    let start = reader.position
    let first = try reader.byte()
    let kind = first & ~hasRequest
    guard kind < StepLimits.kinds else { throw WireError(position: start, expected: "a kind of message") }
    let request = first == kind ? nil : RequestID(try reader.word64())
    let message = HostedMessage(HostedValue(try reader.string(), nil, kind: kind, request: request))
    try reader.end()
    return message
  }

  package func fold(into digest: inout Digest) { digest.fold(content.hash) }
}

package struct HostedRecord: StoredRecord {
  package let content: HostedValue

  package init(_ content: HostedValue) { self.content = content }

  package var storedSize: Int { content.bytes.count }
  package func fold(into digest: inout Digest) { digest.fold(content.hash) }
}
