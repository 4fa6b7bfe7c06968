/// SplitMix64, for property tests that give the same cases in every run.
package struct SeededGenerator: RandomNumberGenerator {
  private var state: UInt64

  package init(seed: UInt64) { state = seed }

  package mutating func next() -> UInt64 {
    state &+= 0x9E37_79B9_7F4A_7C15
    let first = (state ^ state >> 30) &* 0xBF58_476D_1CE4_E5B9
    let second = (first ^ first >> 27) &* 0x94D0_49BB_1331_11EB
    return second ^ second >> 31
  }

  package mutating func number(below bound: Int) -> Int { Int(next() % UInt64(bound)) }
  package mutating func pick<Element>(_ elements: [Element]) -> Element { elements[number(below: elements.count)] }

  /// Joins up to `limit` random pieces.
  package mutating func text(of pieces: [String], limit: Int) -> String {
    (0..<number(below: limit + 1)).map { _ in pick(pieces) }.joined()
  }
}
