import FaultlinePrimitives

/// A timer of a process. The number is below `StepLimits.timers`.
public struct TimerID: Hashable, Sendable {
  public let rawValue: UInt8
  @inlinable
  public init(_ rawValue: UInt8) { self.rawValue = rawValue }
}

/// A file of a process, which is a sequence of records. The number is below `StepLimits.files`.
public struct FileID: Hashable, Sendable {
  public let rawValue: UInt8
  @inlinable
  public init(_ rawValue: UInt8) { self.rawValue = rawValue }
}

/// Identifies a sync. The program chooses the tokens in ascending order, and may begin anew after a restart. Completed
/// writes are matched by token and not by log index, because an overwritten entry has the same index as its
/// replacement.
public struct WriteToken: Hashable, Comparable, Sendable {
  public let rawValue: UInt64
  @inlinable
  public init(_ rawValue: UInt64) { self.rawValue = rawValue }
  @inlinable
  public static func < (left: WriteToken, right: WriteToken) -> Bool { left.rawValue < right.rawValue }
}

/// The number of a client's request, unique in the run.
public struct RequestID: Hashable, Sendable {
  /// The final reads of a workload have the numbers from this one on.
  @inlinable package static var firstFinal: UInt64 { 1_000_000_000_000 }

  public let rawValue: UInt64
  @inlinable
  public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// Identifies a piece of work. The program chooses the number, which must be unique until the process restarts.
public struct WorkID: Hashable, Sendable {
  public let rawValue: UInt64
  @inlinable
  public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// The resources that a piece of work needs.
public struct Demand: Hashable, Sendable {
  /// The processing time on an otherwise idle processor; not negative.
  public let time: Nanoseconds
  /// The bytes of memory in use from when the work is submitted until it ends.
  public let memory: UInt64

  /// - Precondition: `time >= .zero`.
  @inlinable
  public init(time: Nanoseconds, memory: UInt64) {
    precondition(time >= .zero, "work takes time or none")
    self.time = time
    self.memory = memory
  }
}

/// The resource usage that a host reports to its process.
public struct ResourceReading: Hashable, Sendable {
  /// The share of processor time that was in use, by this process or anything else, in millionths. Covers the time
  /// since the last reading, or since the process started.
  public let busy: UInt64
  /// The share of processor time that the process's own work used, in millionths.
  public let own: UInt64
  /// The bytes in use by the process. It is killed when they reach `limit`; nil means that there is no limit.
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

/// An event for a process that runs the program `P`.
public typealias Input<P: Program> = ProgramInput<P.Message, P.Record, P.Request>

/// An event for a process.
public enum ProgramInput<Message: WireMessage, Record: StoredRecord, Request: RecordedOperation>: Sendable {
  /// The process has started, with what it finds on its disk.
  case started(Recovered<Record>)
  case message(Message, from: Endpoint)
  case timerFired(TimerID)
  /// All file operations before this sync are durable.
  case writeCompleted(WriteToken)
  /// The sync has failed. Nothing that it covered can be relied upon.
  case writeFailed(WriteToken)
  /// The stream to the peer was closed, and the messages in flight on it are lost. The next send opens another one.
  case connectionClosed(Endpoint)
  /// The message was not sent, and will not be, because no connection to the peer could be established.
  case undelivered(Message, to: Endpoint)
  case request(RequestID, Request)
  /// A piece of work is done that this process has submitted since it started.
  case workDone(WorkID)
  /// The answer to `readResources`.
  case resources(ResourceReading)
  /// A command from an administrator. A program ignores commands that it does not have. Indirect, so that the other
  /// cases stay small.
  indirect case admin(any AdministratorCommand)
}

/// A command that an administrator can give to processes of some program.
public protocol AdministratorCommand: Sendable {
  /// A description for users, which follows "is told to".
  var summary: String { get }
  /// Folds everything that the command says.
  func fold(into digest: inout Digest)
}
