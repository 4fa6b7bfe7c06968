import FaultlineReports

/// Formats Markdown tables and updates them in documents.
package enum MarkdownTable {
  /// The markers that delimit the generated table in a document.
  private static let begin = "<!-- begin table -->"
  private static let end = "<!-- end table -->"

  /// Aligns the cells, so that the table is readable as plain text.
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

  /// Replaces what is between the markers of `page`. Returns the marked table alone if there is no page or it has no
  /// markers.
  package static func placing(_ markdown: String, in page: String?) -> String {
    let table = "\(begin)\n\(markdown)\(end)\n"
    guard let page, let begin = page.firstRange(of: begin), let end = page.firstRange(of: end + "\n"),
      begin.lowerBound < end.lowerBound
    else { return table }
    return page[..<begin.lowerBound] + table + page[end.upperBound...]
  }
}
