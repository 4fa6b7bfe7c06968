import FaultlineSockets

/// Finds the beginnings of requests in the packets that the caller of one connection sends.
package struct RequestSplitter {
  /// Smaller packets end a request. Any full segment is larger.
  private static let fullPacketSize = 1_400

  /// The sequence number of the first byte that has not been sent yet.
  private var nextSequence: Int64 = 0
  private var isWithinRequest = false

  package init() {}

  /// Takes a data packet. Returns false if it is a retransmission, or continues a request.
  package mutating func beginsRequest(_ packet: Packet) -> Bool {
    let end = packet.sequence + Int64(packet.payload.count)
    guard end > nextSequence else { return false }
    nextSequence = end
    let continuesRequest = isWithinRequest
    isWithinRequest = packet.payload.count >= Self.fullPacketSize
    return !continuesRequest
  }

  package mutating func observeResponse() { isWithinRequest = false }
}

/// The readable part of a request in an unknown protocol.
package enum RequestText {
  private static let maxBytes = 200
  private static let maxWords = 3
  private static let minWordLength = 3
  /// A word with more digits is an ID or a time, and not part of a call's name.
  private static let maxDigits = 2
  /// If more words than this follow the same beginning of a request, they are data.
  private static let maxVariants = 4
  /// A TLS record begins with its content type and the major version (RFC 8446, section 5.1).
  private static let tlsContentTypes: ClosedRange<UInt8> = 20...23
  private static let tlsVersion: UInt8 = 3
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
    if payload.count > 1, tlsContentTypes.contains(payload[0]), payload[1] == tlsVersion { return "" }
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

  /// Maps the name of each request to that name without the words that vary.
  package static func labels(of requests: [String]) -> [String: String] {
    let all = Set(requests).map { $0.split(separator: " ") }
    var names: [String: String] = [:]
    for words in all {
      let varying = words.indices.dropFirst().first { position in
        let siblings = all.filter { $0.count > position && $0.starts(with: words[..<position]) }
        return Set(siblings.map { $0[position] }).count > maxVariants
      }
      names[words.joined(separator: " ")] = words[..<(varying ?? words.count)].joined(separator: " ")
    }
    return names
  }

  private static func sentence(_ words: ArraySlice<ArraySlice<UInt8>>) -> String {
    words.map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
  }

  private static func isLetter(_ byte: UInt8) -> Bool { (97...122).contains(byte | 32) }
  private static func isDigit(_ byte: UInt8) -> Bool { (48...57).contains(byte) }
}
