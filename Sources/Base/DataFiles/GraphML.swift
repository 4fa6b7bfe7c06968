import FaultlineConfiguration
import Foundation
import FoundationXML

/// Reads the nodes, edges and edge weights of a GraphML file. Nested graphs are flattened.
final class GraphML: NSObject, XMLParserDelegate {
  private typealias Edge = (source: String, target: String, data: [String: String], line: Int)

  /// `XMLParser` passes on only the number of an error.
  private static let reasons: [Int: String] = [
    4: "found text outside the root element", 5: "the file ends too early, or has text after the root element",
    9: "found a character that XML or the file's encoding does not allow", 26: "found an unknown entity",
    23: "found '&' without ';'; write it as &amp;",
    68: "found '&' or '<' without a name; write it as &amp; or &lt;",
    64: "the XML declaration is not at the start", 76: "an end tag does not match its start tag",
  ]

  /// The names of the open elements, from the root.
  private var path: [String] = []
  private var hasEnded: Bool = false
  private var problem: (line: Int, message: String)?
  /// The attributes that edges can have.
  private var keys: [(id: String, name: String, defaultValue: String?)] = []
  private var nodes: [String] = []
  private var known: Set<String> = []
  private var edges: [Edge] = []
  /// The key of the open `key` or `data` element, and the text since the last start tag.
  private var key: String?
  private var text: String = ""

  static func read(_ data: DataText) throws(ScenarioError) -> Graph.Listing {
    let reader = GraphML()
    let parser = XMLParser(data: Data(data.source.bytes))
    parser.shouldProcessNamespaces = true
    parser.delegate = reader
    let isWellFormed = parser.parse()
    if let (line, message) = reader.problem { throw data.error(line: line, message) }
    guard isWellFormed, reader.hasEnded else {
      throw data.error(line: parser.lineNumber, "found the end of the file; expected </graphml>")
    }
    return try reader.listing(data)
  }

  private func listing(_ data: DataText) throws(ScenarioError) -> Graph.Listing {
    var listing = Graph.Listing(nodes: nodes)
    let weightKey = keys.first { $0.name.lowercased() == "weight" }
    for edge in edges {
      if let unknown = [edge.source, edge.target].first(where: { !known.contains($0) }) {
        throw data.error(
          line: edge.line, "found an edge with the endpoint \(quoted(unknown)); expected the 'id' of a node")
      }
      let written = weightKey.flatMap { edge.data[$0.id] ?? $0.defaultValue }
      let weight = written.flatMap { Double($0) }
      if let written, weight.map(Graph.Listing.weights.contains) != true {
        throw data.error(line: edge.line, "found \(quoted(written)); expected a weight above 0")
      }
      listing.edges.append((edge.source, edge.target, weight, edge.line))
    }
    let numeric = Set(edges.flatMap { $0.data.filter { Double($0.value) != nil }.keys })
    if weightKey == nil, !numeric.isEmpty {
      let names = numeric.map { id in quoted(keys.first { $0.id == id }?.name ?? id) }.sorted()
      listing.notes = [
        "ignored \(names.prefix(8).joined(separator: ", ")) of the edges, because no attribute is named 'weight'"
      ]
    }
    return listing
  }

  private func fail(_ parser: XMLParser, _ message: String) {
    problem = problem ?? (parser.lineNumber, message)
    parser.abortParsing()
  }

  // MARK: XMLParserDelegate

  func parser(
    _ parser: XMLParser, didStartElement name: String, namespaceURI: String?, qualifiedName: String?,
    attributes: [String: String]
  ) {
    defer { path.append(name) }
    text = ""
    switch (path.last, name) {
    case (nil, let root) where root != "graphml": fail(parser, "found the element <\(root)>; expected <graphml>")
    case ("graphml", "key"):
      key = ["edge", "all"].contains(attributes["for"] ?? "all") ? attributes["id"] : nil
      if let key { keys.append((key, attributes["attr.name"] ?? key, nil)) }
    case ("graph", "node"):
      guard let id = attributes["id"], known.insert(id).inserted else {
        return fail(parser, "found a node with a missing or duplicate 'id'; expected a unique one")
      }
      nodes.append(id)
    case ("graph", "edge"):
      edges.append((attributes["source"] ?? "", attributes["target"] ?? "", [:], parser.lineNumber))
    case ("graph", "hyperedge"): fail(parser, "found a hyperedge; expected edges between two nodes")
    case ("edge", "data"): key = attributes["key"]
    default: break
    }
  }

  func parser(_ parser: XMLParser, didEndElement name: String, namespaceURI: String?, qualifiedName: String?) {
    _ = path.popLast()
    hasEnded = path.isEmpty
    guard let key else { return }
    let value = text.trimmingCharacters(in: .whitespacesAndNewlines)
    switch (path.last, name) {
    case ("key", "default"): keys[keys.count - 1].defaultValue = value
    case ("edge", "data") where !edges.isEmpty: edges[edges.count - 1].data[key] = value
    default: break
    }
  }

  func parser(_ parser: XMLParser, foundCharacters string: String) { text += string }

  func parser(_ parser: XMLParser, foundCDATA block: Data) { text += String(decoding: block, as: UTF8.self) }

  func parser(_ parser: XMLParser, parseErrorOccurred error: any Error) {
    let code = (error as NSError).code
    fail(parser, "invalid XML: \(Self.reasons[code] ?? "error \(code) of libxml2")")
  }
}
