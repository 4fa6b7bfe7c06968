import FaultlinePrimitives
import FaultlineTelemetry

/// The program of a process: a state machine that takes one input at a time and appends effects to a buffer that the
/// host owns. It has no access to threads or global state, and no clocks or randomness except those in `StepContext`.
/// Therefore a step can be replayed and forked, and is the same in a simulation and on a real machine.
///
/// Every host follows these rules. Effects happen in order. A message that is sent `after` a write leaves once that
/// write is durable, and only delays later messages to the same endpoint. A timer never fires early on the node's
/// monotonic clock. Data that is not durable when the process crashes may be lost.
public protocol Program: Sendable {
  associatedtype Message: WireMessage
  /// What the program stores: an entry of its log, or the whole content of a small file.
  associatedtype Record: StoredRecord
  /// The source of client requests.
  associatedtype Requests: RequestSource
  typealias Request = Requests.Request
  typealias Response = Requests.Response

  /// The program's tags, each with its bit. Faults can select processes by tag, such as "leader".
  static var tags: [Tag] { get }

  /// Which stored data the program can recover after a loss.
  static var layout: DiskLayout { get }

  /// The purposes of the random durations that a process chooses, by slot. Scenarios use their names to fix single
  /// choices.
  static var lengths: [Purpose] { get }

  /// Handles one input. It never fails and never waits: everything that takes time is an effect.
  mutating func step(_ input: Input<Self>, context: inout StepContext, effects: inout Effects<Self>)

  /// The tags and the epoch of the process after the last step.
  var status: Status { get }

  /// The state that is shown to users who inspect a process, in display order.
  var details: [(name: StaticText, value: Detail)] { get }

  /// Reports the process's gauges for a sample of the metrics. `now` is on its monotonic clock.
  func measure(_ gauges: inout Gauges, at now: Instant)

  /// A hint that the message will probably be an input soon. A program whose clusters have thousands of nodes can load the memory that the
  /// step will need (`ContiguousArray.prefetch`).
  ///
  /// It must not change the state. It is `mutating` only because the compiler would copy the program otherwise.
  mutating func prefetch(for message: borrowing Message)

  /// Called one event after `prefetch(for:)`, when the memory that it has requested can be read without waiting. It must not change the state.
  ///
  /// - Returns: the host to which the step will probably send a message; nil if there is none, or if that is not known.
  mutating func prefetchAgain(for message: borrowing Message, from sender: NodeID) -> NodeID?
}

extension Program {
  public static var tags: [Tag] { [] }
  public static var layout: DiskLayout { .fragile }
  public static var lengths: [Purpose] { [] }
  @inlinable
  public var status: Status { Status(tags: 0, epoch: 0) }
  public var details: [(name: StaticText, value: Detail)] { [] }
  public func measure(_ gauges: inout Gauges, at now: Instant) {}
  @inlinable
  public func prefetch(for message: borrowing Message) {}
  @inlinable
  public func prefetchAgain(for message: borrowing Message, from sender: NodeID) -> NodeID? { nil }
}

/// A message between processes: a typed value with a known encoded size and a wire format.
public protocol WireMessage: Sendable {
  /// The kind of message, below `StepLimits.kinds`. Messages are numbered, filtered and counted by kind.
  var kind: UInt8 { get }
  /// The names of the kinds, by number.
  static var kinds: [StaticString] { get }
  /// Exactly the number of bytes that `encode` writes.
  var wireSize: Int { get }
  func encode(into writer: inout WireWriter)
  static func decode(from reader: inout WireReader) throws(WireError) -> Self
  func fold(into digest: inout Digest)
  /// A description of the content for users, shown after the kind; empty if the kind says everything.
  var summary: String { get }
}

extension WireMessage {
  public var summary: String { "" }
}

/// A value that a program stores on disk.
public protocol StoredRecord: Sendable {
  /// The size on disk in bytes.
  var storedSize: Int { get }

  func fold(into digest: inout Digest)
}

/// A record that can be stored on a real disk.
package protocol EncodableRecord: StoredRecord {
  /// Takes the place of a record that cannot be read. Programs never see its content.
  static var unreadable: Self { get }
  func encode(into writer: inout WireWriter)
  /// The bytes that `encode` writes, in parts, so that a large content need not be copied.
  var parts: [[UInt8]] { get }
  static func decode(from reader: inout WireReader) throws(WireError) -> Self
}

public enum StepLimits {
  /// The maximum number of message kinds of a program.
  public static let kinds = 16
  /// The maximum number of timers of a process, which are numbered from 0.
  public static let timers = 16
  /// The maximum number of files of a process, which are numbered from 0.
  public static let files = 5
  /// The maximum number of purposes for which a process makes random choices.
  public static let draws = 8
}

/// A role or condition that a process can claim for itself.
public struct Tag: Hashable, Sendable {
  public let name: StaticText
  public let bit: UInt8

  public init(_ name: StaticText, bit: UInt8) {
    self.name = name
    self.bit = bit
  }
}

/// A process's tags, and the epoch for which it claims them. If two processes claim to be the leader, the one with the
/// higher epoch counts.
public struct Status: Hashable, Sendable {
  public var tags: UInt32
  public var epoch: UInt64

  @inlinable
  public init(tags: UInt32, epoch: UInt64) {
    self.tags = tags
    self.epoch = epoch
  }

  @inlinable
  public func has(_ bit: UInt8) -> Bool { tags >> UInt32(bit) & 1 == 1 }
}
