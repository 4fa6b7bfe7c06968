import Faultline
import Testing

@Suite("Message encoding")
struct ValueCodecTests {
  private enum Shape: Codable, Equatable {
    case dot
    case circle(radius: Double)
    case path([Int], isClosed: Bool?)
  }

  private struct Everything: Codable, Equatable {
    var texts = ["", "a", "größer als 23 Zeichen, also mit eigener Länge"]
    var numbers: [Int64] = [0, 23, 24, 255, 256, 65_536, 1 << 40, .max, -1, -24, -25, -257, .min]
    var large = UInt64.max
    var bytes: [UInt8] = [0, 255, 7]
    var nothing: Int?
    var something: Int? = 5
    var float: Float = 1.5
    var double = -0.1
    var shapes: [Shape] = [.dot, .circle(radius: 2), .path([1, 2], isClosed: nil), .path([], isClosed: true)]
    var map = ["a": [1: true], "b": [:]]
    var nested: [[UInt8?]] = [[1, nil], []]
  }

  @Test("Every value round-trips")
  func values() throws {
    let bytes = try ValueEncoder.encode(Everything())
    #expect(try ValueDecoder.decode(Everything.self, from: bytes) == Everything())
  }

  @Test("The format is CBOR")
  func format() throws {
    // {"circle": {"radius": 1.5}}, with four-byte counts.
    #expect(
      try ValueEncoder.encode(Shape.circle(radius: 1.5)) == [0xBA, 0, 0, 0, 1, 0x66] + Array("circle".utf8) + [
        0xBA, 0, 0, 0, 1, 0x66,
      ] + Array("radius".utf8) + [0xFB, 0x3F, 0xF8, 0, 0, 0, 0, 0, 0])
    #expect(try ValueEncoder.encode(-500) == [0x39, 0x01, 0xF3])
  }

  /// A value that encodes to two bytes, instead of the dozens that `Codable` needs for field names.
  private struct Pair: BinaryCodable, Equatable {
    struct Damaged: Error {}
    var first: UInt8
    var second: UInt8

    init(_ first: UInt8, _ second: UInt8) { (self.first, self.second) = (first, second) }
    init(binary bytes: [UInt8]) throws {
      guard bytes.count == 2 else { throw Damaged() }
      self.init(bytes[0], bytes[1])
    }
    func binary() -> [UInt8] { [first, second] }
  }

  @Test("A value can use a custom format, both at the top level and nested")
  func ownFormat() throws {
    #expect(try ValueEncoder.encode(Pair(7, 9)) == [7, 9])
    #expect(try ValueDecoder.decode(Pair.self, from: [7, 9]) == Pair(7, 9))
    #expect(throws: Pair.Damaged.self) { try ValueDecoder.decode(Pair.self, from: [7]) }
    let list = [Pair(1, 2), Pair(3, 4)]
    #expect(try ValueDecoder.decode([Pair].self, from: ValueEncoder.encode(list)) == list)
  }

  @Test("Corrupt bytes throw an error or decode to a different value, and never trap")
  func damage() throws {
    let bytes = try ValueEncoder.encode(Everything())
    for byteIndex in bytes.indices {
      for change: UInt8 in [1, 0x20, 0x80, 0xFF] {
        var damaged = bytes
        damaged[byteIndex] ^= change
        _ = try? ValueDecoder.decode(Everything.self, from: damaged)
      }
      #expect(throws: (any Error).self) {
        try ValueDecoder.decode(Everything.self, from: Array(bytes[..<byteIndex]))
      }
    }
  }
}
