import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

@usableFromInline package enum ProcessState: UInt8, Sendable {
  case up, paused, down
  /// Each input takes processing time, during which other inputs are queued.
  case slow
}

/// The processes that are down, cached so that each request need not scan all processes.
@usableFromInline struct DownProcesses: Sendable {
  /// The indices of the processes, in ascending order.
  @usableFromInline var indices: ContiguousArray<Int>
  /// When each process last stopped. Never iterated.
  private(set) var stoppedAt: [Int: Instant] = [:]

  /// All processes are down until their first start.
  init(count: Int) { indices = ContiguousArray(0..<count) }

  mutating func insert(_ index: Int, at now: Instant) {
    indices.insert(index, at: position(of: index))
    stoppedAt[index] = now
  }

  mutating func remove(_ index: Int) {
    let removed = indices.remove(at: position(of: index))
    precondition(removed == index, "a process that starts must have been down")
  }

  private func position(of index: Int) -> Int { indices.indices.partitioningIndex { indices[$0] >= index } }
}

/// A simulated process: its program, the state that persists across restarts, and the state of the current
/// incarnation.
@usableFromInline struct Process<P: Program>: Sendable {
  /// An outgoing message that is held until a disk write becomes durable. Later messages to the same endpoint are
  /// held behind it.
  @usableFromInline struct Held: Sendable {
    @usableFromInline let message: P.Message
    @usableFromInline let to: Endpoint
    @usableFromInline let after: WriteToken?
    @usableFromInline let context: TraceContext?

    @inlinable
    init(message: P.Message, to: Endpoint, after: WriteToken?, context: TraceContext?) {
      self.message = message
      self.to = to
      self.after = after
      self.context = context
    }

    @inlinable
    consuming func takeMessage() -> P.Message { message }
  }

  /// An input that reached a paused or busy process.
  @usableFromInline enum Waiting: Sendable {
    case input(Input<P>, TraceContext?)
    case timer(TimerID)
  }

  // Each step reads the properties up to `program`. They come first, so that the others need not be prefetched.
  @inlinable static var stepPrefetchBytes: Int { 56 &+ MemoryLayout<P>.size }

  @usableFromInline let endpoint: Endpoint
  @usableFromInline var state = ProcessState.down
  /// The process's incarnation number, which increases with each termination. Events for earlier incarnations are
  /// ignored.
  @usableFromInline var incarnation: UInt32 = 0
  @usableFromInline var held = Outbox<Held>()
  @usableFromInline var status: Status
  @usableFromInline var digest = Digest()
  @usableFromInline var program: P
  @usableFromInline var restarts: UInt64 = 0
  /// The start time of the latest incarnation.
  @usableFromInline var startedAt = Instant.zero
  /// The index of the program variant that the process starts with.
  @usableFromInline var variant = 0
  @usableFromInline var isKeptDown = false
  /// The processing time per input; nil if processing is instantaneous.
  @usableFromInline var service: Distribution?
  /// Whether a slow process is working on an input.
  @usableFromInline var isBusy = false
  /// The number of restart requests that the process sent, across all incarnations.
  @usableFromInline var restartRequests: UInt64 = 0
  /// The number of inputs that incurred processing time, across all incarnations.
  @usableFromInline var served: UInt64 = 0
  @usableFromInline var disk = ProcessDisk<P.Record>()
  /// The last write that became durable in this incarnation.
  @usableFromInline var completed = WriteToken(0)
  @usableFromInline var backlog: ContiguousArray<Waiting> = []

  @inlinable
  init(endpoint: Endpoint, program: P) {
    self.endpoint = endpoint
    self.program = program
    status = program.status
  }

  /// Whether one of the last `count` held messages is for `endpoint`.
  @inlinable
  func holds(_ endpoint: Endpoint, among count: Int) -> Bool {
    count > 0 && held.withElements { $0.suffix(count).contains { $0.to == endpoint } }
  }

  /// Runs one step of the program and passes the result to the checker. Returns true if the process's status
  /// changed. Defined on `Process` so that the program is mutated in place instead of copied.
  @inlinable
  mutating func step<J: Checker>(
    _ input: Input<P>, context: inout StepContext, effects: inout Effects<P>, checker: inout J, index: Int,
    at now: Instant
  ) -> Bool where J.Watched == P {
    program.step(input, context: &context, effects: &effects)
    checker.observe(input, effects: effects, program: program, process: index, at: now)
    let newStatus = program.status
    guard newStatus != status else { return false }
    status = newStatus
    return true
  }
}
