import FaultlinePrimitives
import Testing

@Suite("Fixed choices")
struct FixedChoiceTests {
  private static let purpose = Purpose(7, "test")
  private static let other = Purpose(8, "other")
  private static let about = Entities(4, 5)

  private func choices(_ fixed: FixedChoice...) -> Choices { Choices(seed: 3, fixed: fixed) }

  @Test("A fixed choice returns its value, and all other choices are unchanged")
  func alone() {
    let fixed = choices(FixedChoice(Self.purpose, Self.about, 6, .number(41)))
    let free = choices()
    for occurrence in UInt64(0)..<20 where occurrence != 6 {
      #expect(
        fixed.choose(Self.purpose, Self.about, occurrence, below: 1_000_000)
          == free.choose(Self.purpose, Self.about, occurrence, below: 1_000_000))
    }
    #expect(fixed.choose(Self.purpose, Self.about, 6, below: 100) == 41)
    #expect(
      fixed.choose(Self.other, Self.about, 6, below: 1 << 40)
        == free.choose(Self.other, Self.about, 6, below: 1 << 40))
    #expect(
      fixed.choose(Self.purpose, Entities(4, 6), 6, below: 1 << 40)
        == free.choose(Self.purpose, Entities(4, 6), 6, below: 1 << 40))
  }

  @Test("A fixed choice overrides probabilities of 0 and 1")
  func chances() {
    let fixed = choices(
      FixedChoice(Self.purpose, Self.about, 0, .truth(true)),
      FixedChoice(Self.purpose, Self.about, 1, .truth(false)))
    #expect(fixed.choose(Self.purpose, Self.about, 0, chance: .zero))
    #expect(!fixed.choose(Self.purpose, Self.about, 1, chance: .one))
    #expect(!fixed.choose(Self.purpose, Self.about, 2, chance: .zero))
  }

  @Test("A fixed duration overrides any distribution")
  func lengths() {
    let fixed = choices(FixedChoice(Self.purpose, Self.about, 0, .length(.seconds(9))))
    for distribution in [Distribution.constant(.zero), .uniform(.zero, .seconds(1))] {
      #expect(fixed.choose(Self.purpose, Self.about, 0, from: distribution) == .seconds(9))
    }
  }

  @Test("A fixed number out of range is clamped, and a value of the wrong kind is ignored")
  func invalidValues() {
    let fixed = choices(
      FixedChoice(Self.purpose, Self.about, 0, .number(12)), FixedChoice(Self.purpose, Self.about, 1, .truth(true)))
    #expect(fixed.choose(Self.purpose, Self.about, 0, below: 3) == 2)
    #expect(
      fixed.choose(Self.purpose, Self.about, 1, below: 1 << 40)
        == choices().choose(Self.purpose, Self.about, 1, below: 1 << 40))
  }

  @Test("Fixed choices may be given in any order, and the last one for a key wins")
  func many() {
    var fixed: [FixedChoice] = []
    for occurrence in [UInt64(5), 1, 9, 3, 7, 5, 0] {
      fixed.append(
        FixedChoice(Self.purpose, Self.about, occurrence, .number(occurrence * 10 + UInt64(fixed.count))))
    }
    let choices = Choices(seed: 1, fixed: fixed)
    let found = [UInt64(0), 1, 3, 5, 7, 9].map { choices.choose(Self.purpose, Self.about, $0, below: 1_000) }
    #expect(found == [6, 11, 33, 55, 74, 92])
  }
}

@Suite("Parsing digests")
struct DigestTextTests {
  @Test("A digest parsed from its text equals the original and continues identically")
  func inverse() throws {
    var digest = Digest()
    for step in UInt64(0)..<500 {
      digest.fold(step &* 0x9E37_79B9_7F4A_7C15, step)
      var other = try #require(Digest(hexadecimal: digest.hexadecimal))
      #expect(other == digest)
      var first = digest
      first.fold(step)
      other.fold(step)
      #expect(other.hexadecimal == first.hexadecimal)
    }
  }

  @Test(
    "Invalid digest text is rejected",
    arguments: ["", "00", String(repeating: "g", count: 32), String(repeating: "A", count: 32)])
  func rejection(text: String) { #expect(Digest(hexadecimal: text) == nil) }
}
