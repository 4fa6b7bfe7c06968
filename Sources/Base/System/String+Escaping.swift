import Foundation

extension String {
  /// The string as one argument of a shell command, in quotes if it needs them.
  package var shellQuoted: String {
    let isPlain = utf8.allSatisfy { byte in
      (97...122).contains(byte) || (65...90).contains(byte) || (48...57).contains(byte)
        || "-_./=:,@%+".utf8.contains(byte)
    }
    return isPlain && !isEmpty ? self : "'\(replacingBytes(of: "'", with: "'\\''"))'"
  }

  /// Replaces `target` by comparing bytes. Use this for escaping: `replacing` compares graphemes, so it misses a
  /// quote followed by a combining mark.
  package func replacingBytes(of target: String, with replacement: String) -> String {
    // Fast path: most strings have no match. `strstr` stops at a NUL byte, hence the length check.
    let mayMatch = withCString { strstr($0, target) != nil || strlen($0) != utf8.count }
    guard mayMatch else { return self }
    return String(decoding: Array(utf8).replacing(Array(target.utf8), with: Array(replacement.utf8)), as: UTF8.self)
  }

  /// Replaces each `opening` and what follows it up to a `}`, in one pass. `replacement` gets the text between the
  /// two, and returns nil to leave it.
  package func replacingReferences(after opening: String, _ replacement: (String) -> String?) -> String {
    guard containsBytes(of: opening) else { return self }
    let (bytes, opening) = (Array(utf8), Array(opening.utf8))
    var result: [UInt8] = []
    var copied = 0
    var start: Int?
    for index in bytes.indices {
      if bytes[index] == opening[0], bytes[index...].starts(with: opening) { start = index }
      guard bytes[index] == UInt8(ascii: "}"), let first = start.take(),
        let new = replacement(String(decoding: bytes[(first + opening.count)..<index], as: UTF8.self))
      else { continue }
      result += bytes[copied..<first]
      result += new.utf8
      copied = index + 1
    }
    return String(decoding: result + bytes[copied...], as: UTF8.self)
  }

  /// Whether the UTF-8 bytes contain `text`. This is many times faster than the generic search.
  package func containsBytes(of text: String) -> Bool {
    withCString { strstr($0, text) != nil || strlen($0) != utf8.count && utf8.firstRange(of: text.utf8) != nil }
  }

  /// Resolves a URL that may be relative (RFC 3986, section 5); nil if it is invalid.
  package func resolved(againstURL base: String) -> String? {
    URL(string: self, relativeTo: URL(string: base))?.absoluteString
  }

  package var base64Encoded: String { Data(utf8).base64EncodedString() }

  /// Decodes base64 text; nil if it is invalid.
  package init?(base64Encoded text: String) {
    guard let bytes = Data(base64Encoded: text) else { return nil }
    self.init(decoding: bytes, as: UTF8.self)
  }

  /// Replaces line breaks with spaces, so that text from a program cannot pose as a line of Faultline's own output.
  package var singleLine: String { replacingBytes(of: "\n", with: " ") }
}
