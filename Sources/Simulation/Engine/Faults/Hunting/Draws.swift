import FaultlinePrimitives

/// A deterministic sequence of random values for one hunt run.
package final class Draws {
  private static let purpose = Purpose(900, "hunt")
  private let choices: Choices
  private let stream: UInt64
  private var count: UInt64 = 0

  /// Creates the sequence with the number `stream`. Different streams of one seed are independent.
  package init(seed: UInt64, stream: UInt64) {
    choices = Choices(seed: seed)
    self.stream = stream
  }

  package func word() -> UInt64 {
    count += 1
    return choices.word(Self.purpose, Entities(stream), count)
  }

  package func below(_ bound: Int) -> Int { Int(word().multipliedFullWidth(by: UInt64(bound)).high) }
  package func happens(_ chance: Chance) -> Bool { happens(withProbability: chance.probability) }
  package func happens(withProbability probability: Double) -> Bool { fraction() < probability }
  private func fraction() -> Double { Double(word() >> 11) / Double(1 << 53) }
  package func one<Element>(of elements: [Element]) -> Element { elements[below(elements.count)] }

  package func permutation<Element>(of elements: [Element]) -> [Element] {
    var result = elements
    for index in result.indices { result.swapAt(index, below(index + 1)) }
    return result
  }

  package func index(weighted weights: [Double]) -> Int {
    var left = weights.reduce(0, +) * fraction()
    for (index, weight) in weights.enumerated() {
      if left < weight { return index }
      left -= weight
    }
    return weights.count - 1
  }

  /// Returns a roughly log-uniform value: each doubling within the range is equally likely.
  package func logarithmic(_ range: ClosedRange<Int>) -> Int {
    let doublings = Int.bitWidth - (range.upperBound / range.lowerBound).leadingZeroBitCount
    while true {
      let low = range.lowerBound << below(doublings)
      let drawn = low + below(low)
      if drawn <= range.upperBound { return drawn }
    }
  }

  /// Returns a log-uniform duration.
  package func time(_ least: Nanoseconds, _ most: Nanoseconds) -> Nanoseconds {
    let low = max(1, Int(least.count))
    return Nanoseconds(Int64(logarithmic(low...max(low, Int(most.count))))).roundedToTwoDigits
  }

  package func uniformTime(_ least: Nanoseconds, _ most: Nanoseconds) -> Nanoseconds {
    max(Nanoseconds(1), least + Nanoseconds(Int64(below(Int((most - least).count))))).roundedToTwoDigits
  }
}

extension Nanoseconds {
  package func rounded(downTo unit: Nanoseconds) -> Nanoseconds { unit * (count / unit.count) }

  /// The duration without its less significant digits, which would make findings hard to read.
  package var roundedToTwoDigits: Nanoseconds {
    var unit = Nanoseconds(1)
    while count / unit.count >= 100 { unit = unit * 10 }
    return rounded(downTo: unit)
  }
}
