import FaultlineRuntime
import FaultlineTestTraits
import Testing

@Suite("Parsing HTTP")
struct HTTPParserTests {
  /// Feeds the bytes in random segments. Also returns the most bytes that the parser has left unconsumed.
  private func parse(_ text: String, _ random: inout SeededGenerator) -> (messages: [HTTPMessage], backlog: Int) {
    var parser = HTTPParser()
    var (unsent, input) = (Array(text.utf8)[...], ArraySlice<UInt8>())
    var messages: [HTTPMessage] = []
    var backlog = 0
    while !unsent.isEmpty {
      let segment = unsent.prefix(1 + random.number(below: 20))
      unsent = unsent.dropFirst(segment.count)
      input += segment
      while let message = parser.parse(&input, isComplete: unsent.isEmpty) { messages.append(message) }
      backlog = max(backlog, input.count)
    }
    return (messages, backlog)
  }

  @Test("The messages do not depend on their framing, or on how the stream is segmented", arguments: 1...30)
  func roundTrip(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    let bodies = (0..<8).map { _ in (0..<4).map { _ in random.text(of: ["a", "0", "\r\n", "é"], limit: 9) } }
    let stream = bodies.map { chunks in
      let head = random.pick(["", "HTTP/1.1 100 Continue\r\n\r\n"]) + "HTTP/1.1 200 OK\r\nLocation: /Path\r\n"
      guard random.pick([true, false]) else {
        return "\(head)content-length: \(chunks.joined().utf8.count)\r\n\r\n\(chunks.joined())"
      }
      let framed = chunks.filter { !$0.isEmpty }.map { "\(String($0.utf8.count, radix: 16));x\r\n\($0)\r\n" }
      return "\(head)Transfer-Encoding: Chunked\r\n\r\n\(framed.joined())0\r\nTrailer: x\r\n\r\n"
    }
    let messages = parse(stream.joined(), &random).messages
    #expect(messages.map(\.text) == bodies.map { $0.joined() })
    #expect(messages.allSatisfy { $0.status == 200 && $0.headers["location"] == "/Path" })
  }

  @Test("Each chunk is consumed when it arrives, so that it is parsed only once")
  func linear() {
    var random = SeededGenerator(seed: 1)
    let chunks = String(repeating: "4\r\nbody\r\n", count: 1_000)
    let result = parse("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\(chunks)0\r\n\r\n", &random)
    #expect(result.messages.map(\.body.count) == [4_000] && result.backlog < 100)
  }

  @Test("No stream gives more body than it has bytes", arguments: 1...30)
  func anyBytes(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    let pieces = [
      "HTTP/1.1 200 OK\r\n", "HTTP/1.1 101", "GET / HTTP/1.0\n", "\r\n", "\n", "Transfer-Encoding: chunked\r\n",
      "Content-Length: ", "0", "3", "-1", "ffffffff", ":", "\u{301}", ";",
    ]
    for _ in 0..<30 {
      let text = random.text(of: pieces, limit: 20)
      #expect(parse(text, &random).messages.map(\.body.count).reduce(0, +) <= text.utf8.count)
    }
  }
}
