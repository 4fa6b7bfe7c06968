import FaultlinePrimitives
import Testing

@Suite("Outbox")
struct OutboxTests {
  /// Calls `body` when it is deallocated.
  final class Witness: Sendable {
    private let body: @Sendable () -> Void
    init(_ body: @escaping @Sendable () -> Void) { self.body = body }
    deinit { body() }
  }

  @Test(
    "An outbox returns its elements in the order in which they were appended", arguments: 0..<50 as Range<UInt64>)
  func order(seed: UInt64) {
    var outbox = Outbox<[Int]>()
    var model: [[Int]] = []
    for step in 0..<400 {
      let roll = Choices(seed: seed).choose(Purpose(900, "outbox"), Entities(0), UInt64(step), below: 100)
      // Alternates between growing and shrinking, so that it grows after elements were removed at the front.
      if roll < (step % 100 < 50 ? 70 : 30) {
        outbox.append([step])
        model.append([step])
      } else {
        #expect(outbox.popFirst() == (model.isEmpty ? nil : model.removeFirst()))
      }
      #expect(outbox.count == model.count && outbox.isEmpty == model.isEmpty)
      guard step % 37 == 0 else { continue }
      #expect(Array(outbox) == model && outbox.withElements { Array($0) } == model)
      var lent: [[Int]] = []
      outbox.forEachBorrowed { lent.append($0) }
      #expect(lent == model)
    }
    outbox.removeAll()
    #expect(outbox.isEmpty)
  }

  @Test("Copies of an outbox are independent of each other")
  func copies() {
    var first = Outbox([[1], [2], [3]])
    var second = first
    #expect(second.popFirst() == [1])
    second.append([4])
    #expect(Array(first) == [[1], [2], [3]])
    #expect(Array(second) == [[2], [3], [4]])
    first.removeAll()
    #expect(Array(second) == [[2], [3], [4]])
  }

  enum Effect: Equatable {
    case send([Int], to: String, after: Int?)
    case words([String])
    case nothing
  }

  @Test("Large elements of any kind can be borrowed from an outbox, even while a copy is drained")
  func borrowing() {
    let effects: [Effect] = [
      .send([1, 2], to: "a" + String(repeating: "b", count: 40), after: 7), .nothing, .words(["c", "d"]),
    ]
    var copy = Outbox(effects)
    let outbox = copy
    var lent: [Effect] = []
    outbox.forEachBorrowed { effect in
      copy.removeAll()
      copy.append(.words(["other"]))
      if case .send(let numbers, let to, let after) = effect {
        lent.append(.send(numbers, to: to, after: after))
      } else {
        lent.append(effect)
      }
    }
    #expect(lent == effects && Array(outbox) == effects && Array(copy) == [.words(["other"])])
  }

  @Test("An outbox keeps its elements alive, and releases those that were removed")
  func lifetimes() async {
    await confirmation(expectedCount: 6) { gone in
      do {
        var outbox = Outbox<Witness>()
        for _ in 0..<6 { outbox.append(Witness { gone() }) }
        let copy = outbox
        for _ in 0..<3 { _ = outbox.popFirst() }
        #expect(outbox.count == 3 && copy.count == 6)
        var kept: [Witness] = []
        outbox.forEachBorrowed { kept.append($0) }
        copy.forEachBorrowed { _ in }
        outbox.removeAll()
        #expect(kept.count == 3)
      }
    }
  }
}
