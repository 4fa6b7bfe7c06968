import FaultlineOutcomes

/// The readable part of a request in an unknown protocol.
package enum RequestText {
  private static let maxBytes = 200
  private static let maxWords = 3
  private static let minWordLength = 3
  /// A word with more digits is an ID or a time, and not part of a call's name.
  private static let maxDigits = 2
  /// If more words than this follow the same beginning of a request, they are data.
  private static let maxVariants = 4
  /// The beginning of application data in TLS 1.2 and 1.3 (RFC 8446, section 5.2).
  private static let encryptedRecordHeader: [UInt8] = [23, 3, 3]
  private static let httpVersion = Array(" HTTP/1.".utf8)
  /// A PostgreSQL message begins with its type and its length, either of which may look like a letter.
  private static let postgresHeaderSize = 5

  /// Returns the printable characters of a request, with a space for each run of other bytes.
  static func printable(_ payload: ArraySlice<UInt8>) -> String {
    sentence(payload.split { !(33..<127).contains($0) }[...])
  }

  /// Whether the payload begins with the request line of HTTP/1.
  package static func isHTTP(_ payload: [UInt8]) -> Bool {
    payload.prefix { $0 != UInt8(ascii: "\n") }.contains(httpVersion)
  }

  /// Returns the first words of a request that are not data, such as `INSERT INTO orders` or `POST orders`.
  package static func name(of payload: [UInt8]) -> String {
    guard !payload.starts(with: encryptedRecordHeader) else { return "" }
    let isPostgres = payload.count > postgresHeaderSize && payload[1] == 0 && payload[2] == 0
    var head = payload.dropFirst(isPostgres ? postgresHeaderSize : 0).prefix(maxBytes)
    let version = head.indices.first { head[$0] == httpVersion[0] && head[$0...].starts(with: httpVersion) }
    if let version { head = head[..<version] }
    let words = head.split { !isLetter($0) && !isDigit($0) && $0 != UInt8(ascii: "_") }.filter { word in
      let digits = word.count(where: isDigit)
      let isID =
        digits > maxDigits || digits > 0 && word.allSatisfy { Unicode.Scalar($0).properties.isASCIIHexDigit }
      return word.count >= minWordLength && word.contains(where: isLetter) && !isID
    }
    return sentence(words.prefix(maxWords))
  }

  /// Returns the names of the requests without the words that vary, the most frequent first.
  package static func distinct(_ requests: [String]) -> [String] {
    let all = Set(requests).map { $0.split(separator: " ") }
    var names: [String: String] = [:]
    for words in all {
      let varying = words.indices.dropFirst().first { position in
        let siblings = all.filter { $0.count > position && $0.starts(with: words[..<position]) }
        return Set(siblings.map { $0[position] }).count > maxVariants
      }
      names[words.joined(separator: " ")] = words[..<(varying ?? words.count)].joined(separator: " ")
    }
    let groups = requests.grouped { names[$0] ?? $0 }.sorted {
      ($0.elements.count, $1.key) > ($1.elements.count, $0.key)
    }
    return groups.map(\.key)
  }

  private static func sentence(_ words: ArraySlice<ArraySlice<UInt8>>) -> String {
    words.map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
  }

  private static func isLetter(_ byte: UInt8) -> Bool { (97...122).contains(byte | 32) }
  private static func isDigit(_ byte: UInt8) -> Bool { (48...57).contains(byte) }
}
