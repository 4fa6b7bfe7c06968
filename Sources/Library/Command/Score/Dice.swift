import FaultlinePrimitives

/// A deterministic source of the random parameters of a generated scenario.
struct Dice {
  private var state: UInt64

  /// Creates a source that depends only on `label`.
  init(_ label: String) { state = label.utf8.reduce(0) { avalanche($0 &+ UInt64($1)) } }

  mutating func roll(_ range: ClosedRange<Int>) -> Int {
    state &+= 1
    return range.lowerBound + Int(avalanche(state).multipliedFullWidth(by: UInt64(range.count)).high)
  }

  mutating func flip() -> Bool { roll(0...1) == 1 }

  mutating func pick<Element>(_ elements: [Element]) -> Element { elements[roll(0...elements.count - 1)] }

  mutating func shuffle<Element>(_ elements: [Element]) -> [Element] {
    var remaining = elements
    return elements.map { _ in remaining.remove(at: roll(0...remaining.count - 1)) }
  }
}

/// Returns a YAML list of node names for node numbers, which start at 1.
func nodeList(_ numbers: some Sequence<Int>) -> String {
  "[" + numbers.sorted().map { "n\($0)" }.joined(separator: ", ") + "]"
}
