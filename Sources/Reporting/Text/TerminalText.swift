/// How text is styled for the terminal.
package enum TerminalStyle: Sendable {
  /// Text without escape codes. Used for files and pipes, and when `NO_COLOR` is set.
  case plain
  /// Text colored from the terminal's palette with SGR escape codes (ECMA-48, section 8.3.117).
  case color
}

/// The semantic style of a text fragment. The terminal's palette determines the actual color.
package enum Tone {
  case plain, strong, faint, good, bad, warning, accent

  var code: String {
    switch self {
    case .plain: ""
    case .strong: "1"
    case .faint: "2"
    case .good: "32"
    case .bad: "1;31"
    case .warning: "33"
    case .accent: "36"
    }
  }
}

/// A text fragment with a single style.
package struct StyledText {
  package var text: String
  var tone: Tone

  package init(_ text: String, _ tone: Tone = .plain) {
    self.text = text
    self.tone = tone
  }
}

/// Builds lines for a terminal of a given width. Text is wrapped at spaces, but never at U+00A0, which is written as a
/// plain space. Characters that could control a terminal (control characters, bidirectional overrides) become U+FFFD,
/// because names and details come from files and from external programs.
package struct TerminalText {
  let style: TerminalStyle
  package let width: Int
  package private(set) var text = ""
  /// The fragments of the current line. Adjacent fragments with the same style are merged to save escape codes.
  private var current: [StyledText] = []

  package init(style: TerminalStyle, width: Int) {
    self.style = style
    self.width = max(width, 20)
  }

  package mutating func gap() { endLine() }

  /// Writes text, wrapping it at the terminal width. Continuation lines are indented by `hanging` columns.
  package mutating func line(_ pieces: [StyledText], indent: Int = 2, hanging: Int? = nil) {
    let hanging = hanging ?? indent
    var column = indent
    var empty = true
    appendStyled(StyledText(Self.spaces(indent)))
    for word in Self.words(pieces) {
      let length = word.reduce(0) { $0 + Self.columns($1.text) }
      if !empty {
        if column + 1 + length <= width {
          // A space looks the same in every tone, so it takes the previous one.
          appendStyled(StyledText(" ", current.last?.tone ?? .plain))
          column += 1
        } else {
          endLine()
          appendStyled(StyledText(Self.spaces(hanging)))
          column = hanging
        }
      }
      if column + length > width {
        hardWrap(word, column: &column, hanging: hanging)
      } else {
        for piece in word { appendStyled(piece) }
        column += length
      }
      empty = false
    }
    endLine()
  }

  /// Writes a line without wrapping it. Used for commands and paths that users copy, and for preformatted table
  /// rows.
  package mutating func verbatim(_ pieces: [StyledText], indent: Int = 2) {
    appendStyled(StyledText(Self.spaces(indent)))
    for piece in pieces { appendStyled(StyledText(Self.sanitized(piece.text), piece.tone)) }
    endLine()
  }

  /// Hard-wraps a word that is longer than a line.
  private mutating func hardWrap(_ word: [StyledText], column: inout Int, hanging: Int) {
    for piece in word {
      var part = ""
      for character in piece.text {
        let wide = Self.columns(of: character)
        if column + wide > width {
          appendStyled(StyledText(part, piece.tone))
          part = ""
          endLine()
          appendStyled(StyledText(Self.spaces(hanging)))
          column = hanging
        }
        part.append(character)
        column += wide
      }
      appendStyled(StyledText(part, piece.tone))
    }
  }

  private mutating func appendStyled(_ piece: StyledText) {
    if piece.text.isEmpty { return }
    if current.last?.tone == piece.tone {
      current[current.count - 1].text += piece.text
    } else {
      current.append(piece)
    }
  }

  private mutating func endLine() {
    for piece in current {
      let shown = String(piece.text.map { $0 == "\u{A0}" ? " " : $0 })
      text += style == .plain || piece.tone == .plain ? shown : "\u{1B}[\(piece.tone.code)m\(shown)\u{1B}[0m"
    }
    current = []
    text += "\n"
  }

  // MARK: Measuring

  static func spaces(_ count: Int) -> String { String(repeating: " ", count: max(count, 0)) }

  /// Splits styled text into words at spaces. A word may consist of several differently styled fragments.
  private static func words(_ pieces: [StyledText]) -> [[StyledText]] {
    var words: [[StyledText]] = []
    var word: [StyledText] = []
    for piece in pieces {
      var part = ""
      for character in sanitized(piece.text) {
        guard character == " " else {
          part.append(character)
          continue
        }
        if !part.isEmpty { word.append(StyledText(part, piece.tone)) }
        part = ""
        if !word.isEmpty { words.append(word) }
        word = []
      }
      if !part.isEmpty { word.append(StyledText(part, piece.tone)) }
    }
    if !word.isEmpty { words.append(word) }
    return words
  }

  /// Replaces control characters with U+FFFD. Line feeds and tabs become spaces unless `keepsLines` is true.
  package static func sanitized(_ text: String, keepsLines: Bool = false) -> String {
    if text.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7F }) { return text }
    var shown = ""
    for scalar in text.unicodeScalars {
      switch scalar.properties.generalCategory {
      case .control where scalar == "\n" || scalar == "\t":
        if keepsLines { shown.unicodeScalars.append(scalar) } else { shown += " " }
      // The zero-width joiner combines emoji and cannot control a terminal.
      case .format where scalar == "\u{200D}": shown.unicodeScalars.append(scalar)
      case .control, .format, .lineSeparator, .paragraphSeparator: shown += "\u{FFFD}"
      default: shown.unicodeScalars.append(scalar)
      }
    }
    return shown
  }

  /// Returns the display width of the text, in terminal columns.
  package static func columns(_ text: String) -> Int {
    if text.utf8.allSatisfy({ $0 < 0x80 }) { return text.utf8.count }
    return text.reduce(0) { $0 + columns(of: $1) }
  }

  /// Returns a character's column width: 2 for East Asian wide characters and emoji (UAX #11), otherwise 1.
  private static func columns(of character: Character) -> Int {
    let first = character.unicodeScalars.first!
    if first.value < 0x1100 { return 1 }
    if first.properties.isEmojiPresentation { return 2 }
    if character.unicodeScalars.contains("\u{FE0F}") { return 2 }
    switch first.value {
    case 0x1100...0x115F, 0x2E80...0x303E, 0x3041...0xA4CF, 0xAC00...0xD7A3, 0xF900...0xFAFF,
      0xFE30...0xFE6F, 0xFF00...0xFF60, 0xFFE0...0xFFE6, 0x20000...0x3FFFD:
      return 2
    default: return 1
    }
  }

  package static func left(_ text: String, _ width: Int) -> String { text + spaces(width - columns(text)) }

  package static func right(_ text: String, _ width: Int) -> String { spaces(width - columns(text)) + text }

  /// Shortens the text to at most `width` columns. Shortened text ends with an ellipsis.
  static func cut(_ text: String, to width: Int) -> String {
    let shown = sanitized(text)
    guard columns(shown) > width else { return shown }
    var part = ""
    var used = 0
    for character in shown {
      used += columns(of: character)
      if used > width - 1 { break }
      part.append(character)
    }
    return part + "…"
  }
}

extension String {
  /// The string with terminal control characters replaced, for printing untrusted text. Keeps line feeds and tabs.
  package var sanitized: String { TerminalText.sanitized(self, keepsLines: true) }

  /// The string with terminal control characters replaced, and with line feeds and tabs turned into spaces.
  package var sanitizedLine: String { TerminalText.sanitized(self) }

  /// The string as a single command that invokes this executable, with only plain or single-quoted arguments; nil if
  /// it is none. This check is needed because users copy commands from reports into a shell, and reports may be
  /// generated from untrusted files. Faultline may have had another name, which is replaced by the present one.
  package var asOwnCommand: String? {
    var program: [UInt8] = []
    var arguments: Substring?
    var isQuoted = false
    var rest = utf8[...]
    while let byte = rest.popFirst() {
      switch byte {
      case UInt8(ascii: "'"): isQuoted.toggle()
      case _ where isQuoted: break
      case UInt8(ascii: "\\"): guard rest.popFirst() == UInt8(ascii: "'") else { return nil }
      case UInt8(ascii: " "): arguments = arguments ?? Substring(rest)
      case 48...57, 65...90, 97...122: break
      default: guard "-_./=:,@%+".utf8.contains(byte) else { return nil }
      }
      if arguments == nil, byte != UInt8(ascii: "'") { program.append(byte) }
    }
    func name(_ path: String) -> Substring { path.split(separator: "/").last ?? "" }
    let called = name(String(decoding: program, as: UTF8.self))
    let present = name(CommandLine.arguments[0])
    guard let arguments, !isQuoted else { return nil }
    guard called != "faultline", called != present else { return self }
    let isFaultline = ["run ", "replay ", "hunt ", "crashes ", "sim run "].contains(where: arguments.hasPrefix)
    return isFaultline ? "\(String(present).shellQuoted) \(arguments)" : nil
  }
}
