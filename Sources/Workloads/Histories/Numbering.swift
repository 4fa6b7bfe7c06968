import FaultlineNode
import FaultlinePrimitives

/// Numbers pairs of integers from 0 on, in the order in which they first appear. A `Dictionary` would take most of the time of reading
/// a history.
struct Numbering: Sendable {
  private(set) var entries: ContiguousArray<(value: Int64, group: Int32)> = []
  /// A hash table with open addressing, of which at most half is in use. A free slot has -1.
  private var slots = ContiguousArray<Int32>(repeating: -1, count: 16)

  var count: Int { entries.count }

  @inline(__always)
  mutating func number(of value: Int64, in group: Int32 = 0) -> Int32 {
    let slot = slot(of: value, in: group)
    if slots[slot] >= 0 { return slots[slot] }
    let number = Int32(entries.count)
    slots[slot] = number
    entries.append((value, group))
    if 2 * entries.count > slots.count { grow() }
    return number
  }

  /// Eight consecutive values have neighboring slots, which saves cache misses in a large table.
  @inline(__always)
  private func slot(of value: Int64, in group: Int32) -> Int {
    let hash = avalanche(UInt64(bitPattern: value >> 3 &+ Int64(group) &* 0x1E37_79B9_7F4A_7C15))
    var slot = Int(truncatingIfNeeded: hash) &+ Int(value & 7)
    while true {
      slot &= slots.count - 1
      let number = Int(slots[slot])
      if number < 0 || entries[number] == (value, group) { return slot }
      slot += 9
    }
  }

  private mutating func grow() {
    slots = ContiguousArray(repeating: -1, count: 2 * slots.count)
    for (number, entry) in entries.enumerated() { slots[slot(of: entry.value, in: entry.group)] = Int32(number) }
  }
}

/// Numbers values in the order in which they first appear. Number 0 is `null`.
struct ValueNumbers: Sendable {
  private(set) var values: [Value] = [.null]
  private var integers = Numbering()
  /// In the order of `integers`.
  private var numbersOfIntegers: [Int32] = []
  // Never iterated: the order would not be deterministic.
  private var others: [Value: Int32] = [:]

  mutating func number(of value: Value) -> Int32 {
    let next = Int32(values.count)
    switch value {
    case .null: return 0
    case .integer(let integer):
      let place = Int(integers.number(of: integer))
      guard place == numbersOfIntegers.count else { return numbersOfIntegers[place] }
      numbersOfIntegers.append(next)
    default:
      if let known = others[value] { return known }
      others[value] = next
    }
    values.append(value)
    return next
  }
}
