import FaultlineCRDT
import FaultlineTestTraits
import Testing

@Suite("Replicated text")
struct TextTests {
  let a = ReplicaID(NodeID(0)), b = ReplicaID(NodeID(1))

  @Test("Local edits behave like array edits, regardless of earlier remote edits", arguments: sampled(1...200))
  func edits(seed: Int) throws {
    var numbers = SeededRandom(seed)
    var (texts, deltas): ([Text], [Text]) = ([Text(), Text(), Text()], [])
    for step in 0..<150 {
      let place = numbers.next(below: 3)
      var expected = Array(texts[place].description.unicodeScalars)
      let index = numbers.next(below: expected.count + 1)
      let length = 1 + numbers.next(below: 4)
      switch numbers.next(below: 6) {
      case 0:
        texts[place].merge(
          seed % 2 == 0
            ? texts[numbers.next(below: 3)] : deltas.dropFirst(numbers.next(below: step + 1)).first ?? Text())
        continue
      case 1, 2:
        let range = index..<min(index + length, expected.count)
        expected.removeSubrange(range)
        deltas.append(texts[place].remove(range))
      default:
        let new = (0..<length).map { Unicode.Scalar(UInt32(0x1F000 + step * 4 + $0))! }
        expected.insert(contentsOf: new, at: index)
        deltas.append(
          texts[place].insert(
            String(String.UnicodeScalarView(new)), at: index, by: ReplicaID(NodeID(UInt32(place)))))
      }
      try #require(
        Array(texts[place].description.unicodeScalars) == expected && texts[place].count == expected.count)
      // Decoding checks that the positions are in order.
      try #require(Text(bytes: texts[place].bytes) == texts[place])
    }
    #expect(
      deltas.reversed().reduce(Text()) { $0.merged(with: $1) } == texts.reduce(Text()) { $0.merged(with: $1) })
  }

  @Test("Words typed concurrently at the same position are not interleaved", arguments: 0...2, [false, true])
  func interleaving(place: Int, isOwnText: Bool) {
    var one = Text()
    one.insert("..", at: 0, by: isOwnText ? a : ReplicaID(NodeID(7)))
    var two = one
    for (index, letters) in zip("left", "RITE").enumerated() {
      one.insert(String(letters.0), at: place + index, by: a)
      two.insert(String(letters.1), at: place + index, by: b)
    }
    let merged = one.merged(with: two).description.dropFirst(place).prefix(8)
    #expect(merged == "leftRITE" || merged == "RITEleft")
  }

  @Test("An insertion into a concurrently removed range keeps its position")
  func removedNeighbors() {
    var one = Text()
    one.insert("[remove this]", at: 0, by: a)
    var two = one
    one.remove(1..<12)
    two.insert("new", at: 7, by: b)
    #expect(one.merged(with: two).description == "[new]")
  }

  @Test("Deltas stay small while two devices append, and restart after each edit")
  func restarts() {
    var text = Text()
    for session in 0..<1_000 as Range<UInt32> {
      #expect(
        text.insert("line", at: text.count, by: ReplicaID(NodeID(session % 2), incarnation: session)).wireSize < 64)
    }
  }

  @Test(
    "Deltas stay small while two users alternately insert and delete at either end", arguments: [false, true])
  func shortPositions(atStart: Bool) {
    var text = Text()
    var largest = 0
    for turn in 0..<2_000 {
      let index = atStart ? 0 : text.count
      largest = max(largest, text.insert("ab", at: index, by: turn % 2 == 0 ? a : b).wireSize)
      text.remove(index + 1..<index + 2)
    }
    #expect(largest < 64)
    text.remove(0..<text.count)
    #expect(text.wireSize < 24, "removed characters leave nothing behind")
  }
}
