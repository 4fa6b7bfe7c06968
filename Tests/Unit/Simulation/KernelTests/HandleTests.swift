import FaultlineKernel
import FaultlinePrimitives
import Testing

@Suite("Event handles")
struct HandleTests {
  @Test("A handle is stale once its event was popped, even if the slot is reused")
  func stale() {
    var queue = EventQueue<Int>()
    let old = queue.push(1, at: Instant(nanoseconds: 5))
    #expect(queue.isPending(old))
    #expect(queue.popped()?.payload == 1)
    #expect(!queue.isPending(old))
    let new = queue.push(2, at: Instant(nanoseconds: 6))
    #expect(new != old)
    #expect(queue.slotCount == 1)
    #expect(queue.cancel(old) == nil)
    #expect(queue.rearm(old, at: Instant(nanoseconds: 7)) == nil)
    #expect(queue.popped() == Popped(time: 6, sequence: 1, payload: 2))
  }

  @Test("A handle stays valid when its event is rearmed, which takes the next sequence number")
  func rearm() {
    var queue = EventQueue<Int>()
    let handle = queue.push(1, at: Instant(nanoseconds: 5))
    queue.push(2, at: Instant(nanoseconds: 9))
    #expect(queue.rearm(handle, at: Instant(nanoseconds: 9)) == handle)
    #expect(queue.rearm(handle, at: Instant(nanoseconds: 9)) == handle)
    #expect(queue.count == 2)
    #expect(
      queue.drained() == [
        Popped(time: 9, sequence: 1, payload: 2), Popped(time: 9, sequence: 3, payload: 1),
      ])
  }

  @Test("A handle is not pending in another queue that has fewer slots")
  func foreign() {
    var queue = EventQueue<Int>()
    queue.push(1, at: .zero)
    let handle = queue.push(2, at: .zero)
    #expect(!EventQueue<Int>().isPending(handle))
  }

  @Test("Canceling an event returns its payload only once")
  func cancel() {
    var queue = EventQueue<Int>()
    let handle = queue.push(42, at: Instant(nanoseconds: 5))
    #expect(queue.cancel(handle) == 42)
    #expect(queue.cancel(handle) == nil)
    #expect(queue.count == 0 && queue.popped() == nil)
  }
}
