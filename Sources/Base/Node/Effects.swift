import FaultlinePrimitives
import FaultlineTelemetry

/// An action that a process running the program `P` asks its host to perform.
public typealias Effect<P: Program> = ProgramEffect<P.Message, P.Record, P.Response>

/// An action that a process asks its host to perform. The type is generic over the program's associated types
/// instead of the program, because effects are copied and destroyed for every event and would otherwise need a
/// run-time type lookup each time.
public enum ProgramEffect<Message: Sendable, Record: Sendable, Response: Sendable>: Sendable {
  /// Sends a message. If `after` is set, the message is sent once that write is durable, and never if the write
  /// fails. `under` is the open span that the message belongs to.
  case send(Message, to: Endpoint, after: WriteToken?, under: SpanKey?)
  /// Sets or resets the timer to fire once `after` has elapsed on the monotonic clock.
  case setTimer(TimerID, after: Nanoseconds)
  case cancelTimer(TimerID)
  case append(Record, to: FileID)
  /// Removes all records from position `keeping` onward.
  case truncate(FileID, keeping: Int)
  /// Removes the records before the given position; the remaining records keep their positions. If the file ends
  /// earlier, it becomes empty and the next record gets this position. Removed records may reappear after a crash
  /// unless a sync completed.
  case discard(FileID, before: Int)
  /// Replaces the file's content with this record, atomically: after a crash, the file has either the old or the new
  /// content.
  case replace(FileID, with: Record)
  /// Makes all earlier file operations durable. Unless `directory` is true, the directory is not synced, so a crash
  /// may remove a new file or restore the old content of a replaced one.
  case sync(WriteToken, directory: Bool)
  /// Records the start of an operation that the client chose itself. Used in runs where the workload does not
  /// generate requests. The ID must be unique in the run. A `reply` effect completes the operation.
  case begin(RequestID, Boxed<Operation>)
  /// Emits a line of process output. If the run fails, its report lists the highlighted lines as possible causes.
  /// A note comes from the host, and says what happened to the process.
  case output(String, isHighlighted: Bool, isNote: Bool = false)
  /// Completes a client request with the given response.
  case reply(RequestID, Response)
  /// Terminates the process, because it cannot continue safely after a failed write or because a restart would
  /// help. The host restarts it after a delay.
  case exit(StaticText)
  /// Queues a work item on the host's CPU, behind all earlier items. `workDone` reports its completion.
  case work(WorkID, Demand)
  /// Sets the amount of memory that the process retains, excluding the memory used by its work items.
  case retain(bytes: UInt64)
  /// Requests the host's resource usage, which is delivered as a `resources` input.
  case readResources
  /// Requests that another host kill and restart its process. The host performs the restart, so it works even if
  /// the process hangs. There is no acknowledgment.
  case restart(Endpoint)
  /// Sends a request to the host's identity agent. A host without an agent ignores it. `under` is the open span that
  /// the request belongs to.
  case identity(IdentityRequest, under: SpanKey?)
}

/// The span and metric updates of a step.
@usableFromInline package typealias TelemetryEffects = ContiguousArray<TelemetryEffect>

/// The effects of a step, in a host-owned buffer. Telemetry is stored separately because it is not part of the
/// process's behavior.
public struct Effects<P: Program>: Sendable {
  @usableFromInline package var items = Outbox<Effect<P>>()
  @usableFromInline package var telemetry = ContiguousArray<TelemetryEffect>()

  @inlinable
  public init() {}

  @inlinable
  public mutating func append(_ effect: consuming Effect<P>) { items.append(effect) }

  /// Reports a span or a metric. Programs call it only if `StepContext.telemetry` is true.
  @inlinable
  package mutating func report(_ effect: TelemetryEffect) { telemetry.append(effect) }

  @inlinable
  public mutating func send(
    _ message: consuming P.Message, to endpoint: Endpoint, after: WriteToken? = nil, under: SpanKey? = nil
  ) {
    items.append(.send(message, to: endpoint, after: after, under: under))
  }
}
