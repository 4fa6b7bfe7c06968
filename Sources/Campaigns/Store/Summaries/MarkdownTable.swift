import FaultlineText

/// Formats Markdown tables and updates them in documents.
package enum MarkdownTable {
  /// The marker that precedes the generated table in a Markdown document.
  private static let begin = "<!-- begin table -->"
  private static let end = "<!-- end table -->"

  /// Formats rows as a Markdown table, padding the cells so that it is also readable as plain text.
  ///
  /// - Parameters:
  ///   - rows: the header row, followed by rows of the same length.
  ///   - textColumns: the number of leading columns that are left-aligned.
  static func text(_ rows: [[String]], textColumns: Int) -> String {
    let rows = rows.map { $0.map(cell) }
    let widths = rows[0].indices.map { column in rows.map { TerminalText.columns($0[column]) }.max() ?? 0 }
    let lines = rows.map { cells in
      let aligned = cells.enumerated().map { column, cell in
        column < textColumns ? TerminalText.left(cell, widths[column]) : TerminalText.right(cell, widths[column])
      }
      return "| " + aligned.joined(separator: " | ") + " |\n"
    }
    let rule = widths.enumerated().map { column, width in
      String(repeating: "-", count: width + 1) + (column < textColumns ? "-" : ":")
    }
    return lines[0] + "|\(rule.joined(separator: "|"))|\n" + lines.dropFirst().joined()
  }

  private static func cell(_ text: String) -> String {
    TerminalText.sanitized(String(text.map { $0 == "\u{A0}" ? " " : $0 })).replacing("|", with: "\\|")
  }

  /// Returns the document `page` with `markdown` between its table markers. If `page` is nil or has no markers,
  /// returns only the table and its markers.
  package static func placing(_ markdown: String, in page: String?) -> String {
    let table = "\(begin)\n\(markdown)\(end)\n"
    guard let page, let begin = page.firstRange(of: begin), let end = page.firstRange(of: end + "\n"),
      begin.lowerBound < end.lowerBound
    else { return table }
    return page[..<begin.lowerBound] + table + page[end.upperBound...]
  }
}
