import FaultlinePrimitives
import FaultlineTelemetry

/// The program of a process: a state machine that takes one input at a time and appends effects to a buffer that the
/// host owns. It has no access to threads or global state, and no clocks or randomness except those in `StepContext`.
/// A step can therefore be replayed and forked, and behaves the same in simulation and in production.
///
/// Every host follows these rules. Effects happen in order. A message that is sent `after` a write leaves once that
/// write is durable, and only delays later messages to the same endpoint. A timer never fires early on the node's
/// monotonic clock. Data that is not durable when the process crashes may be lost.
public protocol Program: Sendable {
  associatedtype Message: WireMessage
  /// The unit of storage: a log entry, or the entire content of a small file.
  associatedtype Record: StoredRecord
  /// The source of client requests.
  associatedtype Requests: RequestSource
  typealias Request = Requests.Request
  typealias Response = Requests.Response

  /// The tags that the program's processes can report, such as "leader". Faults can select processes by tag.
  static var tags: [Tag] { get }

  /// Describes which kinds of data loss the program can recover from.
  static var layout: DiskLayout { get }

  /// The `Purpose` of each kind of random duration that a process draws, indexed by the slot number that the
  /// process passes when drawing. Scenarios refer to these purposes by name to pin individual random choices.
  static var lengths: [Purpose] { get }

  /// Handles one input. A step never fails or blocks: anything that takes time is an effect.
  mutating func step(_ input: Input<Self>, context: inout StepContext, effects: inout Effects<Self>)

  /// The status of the process after its last step: tags such as `leader`, and an epoch such as the Raft term.
  var status: Status { get }

  /// The state that is shown to users who inspect a process, in display order.
  var details: [(name: StaticText, value: Detail)] { get }

  /// Reports the process's gauges for a metrics sample. `now` is the process's monotonic time.
  func measure(_ gauges: inout Gauges, at now: Instant)

  /// Hints that `message` will probably be delivered soon. Programs that run on thousands of nodes can prefetch the
  /// memory that the step will need (`ContiguousArray.prefetch`).
  ///
  /// This method must not change the state. It is `mutating` only to keep the compiler from copying the program.
  mutating func prefetch(for message: borrowing Message)

  /// Prefetches more of the memory needed to handle `message`. Called one event after `prefetch(for:)`, by which
  /// time the memory requested by that call is in the CPU cache. Must not change the program's state.
  ///
  /// - Returns: the host to which the step will probably send a message, or nil if no destination is known.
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
  /// The message kind, which must be less than `StepLimits.kinds`. Messages are numbered, filtered and counted by
  /// kind.
  var kind: UInt8 { get }
  /// The names of the message kinds, indexed by `kind`.
  static var kinds: [StaticString] { get }
  /// The exact number of bytes that `encode` writes.
  var wireSize: Int { get }
  func encode(into writer: inout WireWriter)
  static func decode(from reader: inout WireReader) throws(WireError) -> Self
  func fold(into digest: inout Digest)
  /// A user-facing description of the content, shown after the kind; empty if the kind is sufficient.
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
  /// A placeholder for a record that cannot be read. Programs never see its content.
  static var unreadable: Self { get }
  func encode(into writer: inout WireWriter)
  /// The bytes that `encode` writes, split into chunks to avoid copying large content.
  var parts: [[UInt8]] { get }
  static func decode(from reader: inout WireReader) throws(WireError) -> Self
}

public enum StepLimits {
  /// The maximum number of message kinds per program.
  public static let kinds = 17
  /// The maximum number of timers per process. Timers are numbered from 0.
  public static let timers = 16
  /// The maximum number of files per process. Files are numbered from 0.
  public static let files = 5
  /// The maximum number of distinct `Purpose` values that a process can use for random choices.
  public static let draws = 8
}

/// A role or condition that a process reports about itself, such as "leader".
public struct Tag: Hashable, Sendable {
  public let name: StaticText
  public let bit: UInt8

  public init(_ name: StaticText, bit: UInt8) {
    self.name = name
    self.bit = bit
  }
}

/// A process's role tags, such as `leader`, and the epoch in which it claims those roles. If two processes claim to
/// be the leader, the one with the higher epoch wins.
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
