import FaultlinePrimitives
import FaultlineRuntime
import Testing

@Suite("The schedule of a host")
struct HostScheduleTests {
  private func second(_ number: Int64) -> Instant { Instant.zero + Nanoseconds.seconds(number) }

  @Test("The timer follows the earlier of the next run and the deadline, and is set only if it changes")
  func timer() {
    var schedule = HostSchedule()
    var moves = [schedule.moveTimer(noLaterThan: .never)]
    schedule.run(at: second(5))
    moves.append(schedule.moveTimer(noLaterThan: second(9)))
    moves.append(schedule.moveTimer(noLaterThan: second(8)))
    moves.append(schedule.moveTimer(noLaterThan: second(3)))
    schedule.run(at: .never)
    moves.append(schedule.moveTimer(noLaterThan: .never))
    #expect(moves == [nil, second(5), nil, second(3), Instant.never])
  }

  @Test("A timer that has fired is set again, even for the same time")
  func fired() {
    var schedule = HostSchedule()
    _ = schedule.moveTimer(noLaterThan: second(1))
    schedule.recordTimerFired()
    let move = schedule.moveTimer(noLaterThan: second(1))
    #expect(move == second(1))
  }

  @Test("A new incarnation has nothing to run, and sets its own timer")
  func crash() {
    var schedule = HostSchedule()
    schedule.run(at: second(4))
    _ = schedule.moveTimer(noLaterThan: second(1))
    schedule.endIncarnation()
    #expect(!schedule.isDue(at: second(4)))
    let move = schedule.moveTimer(noLaterThan: second(1))
    #expect(move == second(1))
  }

  @Test("A pause counts from the next step, and is not extended by later steps")
  func pause() {
    var schedule = HostSchedule()
    schedule.requestPause(.seconds(2))
    for now in [second(10), second(11)] {
      schedule.beginRequestedPause(at: now)
      schedule.run(at: now)
      schedule.postponeUntilPauseEnds()
      #expect(!schedule.isDue(at: now))
    }
    #expect(schedule.isDue(at: second(12)))
  }
}
