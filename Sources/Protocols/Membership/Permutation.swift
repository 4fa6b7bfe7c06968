import FaultlinePrimitives

/// A pseudorandom permutation of 0..<count that takes two words of memory. It uses a Feistel network of four rounds
/// (Luby and Rackoff, "How to construct pseudorandom permutations from pseudorandom functions", 1988) over the next
/// power of four. A result that is not below the count is enciphered again until it is (cycle walking: Black and
/// Rogaway, "Ciphers with arbitrary finite domains", 2002).
package struct Permutation: Hashable, Sendable {
  /// The number of elements, from 1 to 2³² − 1.
  package let count: UInt32
  package let key: UInt64

  package init(count: UInt32, key: UInt64) {
    self.count = count
    self.key = key
  }

  /// Returns the element at `position` in the permutation. On average, this takes at most four passes through the
  /// Feistel network. If `count` is below 64, it can take up to 128 passes (1–2 µs).
  package subscript(position: UInt32) -> UInt32 {
    guard count > 1 else { return 0 }
    // At least four bits for each half: with fewer, some permutations are noticeably more likely than others.
    let half = max(4, UInt64(33 - (count - 1).leadingZeroBitCount) / 2)
    var value = UInt64(position)
    repeat { value = encipher(value, half) } while value >= UInt64(count)
    return UInt32(value)
  }

  private func encipher(_ value: UInt64, _ half: UInt64) -> UInt64 {
    let mask: UInt64 = 1 << half - 1
    var left = value >> half
    var right = value & mask
    for round: UInt64 in 0..<4 {
      (left, right) = (right, left ^ avalanche(key ^ avalanche(round << 32 | right)) & mask)
    }
    return left << half | right
  }
}
