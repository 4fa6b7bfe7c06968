import FaultlineCRDT
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("The laws of conflict-free replicated data types")
struct LawTests {
  /// Checks all laws of a semilattice for every pair and many triples of the states.
  ///
  /// - Parameter states: states of one history; other histories use the same IDs for different changes.
  private func check<State: TestableCRDT>(_ states: [State], triples: Int, _ numbers: inout SeededRandom) {
    let bottom = State()
    for one in states {
      #expect(one.merged(with: one) == one, "merging is idempotent")
      #expect(one.merged(with: bottom) == one && bottom.merged(with: one) == one, "bottom is the identity")
      for other in states {
        let both = one.merged(with: other)
        #expect(both == other.merged(with: one), "merging is commutative")
        #expect(both.merged(with: one) == both && both.merged(with: other) == both, "a merge is an upper bound")
        if numbers.next(below: 4) == 0 { checkDigest(of: one, at: other) }
        var changed = one
        #expect(changed.merge(other) == (both != one), "merge reports whether the state changed")
      }
    }
    for _ in 0..<triples {
      let (a, b, c) = (
        states[numbers.next(below: states.count)], states[numbers.next(below: states.count)],
        states[numbers.next(below: states.count)]
      )
      #expect(a.merged(with: b).merged(with: c) == a.merged(with: b.merged(with: c)), "merging is associative")
    }
  }

  private func checkDigest<State: TestableCRDT>(of one: State, at other: State) {
    var writer = WireWriter()
    one.encodeDigest(into: &writer)
    var reader = WireReader(writer.bytes)
    let difference = try? other.difference(fromDigest: &reader)
    #expect(
      difference.map(one.merged) == one.merged(with: other), "the difference has the same effect as the full state")
    #expect(one != other || difference == State(), "equal states have no difference")
  }

  /// Checks that merging all deltas in any order, and twice, gives the merged state of all replicas.
  private func checkDeltas<State: TestableCRDT>(_ replicaGroup: ReplicaGroup<State>, _ numbers: inout SeededRandom)
  {
    let full = replicaGroup.states.reduce(State()) { $0.merged(with: $1) }
    var fromDeltas = State()
    var waiting = replicaGroup.deltas + replicaGroup.deltas
    while !waiting.isEmpty { fromDeltas.merge(waiting.remove(at: numbers.next(below: waiting.count))) }
    #expect(fromDeltas == full, "the merged deltas equal the full state")
  }

  private func random<State: TestableCRDT>(_: State.Type, seed: Int) {
    var numbers = SeededRandom(seed)
    var replicaGroup = ReplicaGroup<State>(2 + seed % 3)
    let moves = ReplicaGroup<State>.moves(replicaGroup.states.count)
    for _ in 0..<30 {
      let before = replicaGroup
      replicaGroup.move(numbers.next(below: moves))
      for (old, new) in zip(before.states, replicaGroup.states) {
        #expect(old.merged(with: new) == new, "changes are inflationary")
      }
      if replicaGroup.deltas.count > before.deltas.count {
        let actor = replicaGroup.states.indices.first { replicaGroup.states[$0] != before.states[$0] }
        if let actor {
          #expect(
            before.states[actor].merged(with: replicaGroup.deltas.last!) == replicaGroup.states[actor],
            "a delta has the same effect as its change")
        }
      }
    }
    check(Array(replicaGroup.reached), triples: 200, &numbers)
    checkDeltas(replicaGroup, &numbers)
  }

  @Test("The laws hold in random histories of two to four replicas", .slow, arguments: 1...60)
  func random(seed: Int) {
    for subject in subjects { random(subject, seed: seed) }
  }

  private func exhaustive<State: TestableCRDT>(_: State.Type, length: Int) {
    let moves = ReplicaGroup<State>.moves(2)
    var numbers = SeededRandom(1)
    func go(_ replicaGroup: ReplicaGroup<State>, _ left: Int) {
      guard left > 0 else {
        check(Array(replicaGroup.reached), triples: 3, &numbers)
        return checkDeltas(replicaGroup, &numbers)
      }
      for move in 0..<moves {
        var next = replicaGroup
        next.move(move)
        go(next, left - 1)
      }
    }
    go(ReplicaGroup(2), length)
  }

  @Test("The laws hold in every history of two replicas and a few changes", .slow, arguments: subjects.indices)
  func exhaustive(subject: Int) {
    exhaustive(
      subjects[subject], length: subjects[subject].changes == 1 ? 5 : subjects[subject].changes <= 4 ? 4 : 3)
  }

  private func survives<State: TestableCRDT>(_: State.Type, seed: Int) throws {
    var numbers = SeededRandom(seed)
    var replicaGroup = ReplicaGroup<State>(3)
    for _ in 0..<25 { replicaGroup.move(numbers.next(below: ReplicaGroup<State>.moves(3))) }
    for state in replicaGroup.states + replicaGroup.deltas {
      var writer = WireWriter()
      state.encode(into: &writer)
      #expect(writer.bytes.count == state.wireSize)
      var reader = WireReader(writer.bytes)
      #expect(try State.decode(from: &reader) == state && reader.remaining == 0)
      // Decoding damaged bytes returns a value or throws an error.
      for _ in 0..<40 where !writer.bytes.isEmpty {
        var damaged = writer.bytes
        damaged[numbers.next(below: damaged.count)] ^= UInt8(1 << numbers.next(below: 8))
        if numbers.next(below: 3) == 0 { damaged.removeLast(numbers.next(below: damaged.count)) }
        var reader = WireReader(damaged)
        guard let other = try? State.decode(from: &reader) else { continue }
        let both = other.merged(with: state)
        #expect(
          both.merged(with: other) == both && both.merged(with: state) == both, "decoded values obey the laws")
        #expect(other.merged(with: State()) == other && other.merged(with: other) == other)
      }
    }
  }

  @Test(
    "Values survive encoding, and damaged bytes are rejected or decode to a valid value", .slow, arguments: 1...20)
  func codec(seed: Int) throws {
    for subject in subjects { try survives(subject, seed: seed) }
  }
}
