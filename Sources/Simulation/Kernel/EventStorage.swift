/// An event queue's timing wheel and payloads. They share one object so that copy-on-write needs only one
/// uniqueness check for both.
@usableFromInline final class EventStorage<Payload> {
  // Unchecked because accesses cannot overlap: each one is within a single call of the queue that owns this object.
  @exclusivity(unchecked)
  @usableFromInline var wheel: TimingWheel
  /// The payloads, indexed by slot. A payload is initialized if and only if its slot's node is pending.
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
    // The slot that triggered the growth is already pending, but lies beyond the old capacity.
    for slot in 0..<capacity where wheel.nodes[slot].isPending {
      (larger + slot).moveInitialize(from: payloads + slot, count: 1)
    }
    payloads.deallocate()
    payloads = larger
    capacity *= 2
  }
}

// The queue copies shared storage before mutating it, so storage visible to several threads is never written.
extension EventStorage: @unchecked Sendable where Payload: Sendable {}
