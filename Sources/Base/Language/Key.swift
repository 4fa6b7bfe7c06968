/// How values of one type are read from a scenario, written to it, and described in the JSON Schema.
package struct Format<Value>: Sendable {
  /// - Throws: an error with the position, the value that was found, and what was expected.
  package let read: @Sendable (Field) throws(ScenarioError) -> Value
  /// Returns canonical YAML on one line. Reading it gives an equal value.
  package let write: @Sendable (Value) -> String
  private let makeSchema: @Sendable () -> SchemaValue

  /// A JSON Schema that accepts every value that `read` accepts, and possibly more.
  package var schema: SchemaValue { makeSchema() }

  /// - Parameter schema: is only evaluated when it is needed. For a section it costs more than reading a scenario.
  package init(
    read: @escaping @Sendable (Field) throws(ScenarioError) -> Value, write: @escaping @Sendable (Value) -> String,
    schema: @autoclosure @escaping @Sendable () -> SchemaValue
  ) {
    self.read = read
    self.write = write
    makeSchema = schema
  }
}

extension Format {
  /// The same format, for values that `check` accepts.
  package func checked(_ check: @escaping @Sendable (Value, Field) throws(ScenarioError) -> Void) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        let value = try read(field)
        try check(value, field)
        return value
      },
      write: write, schema: schema)
  }
}

/// One key of a map in a scenario. This single declaration is the source for reading, writing, `--set`, suggestions,
/// the JSON Schema, and the tables in docs/reference/scenarios.md.
///
/// ```swift
/// Key("missed_hellos", \.missedHellos, .integer(1...100), "Consecutive missing hellos after which a link is down.")
/// ```
package struct Key<Settings: Sendable>: Sendable {
  package let name: String
  package let read: @Sendable (Field, inout Settings) throws(ScenarioError) -> Void
  /// Returns the value as YAML; nil if there is none.
  package let value: @Sendable (Settings) -> String?
  /// Whether the key is written for these settings.
  private var isWritten: @Sendable (Settings) -> Bool = { _ in true }
  /// Describes the default if it is not a single value.
  private(set) var otherwise: String?
  package private(set) var isRequired = false
  /// The page and section in `docs` with more information.
  private(set) var page: String?
  // Descriptions are only made when they are needed, because the keys of a fault are built for each fault.
  private var makeExplanation: @Sendable () -> String
  private let makeSchema: @Sendable () -> SchemaValue
  private var makeRows: @Sendable () -> [KeyRow] = { [] }

  /// A sentence for the documentation.
  package var explanation: String { makeExplanation() }
  package var schema: SchemaValue { makeSchema() }
  /// If the value is a map, its keys, for the documentation.
  package var rows: [KeyRow] { makeRows() }

  package init<Value>(
    _ name: String, _ path: any WritableKeyPath<Settings, Value> & Sendable, _ format: Format<Value>,
    _ explanation: String
  ) {
    self.init(name, path, { _ in format }, explanation)
  }

  /// Creates a key that is not written if its value is nil.
  package init<Value>(
    _ name: String, _ path: any WritableKeyPath<Settings, Value?> & Sendable, _ format: Format<Value>,
    _ explanation: String
  ) {
    self.init(
      name, explanation, schema: { format.schema },
      read: { field, settings throws(ScenarioError) in settings[keyPath: path] = try format.read(field) },
      value: { $0[keyPath: path].map(format.write) })
  }

  /// - Parameter format: returns the format. It is given the settings with all keys that were read before, or nil for
  ///   the JSON Schema.
  package init<Value>(
    _ name: String, _ path: any WritableKeyPath<Settings, Value> & Sendable,
    _ format: @escaping @Sendable (Settings?) -> Format<Value>, _ explanation: String
  ) {
    self.init(
      name, explanation, schema: { format(nil).schema },
      read: { field, settings throws(ScenarioError) in settings[keyPath: path] = try format(settings).read(field) },
      value: { format($0).write($0[keyPath: path]) })
  }

  /// Creates a key for a value that the settings contain in another form. It is not written if `get` returns nil.
  package init<Value>(
    _ name: String, _ format: Format<Value>, _ explanation: String, get: @escaping @Sendable (Settings) -> Value?,
    set: @escaping @Sendable (inout Settings, Value) -> Void
  ) {
    self.init(
      name, explanation, schema: { format.schema },
      read: { field, settings throws(ScenarioError) in set(&settings, try format.read(field)) },
      value: { get($0).map(format.write) })
  }

  private init(
    _ name: String, _ explanation: String, schema: @escaping @Sendable () -> SchemaValue,
    read: @escaping @Sendable (Field, inout Settings) throws(ScenarioError) -> Void,
    value: @escaping @Sendable (Settings) -> String?
  ) {
    self.name = name
    makeExplanation = { explanation }
    makeSchema = schema
    self.read = read
    self.value = value
  }

  /// Creates a key that is only described here. Separate code reads and writes it.
  package init(_ name: String, _ schema: @autoclosure @escaping @Sendable () -> SchemaValue, _ explanation: String)
  {
    self.init(name, explanation, schema: schema, read: { _, _ in }, value: { _ in nil })
  }

  /// Creates a key for a section that is only described here. Separate code reads and writes it.
  package init<Other>(_ name: String, _ section: @autoclosure @escaping @Sendable () -> Section<Other>) {
    self.init(name, section().schema, "")
    makeExplanation = { section().explanation }
    makeRows = { section().rows }
  }

  /// Creates a key whose value is a map. The keys of the map set properties of the same settings.
  package init(_ name: String, within section: Section<Settings>) {
    self.init(
      name, section.explanation, schema: { section.schema },
      read: { field, settings throws(ScenarioError) in settings = try section.read(field, over: settings) },
      value: { Spelling.map(section.write($0)) })
    makeRows = { section.rows }
  }

  /// The same, but the value may also be `off` or `on`.
  package init(
    _ name: String, isOn: any WritableKeyPath<Settings, Bool> & Sendable, within section: Section<Settings>
  ) {
    let map = Key(name, within: section)
    self.init(
      name, section.explanation, schema: { ["anyOf": [["enum": ["off", "on"]], section.schema]] },
      read: { field, settings throws(ScenarioError) in
        if case .map = field.value.content {
          settings[keyPath: isOn] = true
          try map.read(field, &settings)
        } else {
          settings[keyPath: isOn] = try field.word(of: ["off", "on"]) == "on"
        }
      },
      value: { $0[keyPath: isOn] ? map.value($0) : "off" })
    makeRows = { section.rows }
  }

  /// Returns the same key for outer settings that contain these.
  package func within<Outer>(_ path: any WritableKeyPath<Outer, Settings> & Sendable) -> Key<Outer> {
    let read = read
    let value = value
    let isWritten = isWritten
    var key = Key<Outer>(
      name, explanation, schema: makeSchema,
      read: { field, outer throws(ScenarioError) in try read(field, &outer[keyPath: path]) },
      value: { value($0[keyPath: path]) })
    key.isWritten = { isWritten($0[keyPath: path]) }
    (key.otherwise, key.isRequired, key.page, key.makeRows) = (otherwise, isRequired, page, makeRows)
    return key
  }

  /// Returns the value as YAML; nil if the key is not to be written.
  package func write(_ settings: Settings) -> String? { isWritten(settings) ? value(settings) : nil }

  /// Writes the key only if `isWritten` returns true, because the reader would otherwise reject it or not need it.
  package func written(if isWritten: @escaping @Sendable (Settings) -> Bool) -> Key {
    changed { $0.isWritten = isWritten }
  }
  package var required: Key { changed { $0.isRequired = true } }
  /// - Parameter words: describe the default in the documentation, such as "as `check_quorum`".
  package func otherwise(_ words: String) -> Key { changed { $0.otherwise = words } }
  package func page(_ page: String) -> Key { changed { $0.page = page } }

  /// Lists the keys of `section` in the documentation, for a key whose value is a map.
  package func listing<Other>(_ section: @autoclosure @escaping @Sendable () -> Section<Other>) -> Key {
    changed { $0.makeRows = { section().rows } }
  }

  private func changed(_ change: (inout Key) -> Void) -> Key {
    var key = self
    change(&key)
    return key
  }
}

/// The keys of one map in a scenario.
package struct Section<Settings: Sendable>: Sendable {
  /// A sentence for the documentation.
  package let explanation: String
  package let standard: Settings
  /// The keys, in the order in which they are read and written.
  package let keys: [Key<Settings>]
  /// Applies rules that involve several keys. The `FieldReader` tells which keys the map has, and their positions.
  package let check: @Sendable (inout Settings, FieldReader) throws(ScenarioError) -> Void

  package init(
    _ explanation: String, _ standard: Settings, @KeyList<Settings> keys: () -> [Key<Settings>],
    check: @escaping @Sendable (inout Settings, FieldReader) throws(ScenarioError) -> Void = { _, _ in }
  ) {
    self.explanation = explanation
    self.standard = standard
    self.keys = keys()
    self.check = check
  }

  /// - Parameter base: the values of missing keys; `standard` if nil.
  /// - Throws: the first problem. Unknown keys are reported before all others.
  package func read(_ field: Field, over base: Settings? = nil) throws(ScenarioError) -> Settings {
    try read(FieldReader(field.value, name: field.name, keys: names), over: base)
  }

  /// The same, for a map that may have other keys too.
  package func read(_ fields: FieldReader, over base: Settings? = nil) throws(ScenarioError) -> Settings {
    var settings = base ?? standard
    for key in keys {
      if let field = key.isRequired ? try fields.required(key.name) : fields.optional(key.name) {
        try key.read(field, &settings)
      }
    }
    try check(&settings, fields)
    return settings
  }

  package func write(_ settings: Settings) -> Spelling.Pairs {
    keys.compactMap { key in key.write(settings).map { (key.name, $0) } }
  }

  /// The format of a key whose value is this section.
  package var format: Format<Settings> {
    Format(
      read: { field throws(ScenarioError) in try read(field) }, write: { Spelling.map(write($0)) }, schema: schema)
  }

  // A key path of a generic type is made anew for each call.
  package var names: [String] { keys.map { $0.name } }

  // MARK: Descriptions

  package var properties: [(key: String, value: SchemaValue)] { properties(hasDefaults: true) }

  /// - Parameter hasDefaults: whether missing keys get their default; false if they leave a setting unchanged.
  package func properties(hasDefaults: Bool) -> [(key: String, value: SchemaValue)] {
    keys.map { key in
      var value = key.schema
      value.describe(key.explanation)
      if hasDefaults, !key.isRequired, key.otherwise == nil, let text = key.value(standard),
        let plain = SchemaValue(plain: text)
      {
        value.append("default", plain)
      }
      return (key.name, value)
    }
  }

  package var schema: SchemaValue {
    ScenarioSchema.map(explanation, required: keys.filter(\.isRequired).map(\.name), properties)
  }

  /// The rows of the documentation's table. The keys of a nested map follow it, with its name as a prefix.
  package var rows: [KeyRow] {
    keys.flatMap { key in
      let text = key.value(standard).map { "`\($0)`" }
      let usual = key.isRequired ? "required" : key.otherwise ?? (key.rows.isEmpty ? text ?? "none" : "below")
      let row = KeyRow(name: key.name, usual: usual, explanation: key.explanation, page: key.page)
      return [row]
        + key.rows.map { inner in
          var inner = inner
          inner.name = "\(key.name).\(inner.name)"
          return inner
        }
    }
  }
}

/// Builds a list of keys. The compiler checks separate statements seconds faster than one array literal.
@resultBuilder
package enum KeyList<Settings: Sendable> {
  package static func buildExpression(_ key: Key<Settings>) -> [Key<Settings>] { [key] }
  package static func buildExpression(_ keys: [Key<Settings>]) -> [Key<Settings>] { keys }
  package static func buildOptional(_ keys: [Key<Settings>]?) -> [Key<Settings>] { keys ?? [] }
  package static func buildBlock(_ keys: [Key<Settings>]...) -> [Key<Settings>] { keys.reduce(into: [], +=) }
}

/// A row of the documentation's table of keys.
package struct KeyRow: Sendable {
  package var name: String
  /// The default value, or a description of it.
  package let usual: String
  package let explanation: String
  package let page: String?

  package var markdown: String {
    let more = page.map { " See [\($0.split(separator: "#").first ?? "")](\($0))." } ?? ""
    return "| `\(name)` | \(usual) | \(explanation)\(more) |"
  }
}
