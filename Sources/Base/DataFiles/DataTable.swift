import FaultlineConfiguration
import FaultlinePrimitives
import Foundation
import SwiftCSV

/// The rows of a data file, as spreadsheets, dashboards and scripts save them. docs/reference/mesh.md has the rules.
package struct DataTable {
  package struct Row {
    package let line: Int
    /// The cells without surrounding white space, up to the last one that is not empty.
    package var cells: [String]

    package subscript(column: Int) -> String { column < cells.count ? cells[column] : "" }
  }

  /// In the order of preference. A comma can be part of a number or a name, and a space of nearly anything.
  private static let separators: [Character] = ["\t", ";", ",", "|", " "]
  /// The number of lines from which the layout is inferred.
  static let sampleSize: Int = 100
  private static let missing: [String] = ["n/a", "na", "null"]
  /// No cell is like this, so it shows whether the parser has reached the end outside of quotes.
  private static let endMark: String = "\u{10FFFF}"

  private let data: DataText
  package var rows: ArraySlice<Row>
  /// The rows above the data: the column names, possibly with group names above or units below them.
  package private(set) var header: [Row] = []
  /// The number of lines above the header.
  private var titleLines: Int = 0

  /// Reads a table, with the separator that gives the reader the most usable cells.
  ///
  /// - Parameter usableCells: counts the cells of a row that the reader can use; 0 for a title or a header.
  package init(_ data: DataText, usableCells: ([String]) -> Int) throws(ScenarioError) {
    self.data = data
    let lines = try data.source.text().split(omittingEmptySubsequences: false, whereSeparator: { $0.isNewline }).map
    {
      Self.isComment($0) ? "" : $0
    }
    let sample = Array(lines.lazy.filter { !$0.isEmpty }.prefix(Self.sampleSize))
    let merits = Self.separators.map { separator -> (Int, Int) in
      let rows = sample.flatMap { (try? Self.rows(of: [$0], separator, data)) ?? [] }
      let counts = rows.map { usableCells($0.cells) }
      let best = counts.max() ?? 0
      // If no row is usable, the error should at least quote the right cell.
      return (best, best > 0 ? counts.count { $0 == best } : rows.count { $0.cells.count > 1 })
    }
    let separator = Self.separators[merits.indices.max { merits[$0] < merits[$1] } ?? 0]
    rows = try Self.rows(of: lines, separator, data)[...]
  }

  /// Takes the rows above the first usable ones as the title and the header.
  package mutating func beginAtData(usableCells: ([String]) -> Int) {
    let counts = rows.prefix(Self.sampleSize).map { usableCells($0.cells) }
    guard let first = counts.firstIndex(of: counts.max() ?? 0) else { return }
    // A damaged first row must give an error, and not pass for a header.
    let header = (0..<first).last { index in
      counts[index] == 0
        && !rows[index].cells.contains { $0.hasPrefix("#") || Self.missing.contains($0.lowercased()) }
    }
    begin(at: header.map { $0 + 1 } ?? 0)
  }

  /// Takes the rows before `index` as the title and the header.
  package mutating func begin(at index: Int) {
    let above = Array(rows[..<index])
    let hasTwoRows = above.dropLast().last.map { $0.cells.count { !$0.isEmpty } > 1 } ?? false
    header = above.suffix(hasTwoRows ? 2 : 1)
    titleLines = above.count - header.count
    rows = rows[index...]
  }

  private static func isComment(_ line: Substring) -> Bool {
    let text = line.drop(while: \.isWhitespace)
    // A spreadsheet writes errors such as #DIV/0! and #N/A.
    return text.first == "#" && !text.starts(with: /#(?:[A-Z][A-Z\/0]+[!?]|N\/A)(?:[\t;,|]|$)/)
  }

  private static func rows(of lines: [Substring], _ separator: Character, _ data: DataText) throws(ScenarioError)
    -> [Row]
  {
    var text = (lines + [endMark[...]]).joined(separator: "\n")
    if separator == " " { text = text.replacingBytes(of: "\t", with: " ") }
    var rows: [Row] = []
    var line = 1
    do {
      let csv = try EnumeratedCSV(string: text, delimiter: .character(separator), loadColumns: false, rowLimit: 0)
      try csv.enumerateAsArray(rowLimit: nil) { fields in
        var cells = fields.map { $0.last?.isWhitespace == true ? $0.trimmingCharacters(in: .whitespaces) : $0 }
        if separator == " " { cells.removeAll(where: \.isEmpty) }
        while cells.last == "" { cells.removeLast() }
        if !cells.isEmpty { rows.append(Row(line: line, cells: cells)) }
        line += 1 + fields.reduce(0) { $0 + $1.utf8.count { $0 == UInt8(ascii: "\n") } }
      }
    } catch {
      throw data.error(line: line, "found a stray '\"'; expected quotes around a whole cell, and \"\" within it")
    }
    let last = rows.popLast()
    guard last?.cells == [endMark] else {
      throw data.error(line: last?.line ?? 1, "a quote in this row is never closed; expected '\"'")
    }
    return rows
  }

  // MARK: Columns

  /// The words in the header of a column, in lowercase.
  package func words(of column: Int) -> [String] {
    header.flatMap { $0[column].lowercased().split { !$0.isLetter } }.map(String.init)
  }

  package func isColumn(_ column: Int, namedAnyOf names: [String]) -> Bool {
    words(of: column).contains(where: names.contains)
  }

  /// Describes what a reader that uses only these columns leaves out.
  package func notes(using used: [Int]) -> [String] {
    var filled: Set<Int> = []
    for row in rows where row.cells.count > used.count {
      filled.formUnion(row.cells.indices.filter { !row.cells[$0].isEmpty })
    }
    let columns = filled.subtracting(used).sorted().map { column in
      header.map { $0[column] }.last { !$0.isEmpty }.map { quoted($0) } ?? "number \(column + 1)"
    }
    let title = "ignored \(HumanFormat.count(UInt64(titleLines), "line")) above the table"
    let unused =
      "ignored \(HumanFormat.count(UInt64(columns.count), "column")): \(columns.prefix(8).joined(separator: ", "))"
    return (titleLines > 0 ? [title] : []) + (columns.isEmpty ? [] : [unused])
  }

  // MARK: Cells

  /// Whether a cell is a number, with either decimal separator.
  package static func isNumber(_ cell: String) -> Bool {
    Double(cell) != nil
      || cell.last != "," && cell.first != "," && Double(cell.replacingBytes(of: ",", with: ".")) != nil
  }

  /// Parses the cells of a column as numbers within `bounds`. `expected` describes them in an error.
  ///
  /// - Parameter empty: the number in an empty cell; nil if there must be none.
  package func numbers(in column: Int, _ bounds: ClosedRange<Double>, _ expected: String, empty: Double? = nil)
    throws(ScenarioError) -> [Double]
  {
    // In 1,050, the comma may separate either thousands or decimals.
    let hasDecimalCommas = rows.contains { row in
      let parts = row[column].utf8.split(separator: UInt8(ascii: ","))
      return parts.count == 2 && (parts[1].count != 3 || row[column].hasPrefix("0,")) && Self.isNumber(row[column])
    }
    return try rows.map { row throws(ScenarioError) in
      let cell = row[column]
      if cell.isEmpty, let empty { return empty }
      let isGrouped = hasDecimalCommas ? cell.contains(".") : cell.contains(",")
      let number = isGrouped ? nil : Double(hasDecimalCommas ? cell.replacingBytes(of: ",", with: ".") : cell)
      if let number, bounds.contains(number) { return number }
      let found = cell.isEmpty ? "nothing in column \(column + 1)" : quoted(cell)
      throw data.error(
        line: row.line, "found \(found); expected \(expected)\(isGrouped ? ", without a thousands separator" : "")")
    }
  }
}
