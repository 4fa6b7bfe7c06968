import FaultlinePrimitives

/// Identifies one of a process's timers. The value must be less than `StepLimits.timers`.
public struct TimerID: Hashable, Sendable {
  public let rawValue: UInt8
  @inlinable
  public init(_ rawValue: UInt8) { self.rawValue = rawValue }
}

/// Identifies one of a process's files, each a sequence of records. The value must be less than `StepLimits.files`.
public struct FileID: Hashable, Sendable {
  public let rawValue: UInt8
  @inlinable
  public init(_ rawValue: UInt8) { self.rawValue = rawValue }
}

/// Identifies a disk sync. The program assigns tokens in ascending order and may start over after a restart.
/// Completed writes are matched by token instead of log index, because an overwritten entry has the same index as
/// its replacement.
public struct WriteToken: Hashable, Comparable, Sendable {
  public let rawValue: UInt64
  @inlinable
  public init(_ rawValue: UInt64) { self.rawValue = rawValue }
  @inlinable
  public static func < (left: WriteToken, right: WriteToken) -> Bool { left.rawValue < right.rawValue }
}

/// Identifies a client request uniquely within a run.
public struct RequestID: Hashable, Sendable {
  /// The first request ID reserved for the reads that a workload issues at the end of a run.
  @inlinable package static var firstFinal: UInt64 { 1_000_000_000_000 }
  /// The first request ID of the other requests that Faultline adds to a workload. A write stores its ID as a value,
  /// so these fit into 32 bits.
  @inlinable package static var firstProbe: UInt64 { 1_000_000_000 }

  public let rawValue: UInt64
  @inlinable
  public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// Identifies a work item. The program assigns the ID, which must be unique until the process restarts.
public struct WorkID: Hashable, Sendable {
  public let rawValue: UInt64
  @inlinable
  public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// The CPU time and memory that a work item needs.
public struct Demand: Hashable, Sendable {
  /// The processing time on an otherwise idle CPU; never negative.
  public let time: Nanoseconds
  /// The number of bytes of memory that the work item uses from its submission until its completion.
  public let memory: UInt64

  /// Creates the resource demand of a work item. `time` must not be negative.
  @inlinable
  public init(time: Nanoseconds, memory: UInt64) {
    precondition(time >= .zero, "processing time must not be negative")
    self.time = time
    self.memory = memory
  }
}

/// The resource usage that a host reports to its process.
public struct ResourceReading: Hashable, Sendable {
  /// The host's total CPU utilization since the last reading or the process start, in parts per million.
  public let busy: UInt64
  /// The CPU utilization caused by the process's own work, in parts per million.
  public let own: UInt64
  /// The process's memory usage in bytes. The process is killed when this reaches `limit`, unless `limit` is nil.
  public let memory: UInt64
  public let limit: UInt64?

  @inlinable
  public init(busy: UInt64, own: UInt64, memory: UInt64, limit: UInt64?) {
    self.busy = busy
    self.own = own
    self.memory = memory
    self.limit = limit
  }
}

/// An input event delivered to a process that runs the program `P`.
public typealias Input<P: Program> = ProgramInput<P.Message, P.Record, P.Request>

/// An input event that the host delivers to a process.
public enum ProgramInput<Message: WireMessage, Record: StoredRecord, Request: RecordedOperation>: Sendable {
  /// The process started. The payload is the state recovered from its disk.
  case started(Recovered<Record>)
  case message(Message, from: Endpoint)
  case timerFired(TimerID)
  /// A sync completed, so all file operations issued before it are durable.
  case writeCompleted(WriteToken)
  /// The sync failed. None of the writes that it covered is guaranteed to be durable.
  case writeFailed(WriteToken)
  /// The connection to the peer closed and its in-flight messages are lost. The next send reconnects.
  case connectionClosed(Endpoint)
  /// The message was not sent, and will not be, because no connection to the peer could be established.
  case undelivered(Message, to: Endpoint)
  case request(RequestID, Request)
  /// A work item completed. Items submitted before the last restart are not reported.
  case workDone(WorkID)
  /// The response to `readResources`.
  case resources(ResourceReading)
  /// An administrative command. Programs ignore commands that they do not support. The case is indirect to keep the
  /// enum small.
  indirect case admin(any AdministratorCommand)
}

/// A program-specific command that an administrator can send to a process.
public protocol AdministratorCommand: Sendable {
  /// A user-facing description of the command, worded to complete a sentence such as "n1 is told to …".
  var summary: String { get }
  /// Folds all of the command's fields into `digest`.
  func fold(into digest: inout Digest)
}
