/// The wheel of an event queue and its payloads by slot, in one object, so that one uniqueness check is enough.
@usableFromInline final class EventStorage<Payload> {
  // Unchecked because accesses cannot overlap: each one is within a single call of the queue that owns this object.
  @exclusivity(unchecked)
  @usableFromInline var wheel: TimingWheel
  /// A payload is initialized if and only if the wheel's node for its slot is pending.
  @exclusivity(unchecked)
  @usableFromInline var payloads: UnsafeMutablePointer<Payload>
  @exclusivity(unchecked)
  @usableFromInline var capacity: Int

  @usableFromInline init() {
    wheel = TimingWheel()
    capacity = 16
    payloads = .allocate(capacity: capacity)
  }

  private init(copying other: EventStorage) {
    wheel = other.wheel.copy()
    capacity = other.capacity
    payloads = .allocate(capacity: capacity)
    for slot in wheel.nodes.indices where wheel.nodes[slot].isPending {
      (payloads + slot).initialize(to: other.payloads[slot])
    }
  }

  @usableFromInline func copy() -> EventStorage { EventStorage(copying: self) }

  deinit {
    for slot in wheel.nodes.indices where wheel.nodes[slot].isPending { (payloads + slot).deinitialize(count: 1) }
    payloads.deallocate()
    wheel.free()
  }

  @usableFromInline func grow() {
    let larger = UnsafeMutablePointer<Payload>.allocate(capacity: capacity * 2)
    // The slot that needs more room is already pending, but is beyond the old capacity.
    for slot in 0..<capacity where wheel.nodes[slot].isPending {
      (larger + slot).moveInitialize(from: payloads + slot, count: 1)
    }
    payloads.deallocate()
    payloads = larger
    capacity *= 2
  }
}

// The queue copies a shared object before it changes anything, so what several threads see is never written.
extension EventStorage: @unchecked Sendable where Payload: Sendable {}
