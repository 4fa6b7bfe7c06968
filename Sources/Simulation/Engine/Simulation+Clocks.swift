import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives

/// Applies clock changes and reschedules the affected timers.
extension Simulation {
  /// Updates the drift, slew and frozen state of a host's clocks.
  mutating func updateClocks(of index: Int, _ state: HostState) {
    let drift = state.drift
    let slew = state.slew
    let frozen = state.clocksAreFrozen
    let clock = clocks[index]
    guard (drift, slew, frozen) != (clock.drift, clock.slew, clock.isFrozen) else { return }
    guard (drift, frozen) != (clock.drift, clock.isFrozen) else {
      clocks[index].run(drift: drift, frozen: frozen, slew: slew, at: now)
      return
    }
    var waiting = timers.takeFrozen(of: index)
    for (timer, event) in timers.scheduled(of: index) {
      guard let due = queue.time(of: event) else { continue }
      // The scheduler may have delayed the timer past its deadline.
      let remaining = max(.zero, clock.reading(at: due) - clock.reading(at: now))
      waiting.append(TimerTable.Frozen(process: index, timer: timer, remaining: remaining))
      cancelTimer(timer, of: index)
    }
    clocks[index].run(drift: drift, frozen: frozen, slew: slew, at: now)
    for each in waiting { setTimer(each.timer, of: index, after: each.remaining) }
  }

  /// Sets a timer that fires after `time` on the process's monotonic clock.
  @inlinable
  mutating func setTimer(_ timer: TimerID, of index: Int, after time: Nanoseconds) {
    if clocks[index].isFrozen {
      freeze(timer, of: index, time)
    } else {
      setTimer(timer, of: index, at: clocks[index].moment(after: time, from: now))
    }
  }

  @usableFromInline mutating func freeze(_ timer: TimerID, of index: Int, _ remaining: Nanoseconds) {
    cancelTimer(timer, of: index)
    // The operating system uses zero-delay timers to handle packets, which must work even while the clock is
    // frozen.
    if remaining == .zero, plan.system != nil { return setTimer(timer, of: index, at: now) }
    timers.frozen.append(TimerTable.Frozen(process: index, timer: timer, remaining: remaining))
  }

  static func clocks(_ plan: SimulationPlan<P>, _ choices: Choices) -> ContiguousArray<HostClock> {
    ContiguousArray(
      plan.clocks.enumerated().map { host, profile in
        func draw(_ purpose: Purpose, _ low: Int64, _ high: Int64) -> Int64 {
          // If only one value is possible, no random choice is made.
          low == high
            ? low : low + Int64(choices.choose(purpose, Entities(UInt64(host)), 0, below: UInt64(high - low) + 1))
        }
        return HostClock(
          drift: draw(.clockDrift, profile.slowest, profile.fastest),
          offset: plan.clockStart + Nanoseconds(draw(.clockOffset, -profile.offset.count, profile.offset.count)))
      })
  }
}
