import FaultlinePrimitives

/// HTML or SVG, written as a string literal. Interpolated values are escaped, which makes them safe as content and as
/// quoted attributes: `"<p title=\"\(name)\">"`. Only interpolated `Markup` is inserted unchanged.
package struct Markup: ExpressibleByStringInterpolation {
  package struct StringInterpolation: StringInterpolationProtocol {
    fileprivate var text = ""

    package init(literalCapacity: Int, interpolationCount: Int) { text.reserveCapacity(literalCapacity) }

    package mutating func appendLiteral(_ literal: String) { text += literal }

    package mutating func appendInterpolation(_ content: some CustomStringConvertible) {
      text += Markup.escaped(content.description)
    }

    package mutating func appendInterpolation(_ markup: Markup) { text += markup.text }

    /// Interpolates a coordinate with at most one decimal place.
    package mutating func appendInterpolation(_ coordinate: Double) {
      let tenths = Int64((coordinate * 10).rounded())
      let sign = tenths < 0 ? "-" : ""
      text += tenths % 10 == 0 ? "\(tenths / 10)" : "\(sign)\(abs(tenths) / 10).\(abs(tenths) % 10)"
    }
  }

  package private(set) var text: String

  package init(stringLiteral text: String) { self.text = text }

  package init(stringInterpolation: StringInterpolation) { text = stringInterpolation.text }

  /// Wraps an embedded resource from the `Page` directory. Resources are trusted, so nothing is escaped.
  package init(resource: UnsafePointer<CChar>) { text = String(cString: resource) }

  package static func += (left: inout Markup, right: Markup) { left.text += right.text }

  /// Appends an HTML element that contains the given text, escaping the text.
  ///
  /// - Parameter tag: the element name and any attributes, such as `p class="quiet"`.
  package mutating func element(_ tag: StaticString, _ content: String) { element(tag) { $0 += "\(content)" } }

  package mutating func element(_ tag: StaticString, _ content: (inout Markup) -> Void) {
    let tag = "\(tag)"
    text += "<\(tag)>"
    content(&self)
    text += "</\(tag.prefix { $0 != " " })>\n"
  }

  /// Appends a paragraph in small print.
  package mutating func note(_ content: String) { element("p class=\"quiet\"", content) }

  private static func escaped(_ content: String) -> String {
    guard content.utf8.contains(where: mayNeedEscape) else { return content }
    var text = ""
    text.reserveCapacity(content.utf8.count + 16)
    for character in content.unicodeScalars {
      switch character {
      case "&": text += "&amp;"
      case "<": text += "&lt;"
      case ">": text += "&gt;"
      case "\"": text += "&quot;"
      case "'": text += "&#39;"
      // HTML does not allow control characters, and they must not reach a terminal that a drawing is written to.
      case "\u{0}"..."\u{8}", "\u{B}", "\u{C}", "\u{E}"..."\u{1F}", "\u{7F}"..."\u{9F}": text += "\u{FFFD}"
      // SVG is XML, which does not allow these.
      case "\u{FFFE}", "\u{FFFF}": text += "\u{FFFD}"
      default: text.unicodeScalars.append(character)
      }
    }
    return text
  }

  /// Returns true if the byte may start a character that needs escaping. 0xC2 starts U+0080 to U+009F, and 0xEF
  /// starts U+FFFE and U+FFFF.
  private static func mayNeedEscape(_ byte: UInt8) -> Bool {
    switch byte {
    case 0..<0x20, 0x7F, 0xC2, 0xEF, UInt8(ascii: "&"), UInt8(ascii: "<"), UInt8(ascii: ">"), UInt8(ascii: "\""),
      UInt8(ascii: "'"):
      true
    default: false
    }
  }
}

// MARK: - Tables

extension Markup {
  /// A cell of a table.
  package enum Cell {
    case text(String)
    case drawing(Markup)
    /// A virtual time in nanoseconds, rendered as a button that navigates to that time and optionally to a process.
    case moment(Int64, of: String? = nil)
    /// A list of timestamps with descriptions. The first 12 are shown, followed by the number omitted.
    case moments([(at: Int64, text: String)])
    /// A description of a run's outcome, followed by the command that reproduces the run.
    case command(String, command: String)
    /// Multi-line text in which all lines after the first use a smaller font. Empty lines are omitted.
    case lines([String])
  }

  /// Appends a table. `numbers` holds the indices of the numeric columns.
  package mutating func table(headers: [String] = [], numbers: Set<Int> = [], rows: [[Cell]]) {
    func kind(_ column: Int) -> Markup { numbers.contains(column) ? " class=\"n\"" : "" }
    self += "<div class=\"scroll\"><table>"
    if headers.contains(where: { !$0.isEmpty }) {
      self += "<thead><tr>"
      for (column, head) in headers.enumerated() { self += "<th\(kind(column))>\(head)</th>" }
      self += "</tr></thead>"
    }
    self += "<tbody>\n"
    for row in rows {
      self += "<tr>"
      for (column, cell) in row.enumerated() { self += "<td\(kind(column))>\(Self.content(of: cell))</td>" }
      self += "</tr>\n"
    }
    self += "</tbody></table></div>\n"
  }

  private static func content(of cell: Cell) -> Markup {
    switch cell {
    case .text(let text): return "\(text)"
    case .drawing(let svg): return svg
    case .moment(let at, let process):
      let name: Markup = process.map { " data-process=\"\($0)\"" } ?? ""
      return "<button type=\"button\" data-goto=\"\(at)\"\(name)>\(HumanFormat.moment(at))</button>"
    case .moments(let all):
      var html: Markup = ""
      for (index, each) in all.prefix(12).enumerated() {
        html += "\(index > 0 ? "; " : "")\(content(of: .moment(each.at)))\(each.text)"
      }
      if all.count > 12 { html += "; and \(all.count - 12) more" }
      return html
    case .command(let sentence, let command):
      return "\(sentence)<code class=\"command\">\(command)</code>\n"
    case .lines(let lines):
      var html: Markup = "\(lines.first ?? "")"
      for line in lines.dropFirst() where !line.isEmpty { html += "<br><small>\(line)</small>\n" }
      return html
    }
  }
}
