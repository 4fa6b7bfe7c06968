import FaultlineConfiguration
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft

/// The value of a key that selects an extension.
package struct ExtensionChoice: Hashable, Sendable {
  /// The extension; nil for the built-in behavior.
  let value: (any RaftExtension)?
  /// The name and the parameters, which identify the extension.
  let written: Tree

  init(builtIn point: ExtensionPoint) {
    value = nil
    written = .plain(point.rawValue)
  }

  /// Parses `NAME` or `{NAME: {PARAMETER: VALUE, …}}`.
  private init(_ field: Field, for point: ExtensionPoint, nodes: [String]) throws(ScenarioError) {
    let types = ExtensionCatalog.types(for: point)
    let names = [point.rawValue] + types.map { $0.name }
    let name: String
    var parameters = field.element(Tree(location: field.value.location, content: .map([])))
    if let entries = field.entries, entries.count == 1 {
      (name, parameters) = entries[0]
    } else {
      name = try field.text("a name, or a map of one name and its parameters")
    }
    guard names.contains(name) else {
      let hint =
        types.isEmpty ? ", or an extension that this executable registers (docs/how-to/raft-variants.md)" : ""
      throw field.error("found \(quoted(name)); expected \(alternatives(names))\(hint)")
    }
    let reader = try ParameterReader(parameters, nodes: nodes)
    value = try types.first { $0.name == name }.map(reader.make)
    try reader.rejectUnread()
    written = field.value.canonical()
  }

  static func format(for point: ExtensionPoint, nodes: [String]) -> Format<ExtensionChoice> {
    Format(
      read: { field throws(ScenarioError) in try ExtensionChoice(field, for: point, nodes: nodes) },
      write: \.written,
      schema: ["type": ["string", "object"]])
  }

  package static func == (left: Self, right: Self) -> Bool { left.written == right.written }
  package func hash(into hasher: inout Hasher) { hasher.combine(written) }
}

/// Provides an extension with its parameters, and records which ones it has read.
private final class ParameterReader: ExtensionParameters {
  private let parameters: Field
  private let nodes: [String]
  private var readKeys: [String] = []

  init(_ parameters: Field, nodes: [String]) throws(ScenarioError) {
    guard parameters.entries != nil else { throw parameters.mismatch(expected: "a map of parameters") }
    self.parameters = parameters
    self.nodes = nodes
  }

  var nodeCount: Int { nodes.count }

  func make(_ type: any RaftExtension.Type) throws(ScenarioError) -> any RaftExtension {
    do {
      return try type.init(self)
    } catch {
      throw error as? ScenarioError ?? parameters.error("\(error)")
    }
  }

  func rejectUnread() throws(ScenarioError) {
    if readKeys.isEmpty, let entry = parameters.entries?.first {
      throw entry.field.keyError("found a parameter; expected none")
    }
    _ = try FieldReader(parameters.value, name: parameters.name, keys: readKeys)
  }

  private func read<Value>(_ key: String, _ fallback: Value?, _ parse: (Field) throws -> Value) throws -> Value {
    readKeys.append(key)
    guard let value = try parameters.inner(key).map(parse) ?? fallback else {
      throw parameters.error("the parameter \(quoted(key)) is required")
    }
    return value
  }

  func integer(_ key: String, in bounds: ClosedRange<Int>, default fallback: Int?) throws -> Int {
    try read(key, fallback, Format<Int>.integer(bounds).read)
  }

  func number(_ key: String, in bounds: ClosedRange<Double>, default fallback: Double?) throws -> Double {
    try read(key, fallback) { field in
      try field.parsed("a number from \(bounds.lowerBound) to \(bounds.upperBound)") { text -> Double? in
        Double(text).flatMap { bounds.contains($0) ? $0 : nil }
      }
    }
  }

  func duration(_ key: String, default fallback: Nanoseconds?) throws -> Nanoseconds {
    try read(key, fallback) { try $0.duration() }
  }

  func integersByNode(_ key: String, in bounds: ClosedRange<Int>, default fallback: Int) throws -> [Int] {
    try read(key, nodes.map { _ in fallback }) { field in
      let fields = try FieldReader(field.value, name: field.name, keys: nodes)
      return try nodes.map { try fields.optional($0).map(Format<Int>.integer(bounds).read) ?? fallback }
    }
  }
}
