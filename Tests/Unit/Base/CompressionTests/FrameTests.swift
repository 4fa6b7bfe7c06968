import FaultlineCompression
import FaultlineTestTraits
import Testing

@Suite("Compressed frames")
struct FrameTests {
  static let contents: [[UInt8]] = [
    [], [7], Array("a snapshot of a store".utf8), [UInt8](repeating: 65, count: 100_000),
    (0..<70_000).map { UInt8(truncatingIfNeeded: $0 &* 2_654_435_761 >> 13) },
  ]

  @Test("Unwrapping a frame returns the original content", .slow, arguments: contents, [0, 1, 9])
  func roundTrip(_ content: [UInt8], level: Int) throws {
    let frame = Frame.wrap(content, as: "TEST", level: level)
    #expect(try Frame.unwrap(frame, as: "TEST", limit: 1 << 20) == content)
    #expect(Frame.contentSize(of: frame) == UInt64(content.count))
    #expect(
      frame.count <= content.count + Frame.headerSize, "a compressed frame is never larger than an uncompressed one"
    )
  }

  @Test("Compressible content becomes much smaller")
  func smaller() {
    #expect(Frame.wrap(Self.contents[3], as: "TEST", level: 1).count < 1_000)
    #expect(Frame.wrap(Self.contents[3], as: "TEST", level: 0).count == 100_032)
  }

  @Test("The format of version 1 does not change")
  func golden() throws {
    let plain: [UInt8] = [
      0x54, 0x45, 0x53, 0x54, 1, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 0xC2, 0x41, 0x24, 0x35,
      0, 0, 0, 0, 0x61, 0x62, 0x63,
    ]
    let made = Frame.wrap(Array("abc".utf8), as: "TEST", level: 1)
    #expect(made.count == plain.count && made[..<28] == plain[..<28] && made[32...] == plain[32...])
    #expect(try Frame.unwrap(made, as: "TEST", limit: 3) == Array("abc".utf8))
  }

  @Test("Every single flipped bit is detected", arguments: [0, 1])
  func damaged(level: Int) {
    let content = [UInt8](repeating: 3, count: 40) + Array("end".utf8)
    let frame = Frame.wrap(content, as: "TEST", level: level)
    for bit in 0..<(frame.count * 8) {
      var other = frame
      other[bit / 8] ^= 1 << UInt8(bit % 8)
      #expect(throws: Frame.FormatError.self, "bit \(bit)") { try Frame.unwrap(other, as: "TEST", limit: 1 << 20) }
    }
  }

  @Test("Truncated frames, frames with extra bytes and frames of another type are rejected")
  func length() {
    let frame = Frame.wrap(Self.contents[2], as: "TEST", level: 0)
    for count in 0..<frame.count {
      #expect(throws: Frame.FormatError.self) {
        try Frame.unwrap(Array(frame[..<count]), as: "TEST", limit: 1 << 20)
      }
    }
    #expect(throws: Frame.FormatError.length(expected: 21, found: 22)) {
      try Frame.unwrap(frame + [0], as: "TEST", limit: 1 << 20)
    }
    #expect(throws: Frame.FormatError.wrongMagic) { try Frame.unwrap(frame, as: "FILE", limit: 1 << 20) }
  }

  @Test("A frame that would decompress beyond its stated size or the limit is rejected")
  func bomb() {
    let frame = Frame.wrap(Self.contents[3], as: "TEST", level: 9)
    #expect(throws: Frame.FormatError.tooLarge(100_000, limit: 99_999)) {
      try Frame.unwrap(frame, as: "TEST", limit: 99_999)
    }
    // The same compressed bytes with a header that states a smaller size.
    let small = Frame.wrap([UInt8](repeating: 65, count: 99_000), as: "TEST", level: 9)
    var liar = Array(small[..<Frame.headerSize])
    liar += frame[Frame.headerSize...]
    #expect(throws: Frame.FormatError.self) { try Frame.unwrap(liar, as: "TEST", limit: 1 << 20) }
  }
}
