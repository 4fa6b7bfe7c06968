import FaultlineKernel
import FaultlinePrimitives
import Testing

@Suite("Popping events up to a time limit")
struct LimitTests {
  @Test("The queue does not change if the next event is after the limit", arguments: [1, 20, 200])
  func untouched(count: Int) {
    var queue = EventQueue<Int>()
    for payload in 0..<count { queue.push(payload, at: Instant(nanoseconds: 1_000_000 + Int64(payload))) }
    let before = queue.pending
    for limit: Int64 in [-5, 0, 999, 999_999] { #expect(queue.popped(notAfter: limit) == nil) }
    #expect(queue.count == count)
    #expect(queue.pending == before)
    #expect(queue.nextTime == Instant(nanoseconds: 1_000_000))
    #expect(queue.popped(notAfter: 1_000_000)?.payload == 0)
  }

  @Test("Earlier events pushed after an unsuccessful pop are popped first", arguments: [1, 20, 200])
  func earlierPush(count: Int) {
    var queue = EventQueue<Int>()
    for payload in 0..<count { queue.push(payload, at: Instant(nanoseconds: 1_000_000 + Int64(payload))) }
    #expect(queue.popped(notAfter: 999_999) == nil)
    queue.push(-1, at: Instant(nanoseconds: 999_999))
    queue.push(-2, at: Instant(nanoseconds: 3))
    queue.push(-3, at: Instant(nanoseconds: 1_000_000))
    #expect(queue.nextTime == Instant(nanoseconds: 3))
    let order = queue.drained().map(\.payload)
    #expect(order.prefix(4) == [-2, -1, 0, -3])
    #expect(order.count == count + 3)
  }

  @Test("After an unsuccessful pop, events can be pushed before the time of a canceled one", arguments: [1, 40])
  func cancelledBeforeLimit(count: Int) {
    var queue = EventQueue<Int>()
    let cancelled = queue.push(-1, at: Instant(nanoseconds: 800_000))
    for payload in 0..<count { queue.push(payload, at: Instant(nanoseconds: 1_000_000 + Int64(payload))) }
    queue.cancel(cancelled)
    #expect(queue.popped(notAfter: 900_000) == nil)
    queue.push(-2, at: Instant(nanoseconds: 5))
    #expect(queue.popped()?.payload == -2)
    #expect(queue.popped()?.payload == 0)
  }
}
