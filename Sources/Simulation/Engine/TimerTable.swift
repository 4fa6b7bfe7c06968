import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives

/// The pending timers of all processes. A timer has an event in the queue, unless its host's clock is frozen.
@usableFromInline struct TimerTable: Sendable {
  @usableFromInline struct Frozen: Sendable {
    let process: Int
    let timer: TimerID
    /// The monotonic time remaining until the timer fires.
    let remaining: Nanoseconds
  }

  /// The events, indexed by process and timer. They are stored outside `Process`, because reading an inline array
  /// inside an array element copies the whole element.
  @usableFromInline var events: ContiguousArray<EventHandle?>
  @usableFromInline var frozen: ContiguousArray<Frozen> = []

  init(processes: Int) { events = ContiguousArray(repeating: nil, count: processes * StepLimits.timers) }

  /// Returns the index of a timer in `events`.
  @inlinable
  @inline(__always)
  static func slot(of timer: TimerID, in process: Int) -> Int {
    process &* StepLimits.timers &+ Int(timer.rawValue)
  }

  /// Returns the timers of a process that have an event, ordered by ID.
  func scheduled(of process: Int) -> [(timer: TimerID, event: EventHandle)] {
    (0..<StepLimits.timers).compactMap { number in
      let timer = TimerID(UInt8(number))
      return events[Self.slot(of: timer, in: process)].map { (timer, $0) }
    }
  }

  @usableFromInline mutating func cancelFrozen(_ timer: TimerID, of process: Int) {
    frozen.removeAll { $0.process == process && $0.timer == timer }
  }

  /// Removes and returns the frozen timers of a process.
  mutating func takeFrozen(of process: Int) -> [Frozen] {
    defer { frozen.removeAll { $0.process == process } }
    return frozen.filter { $0.process == process }
  }
}
