import HostedProgram
import Primitives

/// A client's request, and the reply that it got.
public struct ClientOperation<Message: Codable & Sendable>: Sendable {
  /// The number of the request, from 0.
  public let number: Int
  /// The message of the client.
  public let request: Message
  /// When the request reached a node, in time since the beginning of the run.
  public let sentAt: Duration
  /// nil if there was no reply. The request may have had its effect all the same.
  public let reply: Message?
  /// When the reply was sent, in time since the beginning of the run; nil if there was none.
  public let repliedAt: Duration?
  /// The encoded reply, by which replies are compared.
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

/// What one node without faults would do: the standard by which the replies of a cluster are judged.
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
  /// The message of the node: requests and replies.
  associatedtype Message: Codable & Sendable
  /// Carries out a request, and returns the reply.
  mutating func reply(to request: Message) -> Message
}

extension Cluster where N: Node {
  /// Checks that the replies of the last run are linearizable: there is an order of all requests in which one node
  /// without faults would have given the same replies, and in which every request takes effect between its invocation
  /// and its reply (Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects", 1990).
  ///
  /// - Parameter model: the node without faults, in its first state.
  /// - Throws: `ClusterError` if there is no such order, if too few requests had a reply to tell, or if the search takes
  ///   more than ten million steps.
  public func checkLinearizability<Model: SequentialModel>(_ model: Model) throws where Model.Message == N.Message {
    let operations = operations
    guard operations.contains(where: { $0.reply != nil }) else {
      throw ClusterError("linearizability was not checked: no request had a reply")
    }
    var search = LinearizabilitySearch(operations)
    switch try search.run(from: model) {
    case .found: return
    case .impossible(let operation):
      let reply = operation.reply.map { "\($0)" } ?? ""
      throw ClusterError(
        "the replies are not linearizable: no order of the requests explains that request \(operation.number), "
          + "\(operation.request), got the reply \(reply)")
    case .tooLong: throw ClusterError("linearizability was not decided within ten million steps")
    }
  }
}

/// Searches for an order of the operations that the model explains (Wing and Gong, "Testing and verifying concurrent
/// objects", 1993, with the memory of states by Lowe, "Testing for linearizability", 2017).
private struct LinearizabilitySearch<Message: Codable & Sendable> {
  enum Result {
    case found
    /// The operation whose reply no order explained, in the attempt that went furthest.
    case impossible(ClientOperation<Message>)
    case tooLong
  }

  /// A state that was reached, and the operations that led to it.
  private struct Reached<Model: SequentialModel>: Hashable {
    let operations: [UInt64]
    let model: Model
  }

  private static var mostSteps: Int { 10_000_000 }

  private let operations: [ClientOperation<Message>]
  /// The beginnings and ends of the operations in the order of time, as a doubly linked list: the numbers of operations,
  /// and negated for ends. Place 0 is the head.
  private var events: [Int] = [0]
  private var next: [Int] = []
  private var previous: [Int] = []
  /// For each operation, the places of its beginning and of its end; 0 if it has none.
  private var places: [(begin: Int, end: Int)]

  init(_ operations: [ClientOperation<Message>]) {
    self.operations = operations
    places = Array(repeating: (0, 0), count: operations.count)
    // If one operation ends at the moment at which another one begins, either can be first.
    var moments: [(at: Duration, isBegin: Bool, operation: Int)] = []
    for (number, operation) in operations.enumerated() {
      moments.append((operation.sentAt, true, number))
      if let end = operation.repliedAt { moments.append((end, false, number)) }
    }
    moments.sort { ($0.at, $0.isBegin ? 0 : 1, $0.operation) < ($1.at, $1.isBegin ? 0 : 1, $1.operation) }
    for moment in moments {
      if moment.isBegin {
        places[moment.operation].begin = events.count
      } else {
        places[moment.operation].end = events.count
      }
      events.append(moment.isBegin ? moment.operation + 1 : -moment.operation - 1)
    }
    next = Array(1...events.count)
    previous = Array(-1..<(events.count - 1))
  }

  private mutating func remove(_ place: Int) {
    guard place > 0 else { return }
    next[previous[place]] = next[place]
    if next[place] < events.count { previous[next[place]] = previous[place] }
  }

  private mutating func putBack(_ place: Int) {
    guard place > 0 else { return }
    next[previous[place]] = place
    if next[place] < events.count { previous[next[place]] = place }
  }

  mutating func run<Model: SequentialModel>(from start: Model) throws -> Result where Model.Message == Message {
    var model = start
    var done = [UInt64](repeating: 0, count: (operations.count + 63) / 64)
    var known: Set<Reached<Model>> = []
    var chosen: [(operation: Int, before: Model)] = []
    var open = operations.count { $0.repliedAt != nil }
    var furthest = (count: -1, operation: 0)
    var place = next[0]
    // Requests without a reply are tried after all others, because most of them explain nothing.
    var triesUnanswered = false
    var steps = 0
    while open > 0 {
      steps += 1
      guard steps < Self.mostSteps else { return .tooLong }
      let event = place < events.count ? events[place] : 0
      if event > 0, triesUnanswered == (operations[event - 1].repliedAt == nil) {
        let number = event - 1
        let operation = operations[number]
        var after = model
        let reply = after.reply(to: operation.request)
        if try operation.encodedReply.map({ try ValueEncoder.encode(reply) == $0 }) ?? true {
          done[number / 64] |= 1 << UInt64(number % 64)
          if known.insert(Reached(operations: done, model: after)).inserted {
            chosen.append((number, model))
            model = after
            remove(places[number].end)
            remove(places[number].begin)
            if operation.repliedAt != nil { open -= 1 }
            (place, triesUnanswered) = (next[0], false)
            continue
          }
          done[number / 64] &= ~(1 << UInt64(number % 64))
        }
        place = next[place]
      } else if event > 0 {
        place = next[place]
      } else if !triesUnanswered {
        (place, triesUnanswered) = (next[0], true)
      } else {
        // The operation that ends here must come before all that begin later, and nothing allows it.
        if event < 0, chosen.count > furthest.count { furthest = (chosen.count, -event - 1) }
        guard let last = chosen.popLast() else { return .impossible(operations[furthest.operation]) }
        model = last.before
        done[last.operation / 64] &= ~(1 << UInt64(last.operation % 64))
        putBack(places[last.operation].begin)
        putBack(places[last.operation].end)
        if operations[last.operation].repliedAt != nil { open += 1 }
        (place, triesUnanswered) = (next[places[last.operation].begin], operations[last.operation].repliedAt == nil)
      }
    }
    return .found
  }
}
