import FaultlineCRDT
import FaultlinePrimitives

/// A replicated data type and the changes that its replicas can make.
protocol TestableCRDT: CRDT {
  /// The number of kinds of change.
  static var changes: Int { get }

  /// Makes a change of one kind.
  ///
  /// - Returns: the delta.
  mutating func change(_ kind: Int, by actor: inout Actor) -> Self
}

/// A replica that makes changes.
struct Actor {
  let id: ReplicaID
  var clock = HybridClock()
  /// The replica's wall clock. The clocks of different replicas are hours apart.
  var wall: Instant

  init(_ number: UInt32) {
    id = ReplicaID(NodeID(number))
    wall = .zero + Nanoseconds.seconds(Int64(number) * 3_600)
  }

  mutating func now() -> HybridTimestamp { clock.tick(wall, id) }
}

extension GCounter: TestableCRDT {
  static var changes: Int { 2 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> GCounter { add(UInt64(kind + 1), by: actor.id) }
}

extension PNCounter: TestableCRDT {
  static var changes: Int { 3 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> PNCounter { add(Int64(kind - 1) * 3, by: actor.id) }
}

extension ORSet<UInt64>: TestableCRDT {
  static var changes: Int { 4 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> ORSet {
    kind % 2 == 0 ? add(UInt64(kind / 2), by: actor.id) : remove(UInt64(kind / 2))
  }
}

extension LWWRegister<UInt64>: TestableCRDT {
  static var changes: Int { 2 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> LWWRegister { write(UInt64(kind), at: actor.now()) }
}

extension LWWMap<UInt64, UInt64>: TestableCRDT {
  static var changes: Int { 4 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> LWWMap {
    write(kind % 2 == 0 ? 7 : nil, under: UInt64(kind / 2), at: actor.now())
  }
}

extension GSet<UInt64>: TestableCRDT {
  static var changes: Int { 2 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> GSet { add(UInt64(kind)) }
}

extension TwoPhaseSet<UInt64>: TestableCRDT {
  static var changes: Int { 4 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> TwoPhaseSet {
    kind % 2 == 0 ? add(UInt64(kind / 2)) : remove(UInt64(kind / 2))
  }
}

extension RemoveWinsSet<UInt64>: TestableCRDT {
  static var changes: Int { 4 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> RemoveWinsSet {
    // The laws hold even if the state that is collected is not stable.
    kind == 3 ? collect(stable: self) : kind == 2 ? remove(0, by: actor.id) : add(UInt64(kind), by: actor.id)
  }
}

extension SiblingRegister where Value == Int {
  static var changes: Int { 3 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> Self {
    kind == 0
      ? removeAll() : kind == 1 ? write(1, by: actor.id) : write(2, by: actor.id, replacing: CausalContext())
  }
}

enum Lowest: MergeRule {
  static func merge(_ values: [Int]) -> Int { values.min()! }
}

extension MVRegister<Int>: TestableCRDT {}
extension ReviewedRegister<Int>: TestableCRDT {}
extension CustomRegister<Lowest>: TestableCRDT {}

extension Text: TestableCRDT {
  static var changes: Int { 5 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> Text {
    kind < 3
      ? insert("aé", at: count * kind / 2, by: actor.id) : remove(kind == 3 ? count / 2..<count : 0..<min(count, 1))
  }
}

extension ORMap: TestableCRDT where Key == UInt64, Value: TestableCRDT {
  static var changes: Int { Value.changes + 2 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> ORMap {
    kind == 0 ? remove(0) : update(kind == 1 ? 1 : 0) { _ = $0.change(max(kind - 2, 0), by: &actor) }
  }
}

struct Card: Document, TestableCRDT {
  var votes = GCounter()
  var due = ReviewedRegister<Int>()
  var readers = RemoveWinsSet<UInt64>()
  var comments = ORMap<String, ReviewedRegister<Int>>()

  static let fields: [DocumentField<Card>] = [
    .init("votes", \.votes), .init("due", \.due), .init("readers", \.readers), .init("comments", \.comments),
  ]

  static var changes: Int { 4 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> Card {
    switch kind {
    case 0: update(\.votes) { $0.change(0, by: &actor) }
    case 1: update(\.due) { $0.change(1, by: &actor) }
    default: update(\.readers) { $0.change(2 * (kind - 2), by: &actor) }
    }
  }
}

let subjects: [any TestableCRDT.Type] = [
  GCounter.self, PNCounter.self, GSet<UInt64>.self, TwoPhaseSet<UInt64>.self, ORSet<UInt64>.self,
  RemoveWinsSet<UInt64>.self,
  LWWRegister<UInt64>.self, MVRegister<Int>.self, ReviewedRegister<Int>.self, CustomRegister<Lowest>.self,
  LWWMap<UInt64, UInt64>.self, Text.self, ORMap<UInt64, Text>.self,
  ORMap<UInt64, ORMap<UInt64, RemoveWinsSet<UInt64>>>.self,
  Card.self, VersionVector.self, CausalContext.self,
]

extension VersionVector: TestableCRDT {
  static var changes: Int { 1 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> VersionVector {
    let dot = next(actor.id)
    var delta = VersionVector()
    delta[dot.replica] = dot.number
    return delta
  }
}

extension CausalContext: TestableCRDT {
  static var changes: Int { 1 }
  mutating func change(_ kind: Int, by actor: inout Actor) -> CausalContext {
    var delta = CausalContext()
    delta.insert(next(actor.id))
    return delta
  }
}

/// Several replicas, and all their states and deltas so far.
struct ReplicaGroup<State: TestableCRDT> {
  var actors: [Actor]
  var states: [State]
  var deltas: [State] = []
  /// Every state that any replica has reached.
  var reached: Set<State> = [State()]

  init(_ count: Int) {
    actors = (0..<count).map { Actor(UInt32($0)) }
    states = Array(repeating: State(), count: count)
  }

  /// The number of possible next steps.
  static func moves(_ count: Int) -> Int { count * (State.changes + count - 1) }

  mutating func move(_ number: Int) {
    let (actor, what) = number.quotientAndRemainder(dividingBy: State.changes + states.count - 1)
    if what < State.changes {
      deltas.append(states[actor].change(what, by: &actors[actor]))
    } else {
      let other = what - State.changes
      states[actor].merge(states[other < actor ? other : other + 1])
    }
    reached.insert(states[actor])
  }
}

/// A small generator of reproducible random numbers for tests.
struct SeededRandom {
  private var state: UInt64

  init(_ seed: Int) { state = UInt64(seed) &* 0x9E37_79B9_7F4A_7C15 | 1 }

  mutating func next(below bound: Int) -> Int {
    state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
    return Int((state >> 33) % UInt64(bound))
  }
}
