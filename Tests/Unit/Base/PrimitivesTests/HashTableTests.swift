import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("The store's hash table")
struct HashTableTests {
  @Test(
    "A hash table behaves like a dictionary, even if many hashes collide", .slow,
    arguments: [1, 16, 1 << 40] as [UInt64], 0..<20 as Range<UInt64>)
  func model(stride: UInt64, seed: UInt64) {
    var state = seed << 32
    func random(below bound: UInt64) -> UInt64 {
      state += 1
      return avalanche(state) % bound
    }
    var table = HashTable<UInt64>()
    // The expected content.
    var model: [UInt64: UInt64] = [:]
    for step in 0..<3_000 as Range<UInt64> {
      // Multiples of a power of two share their low bits, and so their home slot.
      let hash = random(below: 60) &* stride &+ (random(below: 4) == 0 ? 15 : 0)
      switch (table.slot(of: hash), random(below: 3)) {
      case (let slot?, 0):
        table.remove(at: slot)
        model[hash] = nil
      case (let slot?, _):
        #expect(table.hash(at: slot) == hash && table[slot] == model[hash])
        table[slot] = step
        model[hash] = step
      case (nil, _):
        #expect(model[hash] == nil)
        table.insert(step, hash)
        model[hash] = step
      }
      #expect(table.count == model.count)
    }
    for (hash, value) in model { #expect(table.slot(of: hash).map { table[$0] } == value) }
  }
}
