import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry

@usableFromInline typealias Event<P: Program> = SimulationEvent<P.Message, P.Record, P.Request>

/// A future event. Numbers are indices of processes, unless stated otherwise.
@usableFromInline
enum SimulationEvent<Message: WireMessage, Record: StoredRecord, Request: RecordedOperation>: Sendable {
  case delivery(Delivery<Message>)
  case timer(Int32, TimerID)
  /// A sync ends. `incarnation` is the incarnation that began it.
  case sync(Int32, incarnation: UInt32, WriteToken, SyncOutcome)
  case start(Int32, incarnation: UInt32)
  /// An input for one incarnation of a process, and for no other.
  case input(Int32, incarnation: UInt32, ProgramInput<Message, Record, Request>, TraceContext?)
  /// The client operation with this number is due: the next one of a Poisson process, or one at a random moment.
  case arrival(UInt64)
  /// A client has finished its think time.
  case turn(Int32, incarnation: UInt32)
  case ready(Int32, incarnation: UInt32)
  /// The index of a fault, and how often it has begun before.
  case faultBegins(Int32, occurrence: UInt32)
  /// The number of an occurrence of a fault.
  case faultEnds(UInt32)
  /// The number of an occurrence of a fault with several phases, one of which is over.
  case faultPhaseEnds(UInt32)
  case heal
  case work(Int32)
  case outOfMemory(Int32)
  /// An order to restart a process arrives at its host.
  case restart(Int32)
  /// Events of the companion are due.
  case companion
}

extension SimulationEvent: Schedulable {
  /// Starts, faults and arrivals of operations have no lane, because they happen exactly when they are planned.
  @inlinable
  var lane: Lane? {
    switch self {
    case .delivery(let delivery):
      Lane(from: UInt32(truncatingIfNeeded: delivery.from), to: UInt32(truncatingIfNeeded: delivery.to))
    // A message that has waited for its process keeps its place among the messages of its link.
    case .input(let process, _, .message(_, let from), _):
      Lane(from: from.host.rawValue, to: UInt32(truncatingIfNeeded: process))
    case .timer(let process, _), .sync(let process, _, _, _), .input(let process, _, _, _), .turn(let process, _),
      .ready(let process, _), .work(let process), .outOfMemory(let process), .restart(let process):
      Lane(of: UInt32(truncatingIfNeeded: process))
    case .start, .arrival, .faultBegins, .faultEnds, .faultPhaseEnds, .heal, .companion: nil
    }
  }
}

extension SimulationEvent {
  /// The index of the process that takes part in it; nil if there is none.
  var process: Int? {
    if case .start(let process, _) = self { Int(process) } else { lane.map { Int($0.to) } }
  }
}

/// A message that waits on a held link, with the incarnation of its sender. If it was in flight when the hold began, it
/// stays ahead of messages that were sent later.
@usableFromInline typealias HeldDelivery<Message: Sendable> = (
  delivery: Delivery<Message>, wasInFlight: Bool, incarnation: UInt32
)

@usableFromInline struct Delivery<Message: Sendable>: Sendable {
  @usableFromInline var message: Message
  /// Indices of processes.
  @usableFromInline var from: Int32
  @usableFromInline var to: Int32
  @usableFromInline var link: Int32
  @usableFromInline var connection: UInt32
  /// The message's digest.
  @usableFromInline var mark: UInt64
  @usableFromInline var context: TraceContext?
  /// Its number in the `EventTrace`; 0 if none is recorded.
  @usableFromInline var traced: UInt32

  @inlinable
  init(
    message: Message, from: Int, to: Int, link: Int, connection: UInt32, mark: UInt64, context: TraceContext?,
    traced: UInt32
  ) {
    self.message = message
    self.from = Int32(truncatingIfNeeded: from)
    self.to = Int32(truncatingIfNeeded: to)
    self.link = Int32(truncatingIfNeeded: link)
    self.connection = connection
    self.mark = mark
    self.context = context
    self.traced = traced
  }

  /// Returns the message and consumes the delivery.
  @inlinable
  consuming func takeMessage() -> Message { message }
}
