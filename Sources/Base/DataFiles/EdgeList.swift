import FaultlineConfiguration

/// Reads a table with two nodes and an optional weight in each row.
enum EdgeList {
  private static let sources: [String] = ["source", "from", "src"]
  private static let targets: [String] = ["target", "to", "dst", "destination"]
  private static let weights: [String] = ["weight", "cost"]

  /// Returns the columns of the two nodes if a row names them.
  private static func ends(in cells: [String]) -> (source: Int, target: Int)? {
    let names = cells.map { $0.lowercased() }
    guard let source = names.firstIndex(where: sources.contains),
      let target = names.firstIndex(where: targets.contains)
    else { return nil }
    return (source, target)
  }

  /// NetworkX writes the attributes of an edge as a Python dictionary.
  private static func hasDictionary(_ cells: [String]) -> Bool { cells.count > 2 && cells[2].hasPrefix("{") }

  private static func isEdge(_ cells: [String]) -> Bool {
    // Otherwise the row was split at the wrong character.
    guard cells.count >= 2, let last = cells[0].last, !",;".contains(last), !cells[0].contains("{") else {
      return false
    }
    return cells.count == 2 || hasDictionary(cells) || DataTable.isNumber(cells[2])
  }

  static func read(_ data: DataText) throws(ScenarioError) -> Graph.Listing {
    var table = try DataTable(data) { ends(in: $0) != nil ? 2 : isEdge($0) ? 1 : 0 }
    var listing = Graph.Listing()
    var (source, target, weight): (Int, Int, Int?) = (0, 1, 2)
    if let index = table.rows.prefix(DataTable.sampleSize).firstIndex(where: { ends(in: $0.cells) != nil }),
      let named = ends(in: table.rows[index].cells)
    {
      (source, target) = named
      let hasUnits = table.rows.dropFirst(index + 1).first.map { $0[source].isEmpty && $0[target].isEmpty } ?? false
      table.begin(at: index + (hasUnits ? 2 : 1))
      weight = try weightColumn(of: table, besides: [source, target], data)
    } else {
      table.beginAtData { isEdge($0) ? 1 : 0 }
      if let header = table.header.last, !table.isColumn(2, namedAnyOf: weights) {
        listing.notes.append("read line \(header.line) as a header")
      }
    }
    for index in table.rows.indices where hasDictionary(table.rows[index].cells) {
      let cells = table.rows[index].cells
      let match = cells[2...].joined(separator: " ").firstMatch(of: /'weight': ([^ ,}]+)/)
      table.rows[index].cells = cells[..<2] + (match.map { [String($0.1)] } ?? [])
    }

    for row in table.rows where row[source].isEmpty || row[target].isEmpty {
      throw data.error(
        line: row.line,
        "found \(quoted(row.cells.joined(separator: " "))); expected two nodes and an optional weight")
    }
    let none = Double.infinity
    let numbers = try weight.map { column throws(ScenarioError) in
      try table.numbers(in: column, Graph.Listing.weights, "a weight above 0", empty: none)
    }
    listing.edges = table.rows.enumerated().map { index, row in
      (row[source], row[target], numbers.flatMap { $0[index] == none ? nil : $0[index] }, row.line)
    }
    listing.notes += table.notes(using: [source, target] + [weight].compactMap(\.self))
    return listing
  }

  /// Returns the column that is named as the weight, or else the only other one with numbers.
  private static func weightColumn(of table: DataTable, besides ends: [Int], _ data: DataText) throws(ScenarioError)
    -> Int?
  {
    guard let first = table.rows.first, let header = table.header.last else { return nil }
    let width = (table.header + [first]).map(\.cells.count).max() ?? 0
    let others = (0..<width).filter { !ends.contains($0) }
    if let named = others.first(where: { table.isColumn($0, namedAnyOf: weights) }) { return named }
    // Gephi numbers the edges in the column Id, and pandas in a first column without a name.
    let numeric = others.filter { column in
      table.rows.prefix(DataTable.sampleSize).contains { DataTable.isNumber($0[column]) }
        && !table.isColumn(column, namedAnyOf: ["id"]) && (column > 0 || !table.words(of: 0).isEmpty)
    }
    guard numeric.count > 1 else { return numeric.first }
    throw data.error(line: header.line, "found \(numeric.count) columns of numbers; name one of them 'weight'")
  }
}
