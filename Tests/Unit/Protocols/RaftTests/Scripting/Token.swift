/// A word, a quoted string, or one of the operators `|` and `->`, with its column.
struct Token: Hashable, Sendable {
  enum Kind: Hashable, Sendable { case word, quoted, sign, end }

  let kind: Kind
  let text: String
  /// The 1-based column, in characters.
  let column: Int

  /// Returns a token for a substring of this word, with the column adjusted.
  func part(_ part: Substring) -> Token {
    Token(kind: .word, text: String(part), column: column + text[..<part.startIndex].count)
  }

  /// The token as it appears in errors: on one line, and truncated after 40 characters.
  var shown: String {
    if kind == .end { return "the end of the line" }
    var legible = String(String.UnicodeScalarView())
    for scalar in text.unicodeScalars.prefix(40) {
      legible.unicodeScalars.append(scalar.value < 32 || scalar.value == 127 ? "?" : scalar)
    }
    return text.unicodeScalars.count > 40 ? "'\(legible)…'" : "'\(legible)'"
  }

  /// Returns the tokens of a line, including a final `end` token. A `#` at the beginning of a token starts a comment.
  static func all(in line: String) throws(ScriptError) -> [Token] {
    let characters = Array(line)
    var tokens: [Token] = []
    var position = 0
    while position < characters.count {
      let character = characters[position]
      if character.isWhitespace {
        position += 1
      } else if character == "#" {
        break
      } else if character == "\"" {
        tokens.append(try quoted(characters, &position))
      } else if character == "|" {
        tokens.append(Token(kind: .sign, text: "|", column: position + 1))
        position += 1
      } else if isArrow(characters, position) {
        tokens.append(Token(kind: .sign, text: "->", column: position + 1))
        position += 2
      } else {
        let start = position
        while position < characters.count, !characters[position].isWhitespace, characters[position] != "|",
          characters[position] != "\"",
          !isArrow(characters, position)
        { position += 1 }
        tokens.append(Token(kind: .word, text: String(characters[start..<position]), column: start + 1))
      }
    }
    tokens.append(Token(kind: .end, text: "", column: position + 1))
    return tokens
  }

  private static func isArrow(_ characters: [Character], _ position: Int) -> Bool {
    characters[position] == "-" && position + 1 < characters.count && characters[position + 1] == ">"
  }

  private static func quoted(_ characters: [Character], _ position: inout Int) throws(ScriptError) -> Token {
    let start = position
    var text = ""
    position += 1
    while position < characters.count, characters[position] != "\"" {
      if characters[position] == "\\" {
        position += 1
        guard position < characters.count, characters[position] == "\"" || characters[position] == "\\" else {
          throw ScriptError(position, "found a lone '\\' in a quoted string, expected \\\" or \\\\")
        }
      }
      text.append(characters[position])
      position += 1
    }
    guard position < characters.count else {
      throw ScriptError(start + 1, "found an unterminated string, expected a closing '\"'")
    }
    position += 1
    return Token(kind: .quoted, text: text, column: start + 1)
  }
}
