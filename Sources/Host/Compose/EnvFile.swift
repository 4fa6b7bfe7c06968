import FaultlineConfiguration
import FaultlineScenarioLanguage
import FaultlineSystem

/// The statements of an env file, read as Docker Compose reads them. Variables in values are not expanded yet.
package struct EnvFile {
  package enum Content: Equatable {
    /// A name without a value, which takes that of the environment.
    case inherited
    case literal(String)
    /// A string with variables, in which `$$` stands for a dollar sign.
    case template(String)
  }

  package struct Entry: Equatable {
    package let name: String
    package let content: Content
    package let location: FileLocation
  }

  private static let escapes: [Unicode.Scalar: String] = [
    "a": "\u{7}", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{B}", "\\": "\\", "$": "$$",
  ]

  package private(set) var entries: [Entry] = []
  private let path: String
  private var rest: ArraySlice<Unicode.Scalar>
  private var line: Int = 1

  init(path: String) throws(ScenarioError) {
    try self.init(TextFile(path: path, maxMiB: SourceText.maxMiB).text(), path: path)
  }

  package init(_ text: String, path: String) throws(ScenarioError) {
    self.path = path
    rest = Array(text.unicodeScalars)[...]
    while true {
      take(while: \.properties.isWhitespace)
      guard let first = rest.first else { return }
      if first == "#" { take { $0 != "\n" } } else { entries.append(try entry()) }
    }
  }

  @discardableResult
  private mutating func take(while belongs: (Unicode.Scalar) -> Bool) -> ArraySlice<Unicode.Scalar> {
    let taken = rest.prefix(while: belongs)
    rest = rest[taken.endIndex...]
    line += taken.count { $0 == "\n" }
    return taken
  }

  private static func string(_ scalars: ArraySlice<Unicode.Scalar>) -> String {
    let end = scalars.lastIndex { !$0.properties.isWhitespace }.map { $0 + 1 } ?? scalars.startIndex
    return String(String.UnicodeScalarView(scalars[..<end]))
  }

  private mutating func entry() throws(ScenarioError) -> Entry {
    let keyword = "export".unicodeScalars
    if rest.starts(with: keyword), rest.dropFirst(keyword.count).first?.properties.isWhitespace == true {
      rest = rest.dropFirst(keyword.count)
      take(while: \.properties.isWhitespace)
    }
    let location = FileLocation(file: path, line: line)
    let name = Self.string(take { $0 != "=" && $0 != ":" && $0 != "\n" })
    // The rest of the line is not quoted, because it may be a secret.
    guard !name.isEmpty, name.allSatisfy({ $0.isLetter || $0.isNumber || "_.-[]".contains($0) }) else {
      throw ScenarioError(at: location, "found \(quoted(name)); expected NAME=value")
    }
    guard let separator = rest.first, separator != "\n" else {
      return Entry(name: name, content: .inherited, location: location)
    }
    rest.removeFirst()
    take { $0 != "\n" && "\t\u{B}\u{C}\r \u{85}\u{A0}".unicodeScalars.contains($0) }

    let value =
      try rest.first == "'" || rest.first == "\""
      ? quotedValue(at: location) : (text: plainValue(), isLiteral: false)
    guard !value.text.unicodeScalars.contains(where: { $0 == "\0" || $0 >= "\u{10FFF0}" }) else {
      throw ScenarioError(at: location, "the value of \(name) has a character that an environment cannot hold")
    }
    return Entry(
      name: name, content: value.isLiteral ? .literal(value.text) : .template(value.text), location: location)
  }

  /// Reads up to the end of the line, or to a `#` after a space.
  private mutating func plainValue() -> String {
    let whole = take { $0 != "\n" }
    let comment = whole.indices.dropLast().first { whole[$0] == " " && whole[$0 + 1] == "#" }
    return Self.string(whole[..<(comment ?? whole.endIndex)])
  }

  private mutating func quotedValue(at location: FileLocation) throws(ScenarioError) -> (
    text: String, isLiteral: Bool
  ) {
    let quote = rest.removeFirst()
    var text = ""
    while true {
      text.unicodeScalars += take { $0 != quote && $0 != "\\" }
      guard let end = rest.popFirst() else {
        throw ScenarioError(at: location, "this value is never closed; expected \(quote) at its end")
      }
      guard end != quote else { return (text, quote == "'") }
      text += escape(within: quote)
    }
  }

  /// Reads what follows a backslash.
  private mutating func escape(within quote: Unicode.Scalar) -> String {
    guard let next = rest.first, next != "\n" else { return "\\" }
    rest.removeFirst()
    guard next != quote else { return String(quote) }
    guard quote == "\"" else { return "\\\(next)" }
    guard next == "0" else { return Self.escapes[next] ?? "\\\(next)" }
    let digits = Self.string(rest.prefix(3).prefix { $0 >= "0" && $0 <= "9" })
    rest.removeFirst(digits.count)
    return (digits.count == 3 ? UInt8(digits, radix: 8) : nil).map { String(Unicode.Scalar($0)) } ?? "\\\(digits)"
  }
}
