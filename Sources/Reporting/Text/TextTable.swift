/// A text table with left-aligned columns.
package struct TextTable {
  private let rows: [[String]]

  package init(_ header: [String], _ rows: [[String]]) {
    self.rows = [header] + rows.map { $0.map { TerminalText.sanitized($0) } }
  }

  package var text: String {
    let widths = rows[0].indices.map { column in rows.map { TerminalText.columns($0[column]) }.max() ?? 0 }
    return rows.map { row in
      var line = zip(row, widths).map { "  " + TerminalText.left($0, $1) }.joined()
      while line.last == " " { line.removeLast() }
      return line + "\n"
    }.joined()
  }

  package var markdown: String {
    ([rows[0], rows[0].map { _ in "---" }] + rows.dropFirst()).map { row in
      "| \(row.map { $0.replacing("|", with: "\\|") }.joined(separator: " | ")) |\n"
    }.joined()
  }
}
