import FaultlinePrimitives

/// A deterministic sequence of random values for one hunt run.
struct Draws {
  private static let purpose = Purpose(900, "hunt")
  private let choices: Choices
  private let trial: UInt64
  private var count: UInt64 = 0

  init(_ choices: Choices, trial: UInt64) {
    self.choices = choices
    self.trial = trial
  }

  mutating func word() -> UInt64 {
    count += 1
    return choices.word(Self.purpose, Entities(trial), count)
  }

  mutating func below(_ bound: Int) -> Int { Int(word().multipliedFullWidth(by: UInt64(bound)).high) }
  mutating func happens(onceIn count: Int) -> Bool { below(count) == 0 }
  mutating func one<Element>(of elements: [Element]) -> Element { elements[below(elements.count)] }

  mutating func permutation<Element>(of elements: [Element]) -> [Element] {
    var result = elements
    for index in result.indices { result.swapAt(index, below(index + 1)) }
    return result
  }

  mutating func index(weighted weights: [Double]) -> Int {
    var left = weights.reduce(0, +) * Double(word() >> 11) / Double(1 << 53)
    for (index, weight) in weights.enumerated() {
      if left < weight { return index }
      left -= weight
    }
    return weights.count - 1
  }

  /// Returns a roughly log-uniform value: each doubling within the range is equally likely.
  mutating func logarithmic(_ range: ClosedRange<Int>) -> Int {
    let doublings = Int.bitWidth - (range.upperBound / range.lowerBound).leadingZeroBitCount
    while true {
      let low = range.lowerBound << below(doublings)
      let drawn = low + below(low)
      if drawn <= range.upperBound { return drawn }
    }
  }

  /// Returns a log-uniform duration, truncated to two significant digits to keep findings readable.
  mutating func time(_ least: Nanoseconds, _ most: Nanoseconds) -> Nanoseconds {
    let low = max(1, Int(least.count))
    let drawn = logarithmic(low...max(low, Int(most.count)))
    var unit = 1
    while drawn / unit >= 100 { unit *= 10 }
    return Nanoseconds(Int64(drawn / unit * unit))
  }
}
