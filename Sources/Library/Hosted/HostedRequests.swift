import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// The source of client requests for a `Hosted` program.
package struct HostedRequests: RequestSource {
  package typealias Request = HostedRequest
  package typealias Response = HostedReply

  /// Creates a request from its number.
  private let make: @Sendable (UInt64, Choices) -> HostedRequest

  package init(_ make: @escaping @Sendable (UInt64, Choices) -> HostedRequest) { self.make = make }

  package func request(number: UInt64, choices: Choices) -> HostedRequest { make(number, choices) }
}

package enum HostedRequest: RecordedOperation {
  /// A message for a node. Unless it expects a reply, the request completes when the node has processed it.
  case message(HostedValue, expectsReply: Bool)
  /// A workload operation for a client.
  indirect case operation(Operation)

  /// The operation type under which client messages are recorded in a history.
  package static let function = Function("request", of: "node")

  package var name: StaticText {
    if case .operation(let operation) = self { operation.name } else { Self.function.name }
  }
  package var arguments: [(name: StaticText, value: Value)] {
    switch self {
    case .message(let content, _): [("message", .text(content.summary))]
    case .operation(let operation): operation.arguments
    }
  }
  package func fold(into digest: inout Digest) {
    switch self {
    case .message(let content, _): digest.fold(content.hash)
    case .operation(let operation): operation.fold(into: &digest)
    }
  }
}

package enum HostedReply: RecordedOutcome {
  indirect case outcome(Outcome)
  case reply(HostedValue)
  /// The node processed a message that expects no reply.
  case taken

  package var kind: OutcomeKind { if case .outcome(let outcome) = self { outcome.kind } else { .ok } }
  package var results: [(name: StaticText, value: Value)] {
    switch self {
    case .reply(let content): [("reply", .text(content.summary))]
    case .taken: []
    case .outcome(let outcome): outcome.results
    }
  }
  package func fold(into digest: inout Digest) {
    switch self {
    case .reply(let content): digest.fold(content.hash)
    case .taken: digest.fold(1)
    case .outcome(let outcome): outcome.fold(into: &digest)
    }
  }
}
