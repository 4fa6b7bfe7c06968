import FaultlinePrimitives
import FaultlineTelemetry

/// An action of a process that runs the program `P`.
public typealias Effect<P: Program> = ProgramEffect<P.Message, P.Record, P.Response>

/// An action of a process. The type is generic over the program's parts and not over the program. An effect is copied
/// and destroyed for every event, and would otherwise have to look up the program's associated types each time.
public enum ProgramEffect<Message: Sendable, Record: Sendable, Response: Sendable>: Sendable {
  /// `after`: the message is sent once this write is durable, and never if the write fails. `under`: the open span to
  /// which the message belongs.
  case send(Message, to: Endpoint, after: WriteToken?, under: SpanKey?)
  /// Sets the timer, or resets it, to fire once `after` has passed on the monotonic clock.
  case setTimer(TimerID, after: Nanoseconds)
  case cancelTimer(TimerID)
  case append(Record, to: FileID)
  /// Removes the records at position `keeping` and after it.
  case truncate(FileID, keeping: Int)
  /// Removes the records before this position. The others keep their positions. If the file ends before it, the file
  /// becomes empty, and the next record gets this position. After a crash, the records may be back unless a sync has
  /// completed.
  case discard(FileID, before: Int)
  /// Replaces the file's content with this record, atomically: after a crash, the file has either the old or the new
  /// content.
  case replace(FileID, with: Record)
  /// Makes all earlier file operations durable. `directory`: whether to sync the directory too. Without this, a crash
  /// may remove a new file, or restore the old content of a replaced one.
  case sync(WriteToken, directory: Bool)
  /// A client begins an operation that it has chosen itself, under a number that is unique in the run. `reply` ends it. A run
  /// with such clients has no workload that generates requests.
  case begin(RequestID, Boxed<Operation>)
  /// A line that the process has written. A highlighted line is shown among the causes of a failure.
  case output(String, isHighlighted: Bool)
  /// The outcome of a client's request.
  case reply(RequestID, Response)
  /// The process terminates, because it cannot continue safely after a failed write, or because a restart would help.
  /// The host restarts it after a while.
  case exit(StaticText)
  /// Gives the host's processor a piece of work, which begins after all earlier ones. `workDone` reports its end.
  case work(WorkID, Demand)
  /// From now on the process keeps this many bytes of memory, besides that of its work.
  case retain(bytes: UInt64)
  /// Asks how much of the host's resources is in use. The answer is `resources`.
  case readResources
  /// Asks another host to kill its process and to start it again. The host carries this out, so that it works even if
  /// the process hangs. There is no confirmation.
  case restart(Endpoint)
}

/// The effects of a step, in a buffer that the host owns. Telemetry is kept apart because it is not part of the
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
