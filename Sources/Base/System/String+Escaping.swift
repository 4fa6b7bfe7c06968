import Foundation

extension String {
  /// Replaces `target` by comparing bytes. Use this for escaping: `replacing` compares graphemes, so it misses a
  /// quote followed by a combining mark.
  package func replacingBytes(of target: String, with replacement: String) -> String {
    // Fast path: most strings have no match. `strstr` stops at a NUL byte, hence the length check.
    let mayMatch = withCString { strstr($0, target) != nil || strlen($0) != utf8.count }
    guard mayMatch else { return self }
    return String(decoding: Array(utf8).replacing(Array(target.utf8), with: Array(replacement.utf8)), as: UTF8.self)
  }

  /// Replaces line breaks with spaces, so that text from a program cannot pose as a line of Faultline's own output.
  package var singleLine: String { replacingBytes(of: "\n", with: " ") }
}
