import FaultlineText

/// Formats Markdown tables.
package enum MarkdownTable {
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
}
