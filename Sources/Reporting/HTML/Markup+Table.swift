import FaultlinePrimitives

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
