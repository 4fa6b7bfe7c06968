import FaultlineMembership
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Permutations")
struct PermutationTests {
  @Test("A permutation has each value exactly once, for all sizes", .slow)
  func bijection() {
    for count in UInt32(1)...200 {
      for key in UInt64(0)..<20 {
        let order = Permutation(count: count, key: avalanche(key))
        #expect((0..<count).map { order[$0] }.sorted() == Array(0..<count), "\(count), key \(key)")
      }
    }
    for count: UInt32 in [255, 256, 257, 4_096, 9_999] {
      let order = Permutation(count: count, key: 42)
      #expect((0..<count).map { order[$0] }.sorted() == Array(0..<count))
    }
  }

  /// Chi-square over 9 × 9 cells with 64 degrees of freedom: above 104.7 with a probability of 0.001.
  @Test("Over all keys, each value is equally likely at each position", .slow)
  func uniform() {
    let count = 9
    let keys = 20_000
    var cells = [Int](repeating: 0, count: count * count)
    var draws = SeededRandom(4)
    for _ in 0..<keys {
      let order = Permutation(count: UInt32(count), key: draws.next())
      for position in 0..<count { cells[position * count + Int(order[UInt32(position)])] += 1 }
    }
    let expected = Double(keys) / Double(count)
    let chiSquare = cells.reduce(0) { $0 + (Double($1) - expected) * (Double($1) - expected) / expected }
    #expect(chiSquare < 104.7)
  }
}
