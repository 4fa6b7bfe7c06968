/// Defines how scenario values of one type are parsed, serialized and described in the JSON Schema.
package struct Format<Value>: Sendable {
  /// Parses a value. Errors include the source location, the value found and what was expected.
  package let read: @Sendable (Field) throws(ScenarioError) -> Value
  /// Returns the canonical form of a value, which round-trips through `read`.
  package let write: @Sendable (Value) -> Tree
  private let makeSchema: @Sendable () -> SchemaValue

  /// A JSON Schema that accepts every value that `read` accepts, and possibly more.
  package var schema: SchemaValue { makeSchema() }

  /// Creates a format. `schema` is evaluated lazily, because building a section's schema costs more than parsing a
  /// scenario.
  package init(
    read: @escaping @Sendable (Field) throws(ScenarioError) -> Value, write: @escaping @Sendable (Value) -> Tree,
    schema: @autoclosure @escaping @Sendable () -> SchemaValue
  ) {
    self.read = read
    self.write = write
    makeSchema = schema
  }
}

extension Format {
  /// Returns a format that also validates each parsed value with `check`.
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

/// One key of a scenario map. This declaration is the single source for parsing, serialization, `--set`,
/// suggestions, the JSON Schema and the tables in docs/reference/scenarios.md.
///
/// ```swift
/// Key("queue", \.queue, .integer(1...1_000_000), "The maximum number of requests in progress on a node.")
/// ```
package struct Key<Settings: Sendable>: Sendable {
  package let name: String
  package let read: @Sendable (Field, inout Settings) throws(ScenarioError) -> Void
  /// Returns the key's value in the given settings, or nil if the key is unset.
  package let value: @Sendable (Settings) -> Tree?
  /// Whether the key is serialized for the given settings.
  private var isWritten: @Sendable (Settings) -> Bool = { _ in true }
  /// A description of the default, if the default is not a constant.
  private(set) var otherwise: String?
  package private(set) var isRequired = false
  /// The page and section in `docs` that explain this key in detail.
  private(set) var page: String?
  // Documentation is built lazily, because a fault's keys are rebuilt for every fault.
  private var makeExplanation: @Sendable () -> String
  private let makeSchema: @Sendable () -> SchemaValue
  private var makeRows: @Sendable () -> [KeyRow] = { [] }

  /// The key's description in the reference documentation.
  package var explanation: String { makeExplanation() }
  package var schema: SchemaValue { makeSchema() }
  /// The documentation rows of the nested keys, if the value is a map.
  package var rows: [KeyRow] { makeRows() }

  package init<Value>(
    _ name: String, _ path: any WritableKeyPath<Settings, Value> & Sendable, _ format: Format<Value>,
    _ explanation: String
  ) {
    self.init(name, path, { _ in format }, explanation)
  }

  /// Creates an optional key, which is not serialized if its value is nil.
  package init<Value>(
    _ name: String, _ path: any WritableKeyPath<Settings, Value?> & Sendable, _ format: Format<Value>,
    _ explanation: String
  ) {
    self.init(
      name, explanation, schema: { format.schema },
      read: { field, settings throws(ScenarioError) in settings[keyPath: path] = try format.read(field) },
      value: { $0[keyPath: path].map(format.write) })
  }

  /// Creates a key whose format depends on earlier keys.
  ///
  /// - Parameter format: receives the settings parsed so far, or nil when the JSON Schema is generated.
  package init<Value>(
    _ name: String, _ path: any WritableKeyPath<Settings, Value> & Sendable,
    _ format: @escaping @Sendable (Settings?) -> Format<Value>, _ explanation: String
  ) {
    self.init(
      name, explanation, schema: { format(nil).schema },
      read: { field, settings throws(ScenarioError) in settings[keyPath: path] = try format(settings).read(field) },
      value: { format($0).write($0[keyPath: path]) })
  }

  /// Creates a key with a custom getter and setter. The key is not serialized if `get` returns nil.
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
    value: @escaping @Sendable (Settings) -> Tree?
  ) {
    self.name = name
    makeExplanation = { explanation }
    makeSchema = schema
    self.read = read
    self.value = value
  }

  /// Creates a key for the schema and documentation only. Separate code parses and serializes it.
  package init(_ name: String, _ schema: @autoclosure @escaping @Sendable () -> SchemaValue, _ explanation: String)
  {
    self.init(name, explanation, schema: schema, read: { _, _ in }, value: { _ in nil })
  }

  /// Creates a section key for the schema and documentation only. Separate code parses and serializes it.
  package init<Other>(_ name: String, _ section: @autoclosure @escaping @Sendable () -> Section<Other>) {
    self.init(name, section().schema, "")
    makeExplanation = { section().explanation }
    makeRows = { section().rows }
  }

  /// Creates a key whose value is a nested map. The nested keys set properties directly on `Settings`.
  package init(_ name: String, within section: Section<Settings>) {
    self.init(
      name, section.explanation, schema: { section.schema },
      read: { field, settings throws(ScenarioError) in settings = try section.read(field, over: settings) },
      value: { Tree.map(section.write($0)) })
    makeRows = { section.rows }
  }

  /// Creates a key whose value is `off`, `on` or a nested map. The nested keys set properties directly on
  /// `Settings`.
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
      value: { $0[keyPath: isOn] ? map.value($0) : .plain("off") })
    makeRows = { section.rows }
  }

  /// Adapts the key to an outer settings type that contains `Settings` at `path`.
  package func within<Outer>(_ path: any WritableKeyPath<Outer, Settings> & Sendable) -> Key<Outer> {
    let read = read
    let value = value
    let isWritten = isWritten
    var key = Key<Outer>(
      name, explanation, schema: makeSchema,
      read: { field, outer throws(ScenarioError) in try read(field, &outer[keyPath: path]) },
      value: { value($0[keyPath: path]) })
    key.isWritten = { isWritten($0[keyPath: path]) }
    key.otherwise = otherwise
    key.isRequired = isRequired
    key.page = page
    key.makeRows = makeRows
    return key
  }

  /// Returns the value, or nil if the key should be omitted.
  package func write(_ settings: Settings) -> Tree? { isWritten(settings) ? value(settings) : nil }

  /// Serializes the key only if `isWritten` returns true. Use this for keys that are invalid or redundant with some
  /// settings.
  package func written(if isWritten: @escaping @Sendable (Settings) -> Bool) -> Key {
    changed { $0.isWritten = isWritten }
  }
  package var required: Key { changed { $0.isRequired = true } }
  /// Sets the description of the default value in the documentation, such as "same as `check_quorum`".
  package func otherwise(_ description: String) -> Key { changed { $0.otherwise = description } }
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
  /// The section's description in the reference documentation.
  package let explanation: String
  package let standard: Settings
  /// The keys in parsing and serialization order.
  package let keys: [Key<Settings>]
  /// A closure that validates constraints involving several keys. Its `FieldReader` argument tells which keys are
  /// present and where they are in the source.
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

  /// Parses the section from `field`.
  ///
  /// - Parameter base: the values for missing keys; nil uses the section's defaults.
  /// - Throws: the first error found. Unknown keys are reported before other errors.
  package func read(_ field: Field, over base: Settings? = nil) throws(ScenarioError) -> Settings {
    try read(FieldReader(field.value, name: field.name, keys: names), over: base)
  }

  /// Parses the section's keys from a map that may also contain other keys.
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

  package func write(_ settings: Settings) -> Tree.Pairs {
    keys.compactMap { key in key.write(settings).map { (key.name, $0) } }
  }

  /// The format of a key whose value is this section.
  package var format: Format<Settings> {
    Format(
      read: { field throws(ScenarioError) in try read(field) }, write: { Tree.map(write($0)) },
      schema: schema)
  }

  // Uses a closure, because a key path into a generic type is instantiated on every call.
  package var names: [String] { keys.map { $0.name } }

  // MARK: Schema and documentation

  package var properties: [(key: String, value: SchemaValue)] { properties(hasDefaults: true) }

  /// Returns the JSON Schema of each key.
  ///
  /// - Parameter hasDefaults: whether missing keys get their default; false if they leave a setting unchanged.
  package func properties(hasDefaults: Bool) -> [(key: String, value: SchemaValue)] {
    keys.map { key in
      var value = key.schema
      value.describe(key.explanation)
      if hasDefaults, !key.isRequired, key.otherwise == nil, let tree = key.value(standard),
        let plain = SchemaValue(plain: tree)
      {
        value.append("default", plain)
      }
      return (key.name, value)
    }
  }

  package var schema: SchemaValue {
    ScenarioSchema.map(explanation, required: keys.filter(\.isRequired).map(\.name), properties)
  }

  /// The rows of the section's documentation table. Nested keys follow their parent, prefixed with its name.
  package var rows: [KeyRow] {
    keys.flatMap { key in
      let text = key.value(standard).map { "`\($0)`" }
      let defaultValue =
        key.isRequired ? "required" : key.otherwise ?? (key.rows.isEmpty ? text ?? "none" : "below")
      let row = KeyRow(name: key.name, defaultValue: defaultValue, explanation: key.explanation, page: key.page)
      return [row]
        + key.rows.map { inner in
          var inner = inner
          inner.name = "\(key.name).\(inner.name)"
          return inner
        }
    }
  }
}

/// A result builder for lists of keys. It is used instead of array literals, which take several seconds longer to
/// type-check.
@resultBuilder
package enum KeyList<Settings: Sendable> {
  package static func buildExpression(_ key: Key<Settings>) -> [Key<Settings>] { [key] }
  package static func buildExpression(_ keys: [Key<Settings>]) -> [Key<Settings>] { keys }
  package static func buildOptional(_ keys: [Key<Settings>]?) -> [Key<Settings>] { keys ?? [] }
  package static func buildBlock(_ keys: [Key<Settings>]...) -> [Key<Settings>] { keys.reduce(into: [], +=) }
}

/// A row of a key table in the reference documentation.
package struct KeyRow: Sendable {
  package var name: String
  /// The default value, or a description of it.
  package let defaultValue: String
  package let explanation: String
  package let page: String?

  package var markdown: String {
    let more = page.map { " See [\($0.split(separator: "#").first ?? "")](../\($0))." } ?? ""
    return "| `\(name)` | \(defaultValue) | \(explanation)\(more) |"
  }
}
