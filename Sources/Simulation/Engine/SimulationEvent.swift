import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry

@usableFromInline typealias Event<P: Program> = SimulationEvent<P.Message, P.Record, P.Request>

/// A scheduled event. Unlabeled integers are process indices unless stated otherwise.
@usableFromInline
enum SimulationEvent<Message: WireMessage, Record: StoredRecord, Request: RecordedOperation>: Sendable {
  case delivery(Delivery<Message>)
  case timer(Int32, TimerID)
  /// A sync completes. `incarnation` identifies the incarnation that started it.
  case sync(Int32, incarnation: UInt32, WriteToken, SyncOutcome)
  case start(Int32, incarnation: UInt32)
  /// An input that is delivered only if the process is still in the given incarnation.
  case input(Int32, incarnation: UInt32, ProgramInput<Message, Record, Request>, TraceContext?)
  /// The client operation with the given number is due to start. Its start time is either scheduled explicitly or
  /// drawn from a Poisson process.
  case arrival(UInt64)
  /// A client's think time elapsed.
  case turn(Int32, incarnation: UInt32)
  case ready(Int32, incarnation: UInt32)
  /// The fault with the given plan index begins. `occurrence` counts its earlier occurrences.
  case faultBegins(Int32, occurrence: UInt32)
  /// The fault occurrence with the given number ends.
  case faultEnds(UInt32)
  /// The current phase of the fault occurrence with the given number ends.
  case faultPhaseEnds(UInt32)
  case heal
  case work(Int32)
  case outOfMemory(Int32)
  /// A restart request arrives at a process's host.
  case restart(Int32)
  /// The companion simulation has events to run.
  case companion
}

extension SimulationEvent: Schedulable {
  /// The event's scheduling lane; nil for starts, faults and operation arrivals, which run exactly on schedule.
  @inlinable
  var lane: Lane? {
    switch self {
    case .delivery(let delivery):
      Lane(from: UInt32(truncatingIfNeeded: delivery.from), to: UInt32(truncatingIfNeeded: delivery.to))
    // A message from the backlog stays ordered with the other messages on its link.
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
  /// The index of the process that handles the event; nil if there is none.
  var process: Int? {
    if case .start(let process, _) = self { Int(process) } else { lane.map { Int($0.to) } }
  }
}

/// A message that a partition is holding back, with its sender's incarnation. A message that was in flight when the
/// partition began stays ahead of later messages.
@usableFromInline typealias HeldDelivery<Message: Sendable> = (
  delivery: Delivery<Message>, wasInFlight: Bool, incarnation: UInt32
)

@usableFromInline struct Delivery<Message: Sendable>: Sendable {
  @usableFromInline var message: Message
  /// The index of the sending process.
  @usableFromInline var from: Int32
  @usableFromInline var to: Int32
  @usableFromInline var link: Int32
  @usableFromInline var connection: UInt32
  /// The message's digest.
  @usableFromInline var fingerprint: UInt64
  @usableFromInline var context: TraceContext?
  /// The message's number in the `EventTrace`; 0 if tracing is off.
  @usableFromInline var traced: UInt32

  @inlinable
  init(
    message: Message, from: Int, to: Int, link: Int, connection: UInt32, fingerprint: UInt64,
    context: TraceContext?,
    traced: UInt32
  ) {
    self.message = message
    self.from = Int32(truncatingIfNeeded: from)
    self.to = Int32(truncatingIfNeeded: to)
    self.link = Int32(truncatingIfNeeded: link)
    self.connection = connection
    self.fingerprint = fingerprint
    self.context = context
    self.traced = traced
  }

  /// Returns the message and consumes the delivery.
  @inlinable
  consuming func takeMessage() -> Message { message }
}
