import FaultlineCRDT
import FaultlinePrimitives
import Testing

@Suite("The laws of conflict-free replicated data types")
struct LawTests {
  /// Checks all laws of a semilattice for every pair and many triples of the states.
  ///
  /// - Parameter states: states of one history; other histories use the same IDs for different changes.
  private func check<State: Subject>(_ states: [State], triples: Int, _ numbers: inout Numbers) {
    let bottom = State()
    for one in states {
      #expect(one.merged(with: one) == one, "merging is idempotent")
      #expect(one.merged(with: bottom) == one && bottom.merged(with: one) == one, "the bottom adds nothing")
      for other in states {
        let both = one.merged(with: other)
        #expect(both == other.merged(with: one), "merging is commutative")
        #expect(both.merged(with: one) == both && both.merged(with: other) == both, "what is merged is above both")
        if numbers.next(below: 4) == 0 { checkDigest(of: one, at: other) }
        var changed = one
        #expect(changed.merge(other) == (both != one), "whether something came by it is told")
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

  private func checkDigest<State: Subject>(of one: State, at other: State) {
    var writer = WireWriter()
    one.encodeDigest(into: &writer)
    var reader = WireReader(writer.bytes)
    let difference = try? other.difference(fromDigest: &reader)
    #expect(difference.map(one.merged) == one.merged(with: other), "the difference adds what the whole state would")
    #expect(one != other || difference == State(), "equal states have no difference")
  }

  /// Checks that merging all deltas in any order, and twice, gives the merged state of all replicas.
  private func checkDeltas<State: Subject>(_ company: Company<State>, _ numbers: inout Numbers) {
    let full = company.states.reduce(State()) { $0.merged(with: $1) }
    var fromDeltas = State()
    var waiting = company.deltas + company.deltas
    while !waiting.isEmpty { fromDeltas.merge(waiting.remove(at: numbers.next(below: waiting.count))) }
    #expect(fromDeltas == full, "the deltas are the full state")
  }

  private func random<State: Subject>(_: State.Type, seed: Int) {
    var numbers = Numbers(seed)
    var company = Company<State>(2 + seed % 3)
    let moves = Company<State>.moves(company.states.count)
    for _ in 0..<30 {
      let before = company
      company.move(numbers.next(below: moves))
      for (old, new) in zip(before.states, company.states) {
        #expect(old.merged(with: new) == new, "a change goes upwards")
      }
      if company.deltas.count > before.deltas.count {
        let actor = company.states.indices.first { company.states[$0] != before.states[$0] }
        if let actor {
          #expect(
            before.states[actor].merged(with: company.deltas.last!) == company.states[actor],
            "a delta does what the change did")
        }
      }
    }
    check(Array(company.reached), triples: 200, &numbers)
    checkDeltas(company, &numbers)
  }

  @Test("The laws hold in random histories of two to four replicas", arguments: 1...60)
  func random(seed: Int) {
    for subject in subjects { random(subject, seed: seed) }
  }

  private func exhaustive<State: Subject>(_: State.Type, length: Int) {
    let moves = Company<State>.moves(2)
    var numbers = Numbers(1)
    func go(_ company: Company<State>, _ left: Int) {
      guard left > 0 else {
        check(Array(company.reached), triples: 3, &numbers)
        return checkDeltas(company, &numbers)
      }
      for move in 0..<moves {
        var next = company
        next.move(move)
        go(next, left - 1)
      }
    }
    go(Company(2), length)
  }

  @Test("The laws hold in every history of two replicas and a few changes", arguments: subjects.indices)
  func exhaustive(subject: Int) {
    exhaustive(
      subjects[subject], length: subjects[subject].changes == 1 ? 5 : subjects[subject].changes <= 4 ? 4 : 3)
  }

  private func survives<State: Subject>(_: State.Type, seed: Int) throws {
    var numbers = Numbers(seed)
    var company = Company<State>(3)
    for _ in 0..<25 { company.move(numbers.next(below: Company<State>.moves(3))) }
    for state in company.states + company.deltas {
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
        #expect(both.merged(with: other) == both && both.merged(with: state) == both, "what is read keeps the laws")
        #expect(other.merged(with: State()) == other && other.merged(with: other) == other)
      }
    }
  }

  @Test("Values survive encoding, and damaged bytes are rejected or decode to a valid value", arguments: 1...20)
  func codec(seed: Int) throws {
    for subject in subjects { try survives(subject, seed: seed) }
  }
}
