import FaultlineConfiguration
import Foundation

/// An undirected graph parsed from GraphML or from an edge list with two nodes and an optional weight per line.
package struct Graph {
  package struct Edge {
    /// The edge's endpoints, as indices into `nodes`.
    package let first, second: Int
    /// The edge weight; always positive.
    package var weight = 1.0
  }

  /// The node names in order of first appearance in the file.
  package private(set) var nodes: [String] = []
  /// The graph's edges. If the file lists several edges between the same two nodes, only the first is kept.
  package private(set) var edges: [Edge] = []
  private var numbers: [String: Int] = [:]
  private var pairs: Set<[Int]> = []
  private let data: DataText

  /// Parses a graph file. Throws the first error found, with its line number.
  package init(_ data: DataText) throws(ScenarioError) {
    self.data = data
    if data.text.first(where: { !$0.isWhitespace }) == "<" { try readGraphML() } else { try readEdgeList() }
    guard !edges.isEmpty else { throw data.error(line: 1, "found no edges; expected GraphML or an edge list") }
  }

  @discardableResult
  private mutating func add(node: String) -> Int {
    if let number = numbers[node] { return number }
    numbers[node] = nodes.count
    nodes.append(node)
    return nodes.count - 1
  }

  private mutating func add(_ source: String, _ target: String, weight: String?, line: Int) throws(ScenarioError) {
    guard source != target else {
      throw data.error(line: line, "found a self-loop at \(quoted(source)); expected two different nodes")
    }
    var edge = Edge(first: add(node: source), second: add(node: target))
    if let weight { edge.weight = try data.number(weight, in: 1e-9...1e15, line: line, "a weight above 0") }
    if pairs.insert([edge.first, edge.second].sorted()).inserted { edges.append(edge) }
  }

  private mutating func readEdgeList() throws(ScenarioError) {
    var rows = data.rows[...]
    let heading = rows.first?.cells.prefix(2).map { $0.lowercased() }
    if heading == ["source", "target"] || heading == ["from", "to"] { rows.removeFirst() }
    for row in rows {
      // NetworkX writes edge attributes as a Python dictionary.
      let parts = row.cells.joined(separator: " ").split(separator: "{", maxSplits: 1)
      let weight = parts.dropFirst().first?.firstMatch(of: /'weight': ([^ }]+)/).map { [String($0.1)] } ?? []
      let cells = parts.count == 2 ? parts[0].split(separator: " ").map(String.init) + weight : row.cells
      guard (2...3).contains(cells.count), !cells.contains("") else {
        throw data.error(
          line: row.line,
          "found \(quoted(row.cells.joined(separator: " "))); expected two nodes and an optional weight")
      }
      try add(cells[0], cells[1], weight: cells.dropFirst(2).first, line: row.line)
    }
  }

  // MARK: GraphML

  /// A start tag or an end tag, with the text that follows it.
  private struct Tag {
    let line: Int
    let name: String
    let attributes: Substring
    let text: String

    subscript(key: String) -> String? {
      attributes.matches(of: /([\w.:]+)\s*=\s*(?:"([^"]*)"|'([^']*)')/).first { $0.1 == key }
        .map { String($0.2 ?? $0.3 ?? "") }
    }
  }

  /// Splits the XML document into tags. Foundation's XML parser is not used, because it would add a dependency on
  /// libxml2 just to read four element types.
  private func tags() throws(ScenarioError) -> [Tag] {
    var tags: [Tag] = []
    var line = 1
    var isInComment = false
    for (index, piece) in data.text.split(separator: "<", omittingEmptySubsequences: false).enumerated() {
      defer { line += piece.utf8.count { $0 == UInt8(ascii: "\n") } }
      isInComment = isInComment || piece.hasPrefix("!--") || piece.hasPrefix("![CDATA[")
      if isInComment || index == 0 {
        isInComment = isInComment && !piece.contains("-->") && !piece.contains("]]>")
        continue
      }
      guard let end = piece.firstIndex(of: ">") else {
        throw data.error(line: line, "the tag \(quoted("<" + piece)) is not closed; expected '>'")
      }
      let name = piece[..<end].prefix { !$0.isWhitespace }
      let text = piece[end...].dropFirst().trimmingCharacters(in: .whitespacesAndNewlines)
      tags.append(Tag(line: line, name: String(name), attributes: piece[name.endIndex..<end], text: text))
    }
    guard tags.last?.name == "/graphml" else {
      throw data.error(line: tags.last?.line ?? 1, "found the end of the file; expected </graphml>")
    }
    return tags
  }

  private mutating func readGraphML() throws(ScenarioError) {
    let tags = try tags()
    let weightKey = tags.first { $0.name == "key" && $0["attr.name"] == "weight" && $0["for"] != "node" }?["id"]
    for tag in tags where tag.name == "node" {
      guard let id = tag["id"], numbers[id] == nil else {
        throw data.error(line: tag.line, "found a node with a missing or duplicate 'id'; expected a unique one")
      }
      add(node: id)
    }
    for (index, tag) in tags.enumerated() where tag.name == "edge" {
      let ends = [tag["source"] ?? "", tag["target"] ?? ""]
      if let unknown = ends.first(where: { numbers[$0] == nil }) {
        throw data.error(
          line: tag.line, "found an edge with the endpoint \(quoted(unknown)); expected the 'id' of a node")
      }
      let inner = tags[(index + 1)...].prefix { $0.name == "data" || $0.name == "/data" }
      let weight = inner.first { $0.name == "data" && $0["key"] == weightKey }?.text
      try add(ends[0], ends[1], weight: weight, line: tag.line)
    }
  }
}
