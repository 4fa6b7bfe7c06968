import Foundation

/// Secret values from the environment, env files and secret files, which must not appear in artifacts.
///
/// A scenario contains references such as `${env:TOKEN}`, which are replaced only when a process starts.
package struct Secrets: Hashable, Sendable {
  /// The locations that secrets are read from. Serialized scenarios store the locations instead of the secret
  /// values.
  package struct Sources: Hashable, Sendable {
    package var dotenv: String?
    package var envFiles: [String] = []
    package var secretFiles: [String] = []
    package var references: [String] = []

    package init() {}

    package mutating func makeRelative(to directory: String) {
      dotenv = dotenv.map { relativePath($0, from: directory) }
      envFiles = envFiles.map { relativePath($0, from: directory) }
      secretFiles = secretFiles.map { relativePath($0, from: directory) }
    }
  }

  /// The minimum length in bytes that a secret must have to be masked. Shorter values, such as port numbers and
  /// `true`, are not masked because they often appear in unrelated output.
  package static let minLength = 6
  /// The length, in characters, of the chunks into which a long secret is split. Each chunk is also masked, because
  /// error messages may quote only part of a secret.
  private static let chunkLength = 32
  private static let endLength = 12
  /// The characters that a URL never escapes (RFC 3986, section 2.3).
  private static let unreserved = CharacterSet(
    charactersIn: "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~")

  package var sources = Sources()
  /// The secret values, keyed by the variable reference that stands for each one in the scenario.
  package private(set) var values: [String: String] = [:]
  /// Whether a value differs from that of the run for which the scenario was saved.
  package var haveChanged = false
  /// The strings to mask. None contains a line break or a NUL byte.
  private var masks: Set<String> = []

  package init() {}

  package mutating func define(_ reference: String, as value: String) { values[reference] = value }

  /// Returns the error message for a reference whose variable is not set.
  package static func missing(_ name: String, in source: String) -> String {
    "\(name) has no value; set it in \(source) as for the original run, because results do not store it"
  }

  /// Registers a secret value, so that `masked` replaces each of its lines, and each credential in it, with `***`.
  package mutating func mask(_ value: String) {
    let credentials = EmbeddedCredential.all(in: value).flatMap { [$0.text] + $0.decodings }
    for line in Set([value] + credentials).flatMap({ $0.split(whereSeparator: \.isNewline) }) {
      let text = line.trimmingCharacters(in: .whitespaces)
      guard text.utf8.count >= Self.minLength, !text.utf8.contains(0) else { continue }
      masks.formUnion(Self.forms(of: text))
    }
  }

  /// Returns the ways in which a program may print a secret.
  private static func forms(of text: String) -> [String] {
    let inJSON = text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
    let inURL = text.addingPercentEncoding(withAllowedCharacters: unreserved) ?? text
    let characters = Array(text)
    let chunkEnds = stride(from: chunkLength, through: characters.count, by: chunkLength)
    let chunks = chunkEnds.map { String(characters[$0 - chunkLength..<$0]) }
    // Test runners abbreviate a long string to its two ends.
    let ends = characters.count > 2 * endLength ? [text.prefix(endLength), text.suffix(endLength)] : []
    return [text, inJSON, inURL, inURL.replacingBytes(of: "%20", with: "+")] + chunks + ends.map(String.init)
  }

  /// Replaces the secret references in a scenario string with their values. The values are escaped so that they are
  /// not mistaken for placeholders.
  package func revealed(in text: String) -> String {
    text.replacingReferences(after: "${") { values[$0]?.replacingBytes(of: "$", with: "${dollar}") }
  }

  /// Replaces secret values in program output with `***`.
  package func masked(_ text: String) -> String {
    guard !masks.isEmpty else { return text }
    return String(decoding: masked(bytes: Array(text.utf8)), as: UTF8.self)
  }

  /// Replaces secret values with `***`, and keeps all other bytes, even if they are no text.
  package func masked(bytes: [UInt8]) -> [UInt8] {
    var result: [UInt8] = []
    var end = 0
    // Replacing one mask at a time would leave a part of each secret that overlaps another.
    for range in occurrences(in: bytes).sorted(by: { $0.lowerBound < $1.lowerBound }) {
      if range.lowerBound >= end { result += bytes[end..<range.lowerBound] + "***".utf8 }
      end = max(end, range.upperBound)
    }
    return end == 0 ? bytes : result + bytes[end...]
  }

  private func occurrences(in bytes: [UInt8]) -> [Range<Int>] {
    guard !masks.isEmpty else { return [] }
    var terminated = bytes + [0]
    return terminated.withUnsafeMutableBytes { buffer in
      guard let start = buffer.baseAddress?.assumingMemoryBound(to: CChar.self) else { return [] }
      // `strstr` is many times faster than a search in Swift, but stops at a NUL byte.
      var offset = strlen(start)
      while offset < bytes.count {
        start[offset] = CChar(UInt8(ascii: "\n"))
        offset += strlen(start + offset)
      }

      var ranges: [Range<Int>] = []
      for mask in masks {
        var rest = start
        while let found = strstr(rest, mask) {
          rest = found + mask.utf8.count
          ranges.append(found - start..<rest - start)
        }
      }
      return ranges
    }
  }
}
