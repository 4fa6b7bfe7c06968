import FaultlinePrimitives

/// A cursor over the tokens of one script line.
struct LineReader {
  private let tokens: [Token]
  private var position = 0
  /// The number of nodes in the scripted cluster.
  let nodes: Int

  init(_ line: String, nodes: Int) throws(ScriptError) {
    tokens = try Token.all(in: line)
    self.nodes = nodes
  }

  var next: Token { tokens[position] }
  var isAtEnd: Bool { next.kind == .end }

  mutating func take() -> Token {
    let token = next
    if !isAtEnd { position += 1 }
    return token
  }

  mutating func takeSign(_ text: String) -> Bool {
    guard next.kind == .sign, next.text == text else { return false }
    position += 1
    return true
  }

  func end() throws(ScriptError) {
    guard isAtEnd else { throw ScriptError(at: next, expected: "the end of the line") }
  }

  /// Consumes a token that must match one of `keywords`, ignoring case.
  mutating func choice(_ keywords: [String]) throws(ScriptError) -> String {
    let token = take()
    if token.kind == .word, let word = keywords.first(where: { $0.lowercased() == token.text.lowercased() }) {
      return word
    }
    throw ScriptError(at: token, expected: Self.list(keywords), of: keywords)
  }

  static func list(_ keywords: [String]) -> String {
    guard let last = keywords.last, keywords.count > 1 else { return keywords.first ?? "" }
    return keywords.dropLast().joined(separator: ", ") + " or " + last
  }

  // MARK: Nodes

  func isNode(_ token: Token) -> Bool {
    token.kind == .word && token.text.first == "n" && Self.parseNumber(token.text.dropFirst()) != nil
  }

  mutating func node() throws(ScriptError) -> Int {
    let token = take()
    guard let node = Self.node(token.text, nodes: nodes), token.kind == .word else {
      throw ScriptError(at: token, expected: nodeRange)
    }
    return node
  }

  var nodeRange: String { nodes == 0 ? "add nodes first" : nodes == 1 ? "the node n1" : "a node, n1 to n\(nodes)" }

  static func node(_ text: some StringProtocol, nodes: Int) -> Int? {
    guard text.first == "n", let number = parseNumber(text.dropFirst()), number >= 1, number <= nodes else {
      return nil
    }
    return Int(number) - 1
  }

  // MARK: Numbers

  /// Parses a number of one to nine digits. The limit keeps later calculations from overflowing.
  static func parseNumber(_ text: some StringProtocol) -> UInt64? {
    guard (1...9).contains(text.utf8.count), text.utf8.allSatisfy({ (48...57).contains($0) }) else { return nil }
    return UInt64(text)
  }

  mutating func count(_ range: ClosedRange<Int>, of what: String) throws(ScriptError) -> Int {
    let token = take()
    guard let number = Self.parseNumber(token.text), range.contains(Int(number)) else {
      throw ScriptError(at: token, expected: "\(what), \(range.lowerBound) to \(range.upperBound)")
    }
    return Int(number)
  }

  /// Parses a duration such as `250us`, `50ms` or `2s`, with a number of at most 1,000,000.
  static func duration(_ text: some StringProtocol) -> Nanoseconds? {
    let units: [(String, Int64)] = [("ms", 1_000_000), ("us", 1_000), ("s", 1_000_000_000)]
    for (unit, size) in units where text.hasSuffix(unit) {
      return parseNumber(text.dropLast(unit.count)).flatMap {
        $0 <= 1_000_000 ? Nanoseconds(Int64($0) * size) : nil
      }
    }
    return nil
  }

  mutating func duration(upTo longest: Nanoseconds, _ what: String) throws(ScriptError) -> Nanoseconds {
    let token = take()
    guard let value = Self.duration(token.text), value > .zero, value <= longest else {
      throw ScriptError(
        at: token,
        expected: "\(what) such as 250us, 50ms or 2s, above 0 and at most \(TranscriptText.duration(longest))")
    }
    return value
  }
}
