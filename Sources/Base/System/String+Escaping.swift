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

  /// Whether the UTF-8 bytes contain `text`. This is many times faster than the generic search.
  package func containsBytes(of text: String) -> Bool {
    withCString { strstr($0, text) != nil || strlen($0) != utf8.count && utf8.firstRange(of: text.utf8) != nil }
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
