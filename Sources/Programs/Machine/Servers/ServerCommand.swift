import FaultlineLanguage

/// A command in a scenario. It may contain placeholders such as `${name}`.
enum ServerCommand: Hashable, Sendable {
  /// A command line for the shell.
  case text(String)
  /// A program and its arguments.
  case list([String])

  /// The program and its arguments. A text that consists of plain words needs no shell.
  var words: [String] {
    switch self {
    case .list(let words): return words
    case .text(let text):
      let words = text.split(whereSeparator: \.isWhitespace).map(String.init)
      let isPlain = text.replacingPlaceholders { _ in "" }.allSatisfy {
        $0.isLetter || $0.isNumber || " \n-_./:,=@%+".contains($0)
      }
      let isProgram =
        words.first.map { !$0.contains("=") && !["exec", "exit", "cd", ".", ":"].contains($0) } ?? false
      return isPlain && isProgram && !text.dropLast().contains("\n") ? words : ["/bin/sh", "-c", text]
    }
  }

  /// The command on one line, for the log.
  var line: String {
    let words = if case .text(let text) = self { [text] } else { words }
    return words.flatMap { $0.split(whereSeparator: \.isNewline) }.joined(separator: " ")
  }
}

extension String {
  /// Replaces each `${name}` for which `value` returns a text. Names consist of small letters, digits, `-` and `.`, so that
  /// `${HOME}` and `${1}` are left to the shell.
  func replacingPlaceholders(_ value: (String) -> String?) -> String {
    let parts = split(separator: "${", omittingEmptySubsequences: false)
    return parts.dropFirst().reduce(String(parts.first ?? "")) { text, part in
      let name = part.prefix { $0.isLowercase || $0.isNumber || $0 == "-" || $0 == "." }
      let rest = part[name.endIndex...]
      guard rest.first == "}", name.contains(where: \.isLetter), let value = value(String(name)) else {
        return text + "${" + part
      }
      return text + value + rest.dropFirst()
    }
  }
}

/// The placeholders that a text of a scenario may contain.
struct Placeholders: Sendable {
  let nodes: [String]
  /// Those of an operation.
  var more: [String] = []

  func check(_ text: String, _ field: Field) throws(ScenarioError) {
    let plain = more + ["name", "ip", "number"]
    let known = plain + nodes.map { "\($0).ip" }
    var unknown: String?
    _ = text.replacingPlaceholders { name in
      if unknown == nil, !known.contains(name) { unknown = name }
      return nil
    }
    guard let unknown else { return }
    throw field.error(
      "found the placeholder ${\(unknown)}; expected \(alternatives(Array(known.prefix(plain.count + 1))))"
        + " (a variable of the shell is written without braces)" + suggestion(for: unknown, among: known))
  }

  var texts: Format<[String: String]> {
    Format.texts.checked { texts, field throws(ScenarioError) in
      for (name, text) in texts.sorted(by: { $0.key < $1.key }) { try check(text, field.inner(name) ?? field) }
    }
  }

  var command: Format<ServerCommand> {
    Format(
      read: { field throws(ScenarioError) in
        let expected = "a command line, or a list of a program and its arguments"
        let words = try field.oneOrMore(expected).map { word throws(ScenarioError) in try word.text(expected) }
        guard !words[0].allSatisfy(\.isWhitespace) else { throw field.mismatch(expected: expected) }
        for word in words { try check(word, field) }
        if case .list = field.value.content { return .list(words) } else { return .text(words[0]) }
      },
      write: {
        if case .text(let text) = $0 { Spelling.quoted(text) } else { Spelling.list($0.words.map(Spelling.quoted)) }
      },
      schema: ["type": ["string", "array"], "items": ["type": ["string", "number", "boolean"]]])
  }
}
