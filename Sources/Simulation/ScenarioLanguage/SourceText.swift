import FaultlineConfiguration
import FaultlineSystem

/// Reads and validates the text of a file. The text must be UTF-8, must not exceed 1 MiB, and must not contain YAML
/// directives or characters that YAML forbids. A leading byte order mark is removed.
package enum SourceText {
  package static let maxMiB = 1

  /// Reads a file and validates its text.
  ///
  /// - Throws: `ScenarioError` if the file cannot be read or `checked(bytes:file:)` rejects it.
  package static func read(path: String) throws(ScenarioError) -> String {
    try checked(TextFile(path: path, maxMiB: maxMiB))
  }

  /// Decodes UTF-8 input and validates it for YAML parsing.
  ///
  /// - Throws: an error if the input is too large or contains an invalid byte.
  package static func checked(bytes: some Collection<UInt8>, file: String) throws(ScenarioError) -> String {
    try checked(TextFile(bytes, path: file, maxMiB: maxMiB))
  }

  private static func checked(_ file: TextFile) throws(ScenarioError) -> String {
    let text = try file.text()
    let scalars = text.unicodeScalars
    // Scenarios need no directives, and the parser's time is quadratic in the number of `%TAG` lines.
    func isDirective(_ index: String.Index) -> Bool {
      scalars[index] == "%" && scalars[..<index].last.map { Character($0).isNewline } ?? true
    }
    guard let index = scalars.indices.first(where: { !isText(scalars[$0]) || isDirective($0) }) else { return text }
    let location = file.location(after: scalars[..<index])
    guard scalars[index] != "%" else {
      throw ScenarioError(at: location, "a line that begins with '%' is a YAML directive, which is not supported")
    }
    let code = String(scalars[index].value, radix: 16, uppercase: true)
    let padded = String(repeating: "0", count: max(0, 4 - code.count)) + code
    throw ScenarioError(at: location, "the character U+\(padded) is not allowed; expected a text file in UTF-8")
  }

  /// Whether YAML allows the character. Excludes the private-use characters that `YAMLTree` uses as placeholders.
  static func isText(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.value {
    case 0x09, 0x0A, 0x0D, 0x20...0x7E, 0x85, 0xA0...0xD7FF, 0xE000...0xFEFE, 0xFF00...0xFFFD: true
    case 0x10000..<0x10FFF0: true
    default: false
    }
  }
}
