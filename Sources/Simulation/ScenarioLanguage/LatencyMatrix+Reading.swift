import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineSystem

extension LatencyMatrix {
  /// Reads a CSV file of latencies in milliseconds, with one row and one column per node. The header row and column
  /// are optional. Nodes are matched by name if the header uses the scenario's node names, and by position
  /// otherwise.
  init(_ field: Field, nodes: [String]) throws(ScenarioError) {
    let data = try DataText(FieldReader(field.value, name: field.name, keys: DataFile.keys))
    var rows = data.rows[...]
    var order = Array(nodes.indices)
    if let heading = rows.first,
      rows.count == nodes.count + 1 || Double(heading.cells[heading.cells.count - 1]) == nil
    {
      rows.removeFirst()
      let named = heading.cells.suffix(nodes.count).compactMap(nodes.firstIndex)
      if Set(named).count == nodes.count { order = named }
    }
    guard rows.count == nodes.count else {
      throw data.error(
        line: rows.last?.line ?? 1,
        "found \(rows.count) rows of latencies; expected one for each of \(nodes.count) nodes")
    }
    let hasNames = rows.first?.cells.count == nodes.count + 1
    var latencies = ContiguousArray(repeating: Nanoseconds.zero, count: nodes.count * nodes.count)
    for (from, row) in zip(order, rows) {
      let cells = row.cells.dropFirst(hasNames ? 1 : 0)
      guard cells.count == nodes.count else {
        throw data.error(
          line: row.line, "found \(cells.count) latencies; expected \(nodes.count), one for each node")
      }
      if hasNames, row.cells[0] != nodes[from], nodes.contains(row.cells[0]) {
        throw data.error(
          line: row.line, "found the row of \(quoted(row.cells[0])); expected the row of '\(nodes[from])'")
      }
      for (to, cell) in zip(order, cells) where to != from {
        let expected = "a latency in milliseconds, from 0 to 86400000"
        let milliseconds = try data.number(cell, in: 0...86_400_000, line: row.line, expected)
        latencies[from * nodes.count + to] = Nanoseconds(Int64((milliseconds * 1e6).rounded()))
      }
    }
    self.init(file: data.file, nodes: nodes.count, latencies: latencies)
  }
}
