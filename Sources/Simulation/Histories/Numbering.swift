import FaultlineNode
import FaultlinePrimitives

/// Assigns consecutive numbers from 0 to integer pairs, in order of first appearance. This type avoids
/// `Dictionary`, whose lookups would dominate the time to parse a history.
@usableFromInline package struct Numbering: Sendable {
  @usableFromInline package internal(set) var entries: ContiguousArray<(value: Int64, group: Int32)> = []
  /// An open-addressing hash table with a load factor of at most 0.5. Free slots hold -1.
  @usableFromInline var slots = ContiguousArray<Int32>(repeating: -1, count: 16)

  package init() {}

  @inlinable package var count: Int { entries.count }

  @inlinable @inline(__always)
  package mutating func number(of value: Int64, in group: Int32 = 0) -> Int32 {
    let slot = slot(of: value, in: group)
    if slots[slot] >= 0 { return slots[slot] }
    let number = Int32(entries.count)
    slots[slot] = number
    entries.append((value, group))
    if 2 * entries.count > slots.count { grow() }
    return number
  }

  /// Finds the hash table slot for a pair of values. Each group of eight consecutive values maps to adjacent slots,
  /// which reduces cache misses in a large table.
  @inlinable @inline(__always)
  func slot(of value: Int64, in group: Int32) -> Int {
    let hash = avalanche(UInt64(bitPattern: value >> 3 &+ Int64(group) &* 0x1E37_79B9_7F4A_7C15))
    var slot = Int(truncatingIfNeeded: hash) &+ Int(value & 7)
    while true {
      slot &= slots.count - 1
      let number = Int(slots[slot])
      if number < 0 || entries[number] == (value, group) { return slot }
      slot += 9
    }
  }

  @usableFromInline mutating func grow() {
    slots = ContiguousArray(repeating: -1, count: 2 * slots.count)
    for (number, entry) in entries.enumerated() { slots[slot(of: entry.value, in: entry.group)] = Int32(number) }
  }
}

/// Interns values, numbering them in order of first appearance. Number 0 is `null`.
@usableFromInline struct ValueNumbers: Sendable {
  @usableFromInline var values: [Value] = [.null]
  private var integers = Numbering()
  /// The ID assigned to each integer value, indexed by the value's position in `integers`.
  private var numbersOfIntegers: [Int32] = []
  // Never iterated: the order would not be deterministic.
  private var others: [Value: Int32] = [:]

  mutating func number(of value: Value) -> Int32 {
    let next = Int32(values.count)
    switch value {
    case .null: return 0
    case .integer(let integer):
      let position = Int(integers.number(of: integer))
      guard position == numbersOfIntegers.count else { return numbersOfIntegers[position] }
      numbersOfIntegers.append(next)
    default:
      if let known = others[value] { return known }
      others[value] = next
    }
    values.append(value)
    return next
  }
}
