import FaultlineHosted
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineWorkloads

/// Adapts Faultline's workloads to your nodes by converting operations to messages and replies to outcomes.
///
/// ```swift
/// static var client: Client<Message>? {
///   Client([.generate], request: { _ in .next }) { reply in
///     if case .id(let id) = reply { .ok(.integer(id)) } else { .unknown("no identifier") }
///   }
/// }
/// ```
///
/// A scenario can then use any `workload` whose functions the client supports; see `docs/reference/workloads.md`.
/// Clients run on their own hosts, select nodes round-robin, and do not retry.
public struct Client<Message: Sendable>: Sendable {
  let functions: [Function]
  let request: @Sendable (Operation) -> Message
  let outcome: @Sendable (Message) -> Outcome

  /// Creates a client from closures that convert operations to messages and replies to outcomes.
  ///
  /// - Parameter functions: the functions that `request` accepts, such as `[.get, .put]`.
  public init(
    _ functions: [Function], request: @escaping @Sendable (Operation) -> Message,
    outcome: @escaping @Sendable (Message) -> Outcome
  ) {
    self.functions = functions
    self.request = request
    self.outcome = outcome
  }
}

/// Runs a `Client` as a process of the simulation.
struct GuestClient<N: Node>: HostedNode {
  private static var timer: TimerID { TimerID(0) }

  private let client: Client<N.Message>
  private let nodes: [String]
  private let timeout: Nanoseconds
  private var turn: Int
  private var memory: ClientMemory
  private var host = GuestHost<N>()
  /// The pending requests, ordered by deadline.
  private var calls: [(request: RequestID, operation: Operation, argument: Value?, node: Int, deadline: Instant)] =
    []

  /// Creates the client process with the zero-based index `number`.
  init(_ client: Client<N.Message>, number: Int, nodes: [String], timeout: Nanoseconds, _ memory: ClientMemory) {
    self.memory = memory
    self.client = client
    self.nodes = nodes
    self.timeout = timeout
    turn = number
  }

  var status: Status { Status(tags: 0, epoch: 0) }
  var details: [(name: StaticText, value: Detail)] { [("open calls", .number(UInt64(calls.count)))] }
  var usageError: String? { host.usageError }

  mutating func step(_ input: Input<Hosted>, context: inout StepContext, effects: inout Effects<Hosted>) {
    switch input {
    case .request(let request, .operation(var operation)):
      let argument = memory.argument(of: operation)
      operation.value = argument ?? operation.value
      guard let content = host.encode(client.request(operation)) else { return }
      turn += 1
      let node = operation.server.flatMap(nodes.firstIndex) ?? turn % nodes.count
      calls.append((request, operation, argument, node, context.monotonic + timeout))
      effects.send(GuestHost<N>.message(content, for: request), to: Endpoint(NodeID(UInt32(node))))
    case .message(let message, _):
      guard let index = calls.firstIndex(where: { $0.request == message.content.request }),
        let reply = host.decode(message.content)
      else { return }
      end(index, client.outcome(reply), &effects)
    case .timerFired:
      while calls.first?.deadline ?? .never <= context.monotonic { end(0, .unknown("timeout"), &effects) }
    default: return
    }
    if let first = calls.first {
      effects.append(.setTimer(Self.timer, after: max(.zero, first.deadline - context.monotonic)))
    }
  }

  private mutating func end(_ index: Int, _ outcome: Outcome, _ effects: inout Effects<Hosted>) {
    let call = calls.remove(at: index)
    var outcome = outcome
    outcome.server = nodes[call.node]
    outcome.argument = call.argument
    memory.remember(call.operation, outcome)
    effects.append(.reply(call.request, .outcome(outcome)))
  }
}
