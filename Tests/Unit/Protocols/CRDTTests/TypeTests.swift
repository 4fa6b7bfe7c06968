import FaultlineCRDT
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Replicated data types")
struct TypeTests {
  let a = ReplicaID(NodeID(0))
  let b = ReplicaID(NodeID(1))

  @Test("Counters add up the changes of every replica exactly once")
  func counters() {
    var one = PNCounter()
    var two = PNCounter()
    _ = one.add(5, by: a)
    _ = two.add(-9, by: b)
    one.merge(two)
    two.merge(one)
    two.merge(one)
    #expect(one.value == -4 && two.value == -4)
    _ = one.add(.min, by: a)
    #expect(one.value == .min, "the value saturates")
    var grows = GCounter()
    _ = grows.add(.max, by: a)
    _ = grows.add(1, by: a)
    _ = grows.add(1, by: b)
    #expect(grows.value == .max)
  }

  @Test("Merging two causal contexts with many gaps gives the union of their dots", arguments: 1...20)
  func manyGaps(seed: Int) {
    var numbers = SeededRandom(seed)
    var one = CausalContext()
    var two = CausalContext()
    var union = CausalContext()
    for index in 0..<120 {
      let dot = Dot(numbers.next(below: 2) == 0 ? a : b, UInt64(1 + numbers.next(below: 80)))
      if index.isMultiple(of: 2) { one.insert(dot) } else { two.insert(dot) }
      union.insert(dot)
    }
    #expect(two.ranges.count > 8, "fewer ranges are inserted one by one")
    let changes = [one.merge(two), one.merge(two)]
    #expect(one == union && changes == [true, false])
  }

  @Test("An addition wins over a concurrent removal, and loses to a removal that knew of it")
  func addWins() {
    var one = ORSet<UInt64>()
    var two = ORSet<UInt64>()
    _ = one.add(1, by: a)
    two.merge(one)
    _ = two.remove(1)
    _ = one.add(1, by: a)
    #expect(one.merged(with: two).contains(1), "the element was added again concurrently")
    one.merge(two)
    two.merge(one)
    _ = two.remove(1)
    #expect(!one.merged(with: two).contains(1), "the removal observed all additions")
  }

  @Test("A set does not grow when elements are repeatedly added and removed")
  func noTombstones() {
    var set = ORSet<UInt64>()
    for _ in 0..<1_000 {
      _ = set.add(1, by: a)
      _ = set.remove(1)
    }
    #expect(set.elements.isEmpty && set.wireSize < 64)
  }

  @Test("A set delta that arrives early does not make the set ignore earlier deltas")
  func gaps() {
    var source = ORSet<UInt64>()
    let first = source.add(1, by: a)
    let second = source.add(2, by: a)
    var copy = ORSet<UInt64>()
    copy.merge(second)
    #expect(copy.elements == [2])
    copy.merge(first)
    #expect(copy == source)
  }

  @Test("In every history of two replicas, an element exists if an addition of it was not removed", .slow)
  func specification() {
    // Each replica can add, remove, or merge the other's state.
    struct World {
      var sets = [ORSet<UInt64>(), ORSet<UInt64>()]
      /// The additions each replica knows of, and those it knows to be removed.
      var added: [Set<Int>] = [[], []]
      var removed: [Set<Int>] = [[], []]
      var additions = 0

      mutating func move(_ letter: Int) {
        let who = letter / 3
        let what = letter % 3
        switch what {
        case 0:
          _ = sets[who].add(7, by: ReplicaID(NodeID(UInt32(who))))
          added[who].insert(additions)
          additions += 1
        case 1:
          _ = sets[who].remove(7)
          removed[who].formUnion(added[who])
        default:
          sets[who].merge(sets[1 - who])
          added[who].formUnion(added[1 - who])
          removed[who].formUnion(removed[1 - who])
        }
      }
    }
    func go(_ world: World, _ left: Int) {
      for who in 0..<2 {
        #expect(world.sets[who].contains(7) == !world.added[who].isSubset(of: world.removed[who]))
      }
      guard left > 0 else { return }
      for letter in 0..<6 {
        var next = world
        next.move(letter)
        go(next, left - 1)
      }
    }
    go(World(), 6)
  }

  @Test("Merging a register that was never written keeps the other's value")
  func emptyRegister() {
    var written = LWWRegister<UInt64>()
    _ = written.write(4, at: HybridTimestamp(wall: .min, logical: 0, replica: a))
    #expect(!written.merge(LWWRegister()) && written.value == 4)
    var empty = LWWRegister<UInt64>()
    #expect(empty.merge(written) && empty.value == 4)
  }

  @Test("A write with an older timestamp changes nothing, and its delta is empty")
  func lateWrite() {
    var register = LWWRegister<UInt64>()
    _ = register.write(1, at: HybridTimestamp(wall: 9, logical: 0, replica: a))
    #expect(register.write(2, at: HybridTimestamp(wall: 8, logical: 5, replica: b)) == LWWRegister())
    #expect(register.value == 1)
  }

  @Test("A map removes a deleted value but keeps the deletion's timestamp")
  func tombstones() {
    var map = LWWMap<UInt64, UInt64>()
    _ = map.write(5, under: 1, at: HybridTimestamp(wall: 1, logical: 0, replica: a))
    let old = map
    _ = map.write(nil, under: 1, at: HybridTimestamp(wall: 2, logical: 0, replica: a))
    #expect(map[1] == nil && map.keys.isEmpty && map.timestamp(of: 1) != nil)
    map.merge(old)
    #expect(map[1] == nil, "an older write does not restore the value")
  }

  @Test("A removal from a remove-wins set wins over a concurrent addition, and loses to a later one")
  func removeWins() {
    var one = RemoveWinsSet<String>()
    var two = RemoveWinsSet<String>()
    one.remove("x", by: a)
    two.add("x", by: b)
    two.merge(one)
    #expect(two.elements.isEmpty && two.removed == ["x"])
    two.add("x", by: b)
    #expect(one.merged(with: two).elements == ["x"])
  }

  @Test("A removed element cannot be added to a two-phase set again")
  func twoPhases() {
    var set = TwoPhaseSet<Int>()
    set.add(1)
    let earlier = set
    set.remove(1)
    set.add(1)
    #expect(!set.merged(with: earlier).contains(1))
  }

  @Test("Two clients that write through one replica without seeing each other leave siblings")
  func dottedVersions() {
    var register = MVRegister<String>()
    register.write("old", by: a)
    let seen = register.store.dots
    register.write("first", by: a, replacing: seen)
    register.write("second", by: a, replacing: seen)
    #expect(register.values == ["first", "second"])
    register.write("both", by: a, replacing: register.store.dots)
    #expect(register.values == ["both"])
  }

  @Test("A merge rule combines concurrent writes, but not overwritten ones")
  func customRule() {
    var one = CustomRegister<Lowest>()
    var two = CustomRegister<Lowest>()
    one.write(5, by: a)
    two.write(3, by: b)
    one.merge(two)
    #expect(one.value == 3)
    one.write(9, by: a)
    #expect(one.merged(with: two).value == 9)
  }

  @Test("Conflicting concurrent writes await manual review, which resolves them on all replicas")
  func review() {
    var one = Card()
    var two = Card()
    one.due.write(1, by: a)
    two.due.write(1, by: b)
    one.comments.update("first") { $0.write(7, by: a) }
    two.comments.update("first") { $0.write(8, by: b) }
    one.merge(two)
    #expect(one.due.value == 1 && one.comments["first"].value == nil)
    #expect(one.conflicts.map(\.path) == [["comments", "first"]])
    #expect(
      one.conflicts.flatMap(\.alternatives).map { "\($0.dot.replica.node.name) \($0.value)" } == ["n1 7", "n2 8"])
    two.merge(one.update(\.comments) { $0.update("first") { $0.write(8, by: a) } })
    #expect(two.conflicts.isEmpty && two.comments["first"].value == 8)
  }

  @Test("Removing a map key preserves concurrent additions to its value")
  func nested() {
    var one = ORMap<String, ORSet<Int>>()
    one.update("k") { $0.add(1, by: a) }
    var two = one
    one.remove("k")
    two.update("k") { $0.add(2, by: b) }
    #expect(one.keys.isEmpty && one.merged(with: two)["k"].elements == [2])
  }

  @Test("A tombstone is kept until every addition that it overrides is stable")
  func unstableLoser() {
    var one = RemoveWinsSet<Int>()
    var two = RemoveWinsSet<Int>()
    one.remove(1, by: a)
    let stable = one
    one.merge(two.add(1, by: b))
    #expect(one.collect(stable: stable) == RemoveWinsSet() && one.tombstones == 1)
    two.merge(one.collect(stable: one))
    #expect(one.tombstones == 0 && one.elements.isEmpty && two == one)
  }

  @Test("A version vector covers another if it contains all of the other's changes")
  func vectors() {
    var one = VersionVector()
    var two = VersionVector()
    #expect(one.covers(two) && two.covers(one))
    _ = one.next(a)
    #expect(one.covers(two) && !two.covers(one))
    _ = two.next(b)
    #expect(!one.covers(two) && !two.covers(one))
    two.merge(one)
    #expect(two.covers(one) && two.contains(Dot(a, 1)) && !two.contains(Dot(a, 2)))
  }

  @Test("Each incarnation of a node is its own replica, ordered by node and then incarnation")
  func incarnations() {
    #expect(ReplicaID(NodeID(3), incarnation: 2) != ReplicaID(NodeID(3), incarnation: 1))
    #expect(
      ReplicaID(NodeID(3), incarnation: 9) < ReplicaID(NodeID(4), incarnation: 0)
        && ReplicaID(NodeID(3), incarnation: 9).node == NodeID(3))
  }
}

@Suite("Hybrid logical clock")
struct HybridClockTests {
  let a = ReplicaID(NodeID(0))
  let b = ReplicaID(NodeID(1))

  private func at(_ seconds: Int64) -> Instant { .zero + .seconds(seconds) }

  @Test("The clock follows the wall clock, and still advances if that stops or jumps back")
  func local() {
    var clock = HybridClock()
    let first = clock.tick(at(5), a)
    let second = clock.tick(at(5), a)
    let third = clock.tick(at(1), a)
    let fourth = clock.tick(at(6), a)
    #expect(first < second && second < third && third < fourth)
    #expect(first.wall == at(5).nanoseconds && third.wall == first.wall && fourth.wall == at(6).nanoseconds)
  }

  @Test("An effect has a later timestamp than its cause, even if wall clocks are hours apart")
  func causality() {
    var early = HybridClock()
    var late = HybridClock()
    let cause = late.tick(at(7_200), b)
    early.receive(cause)
    #expect(early.tick(at(0), a) > cause)
    late.receive(HybridTimestamp(wall: 0, logical: 9, replica: a))
    #expect(late.tick(at(7_200), b) > cause, "an older timestamp does not move the clock back")
  }

  @Test("A logical counter that overflows advances the wall time instead")
  func carry() {
    var clock = HybridClock()
    clock.receive(HybridTimestamp(wall: 5, logical: .max, replica: a))
    let next = clock.tick(.zero, a)
    #expect(next.wall == 6 && next.logical == 0)
  }
}
