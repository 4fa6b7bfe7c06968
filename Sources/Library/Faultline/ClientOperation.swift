import FaultlineHistories
import FaultlineHosted
import FaultlinePrimitives

/// A client request and its reply.
public struct ClientOperation<Message: Codable & Sendable>: Sendable {
  /// The zero-based request number.
  public let number: Int
  /// The message that the client sent.
  public let request: Message
  /// The time at which the request reached a node, relative to the start of the run.
  public let sentAt: Duration
  /// The reply; nil if there was none. A request without a reply may still have taken effect.
  public let reply: Message?
  /// The time at which the reply was sent, relative to the start of the run; nil if there was none.
  public let repliedAt: Duration?
  /// The reply in encoded form, which allows replies to be compared for equality; nil if there was no reply.
  let encodedReply: [UInt8]?

  init?(_ operation: HostedOperation) {
    guard let request = operation.request.value as? Message else { return nil }
    number = Int(operation.number)
    self.request = request
    sentAt = .nanoseconds(operation.sentAt.nanoseconds)
    reply = operation.reply?.content.value as? Message
    repliedAt = operation.reply.map { .nanoseconds($0.at.nanoseconds) }
    encodedReply = operation.reply?.content.bytes
  }
}

/// A sequential specification: the behavior of a single fault-free node, against which a cluster's replies are
/// checked.
///
/// ```swift
/// struct Register: SequentialModel {
///   var value = 0
///   mutating func reply(to request: Message) -> Message {
///     switch request {
///     case .write(let new): value = new; return .written
///     default: return .value(value)
///     }
///   }
/// }
/// ```
public protocol SequentialModel: Hashable, Sendable {
  /// The node's message type, which covers requests and replies.
  associatedtype Message: Codable & Sendable
  /// Applies a request and returns the reply.
  mutating func reply(to request: Message) -> Message
}

extension Cluster where N: Node {
  /// Checks that the replies of the last run are linearizable: there is an order of all requests in which one node
  /// without faults would have given the same replies, and in which every request takes effect between its invocation
  /// and its reply (Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects", 1990).
  ///
  /// - Parameter model: the sequential model in its initial state.
  /// - Throws: `ClusterError` if there is no such order, if too few requests had a reply to tell, or if the search takes
  ///   more than ten million steps.
  public func checkLinearizability<Model: SequentialModel>(_ model: Model) throws where Model.Message == N.Message {
    let operations = operations
    guard operations.contains(where: { $0.reply != nil }) else {
      throw ClusterError("linearizability was not checked: no request had a reply")
    }
    let numbered = Dictionary(uniqueKeysWithValues: operations.map { (UInt64($0.number), $0) })
    let history = try History(
      recording.history, processes: recording.processes, .functions([HostedRequest.function]))
    switch Specification(model: model, operations: numbered).search(history, budget: 10_000_000) {
    case .linearizable: return
    case .unexplained(let call):
      let operation = numbered[call.number]!
      throw ClusterError(
        "the replies are not linearizable: no order of the requests explains why request \(operation.number), "
          + "\(operation.request), got the reply \(operation.reply.map { "\($0)" } ?? "")")
    case .inconclusive: throw ClusterError("linearizability was not decided within ten million steps")
    }
  }
}

/// Adapts a `SequentialModel` to the linearizability checker by looking up each call's messages by number.
private struct Specification<Model: SequentialModel>: SequentialSpecification {
  var model: Model
  let operations: [UInt64: ClientOperation<Model.Message>]

  static func == (left: Self, right: Self) -> Bool { left.model == right.model }
  func hash(into hasher: inout Hasher) { hasher.combine(model) }

  mutating func apply(_ call: Call) -> Bool {
    // A request that never reached its node had no effect.
    guard let operation = operations[call.number] else { return true }
    let reply = model.reply(to: operation.request)
    return operation.encodedReply.map { (try? ValueEncoder.encode(reply)) == $0 } ?? true
  }
}
