import FaultlinePrimitives

/// Reads a YAML map with a known set of keys. The initializer rejects unknown keys first, so that a typo is
/// reported as an unknown key rather than as a missing required key.
package struct FieldReader {
  /// The map's path in error messages, such as `network` or `cluster.raft`; empty for the top level.
  package let name: String
  private let displayName: String
  package let location: FileLocation
  private let entries: [Tree.Entry]

  /// Creates a reader for `tree`.
  ///
  /// - Throws: if `tree` is not a map or has a key that is not in `keys`. Keys in `later` are reported as not
  ///   available in this version.
  package init(
    _ tree: Tree, name: String, keys: [String], later: [String] = [], whole: String = "the scenario"
  ) throws(ScenarioError) {
    let displayName = name.isEmpty ? whole : name
    guard case .map(let entries) = tree.content else {
      throw ScenarioError(
        at: tree.location, "\(displayName): found \(tree.found); expected a map with \(alternatives(keys))")
    }
    for entry in entries where !keys.contains(entry.key) {
      guard !later.contains(entry.key) else {
        throw ScenarioError(at: entry.location, "\(quoted(entry.key)) is not available in this version")
      }
      let hint = suggestion(for: entry.key, among: keys)
      throw ScenarioError(
        at: entry.location,
        "unknown key \(quoted(entry.key)) in \(displayName)"
          + (hint.isEmpty ? "; expected \(alternatives(keys))" : hint))
    }
    self.name = name
    self.displayName = displayName
    location = tree.location
    self.entries = entries
  }

  package func optional(_ key: String) -> Field? {
    entries.first { $0.key == key }.map {
      Field(name: name.isEmpty ? key : "\(name).\(key)", keyLocation: $0.location, value: $0.value)
    }
  }

  /// Returns the field for `key`. Throws an error at the map's source location if the key is missing.
  package func required(_ key: String) throws(ScenarioError) -> Field {
    guard let field = optional(key) else {
      throw ScenarioError(at: location, "\(displayName) has no key '\(key)'; it is required")
    }
    return field
  }

  /// Returns the one key of `choices` that is present. Throws if none or several are present.
  package func exactlyOne(of choices: [String]) throws(ScenarioError) -> (key: String, field: Field) {
    var found: (key: String, field: Field)?
    for entry in entries where choices.contains(entry.key) {
      guard let field = optional(entry.key) else { continue }
      if let found {
        throw ScenarioError(
          at: entry.location, "\(name) has both '\(found.key)' and '\(entry.key)'; expected one of them")
      }
      found = (entry.key, field)
    }
    guard let found else {
      throw ScenarioError(at: location, "\(name) has none of \(alternatives(choices)); expected one")
    }
    return found
  }
}

/// A YAML value together with the name and source location of its key.
package struct Field: Sendable {
  package let name: String
  package let keyLocation: FileLocation
  package let value: Tree

  package init(name: String, keyLocation: FileLocation, value: Tree) {
    self.name = name
    self.keyLocation = keyLocation
    self.value = value
  }

  /// Creates an error that points at the field's value.
  package func error(_ message: String) -> ScenarioError {
    ScenarioError(at: value.location, "\(name): \(message)")
  }
  /// Creates an error that points at the field's key, for a key that is not allowed or requires other keys.
  package func keyError(_ message: String) -> ScenarioError {
    ScenarioError(at: keyLocation, "\(name): \(message)")
  }
  package func mismatch(expected: String) -> ScenarioError { error("found \(value.found); expected \(expected)") }

  /// The map's keys and values in source order; nil if the value is not a map.
  package var entries: [(key: String, field: Field)]? {
    guard case .map(let entries) = value.content else { return nil }
    return entries.map { ($0.key, Field(name: "\(name).\($0.key)", keyLocation: $0.location, value: $0.value)) }
  }

  /// Returns the nested field for `key`, or nil if the value is not a map or has no such key.
  package func inner(_ key: String) -> Field? {
    guard case .map(let entries) = value.content, let entry = entries.first(where: { $0.key == key }) else {
      return nil
    }
    return Field(name: "\(name).\(key)", keyLocation: entry.location, value: entry.value)
  }

  package func element(_ tree: Tree) -> Field { Field(name: name, keyLocation: tree.location, value: tree) }

  // MARK: Strings

  package func text(_ expected: @autoclosure () -> String) throws(ScenarioError) -> String {
    guard case .text(let text, _) = value.content, !value.isNull else { throw mismatch(expected: expected()) }
    return text
  }

  /// Converts a string with `parse`, which returns nil to reject it.
  package func parsed<Value>(_ expected: String, _ parse: (String) -> Value?) throws(ScenarioError) -> Value {
    guard let result = parse(try text(expected)) else { throw mismatch(expected: expected) }
    return result
  }

  package func flag() throws(ScenarioError) -> Bool {
    guard case .text(let text, plain: true) = value.content, text == "true" || text == "false" else {
      throw mismatch(expected: "true or false")
    }
    return text == "true"
  }

  package func word(of words: [String], later: [String] = []) throws(ScenarioError) -> String {
    let word = try text(alternatives(words))
    guard !words.contains(word) else { return word }
    guard !later.contains(word) else { throw error("\(quoted(word)) is not available in this version") }
    throw mismatch(expected: alternatives(words) + suggestion(for: word, among: words))
  }

  package func word<Word: CaseIterable & RawRepresentable>(_: Word.Type) throws(ScenarioError) -> Word
  where Word.RawValue == String {
    let text = try word(of: Word.allCases.map(\.rawValue))
    guard let word = Word(rawValue: text) else { throw mismatch(expected: "a word") }
    return word
  }

  // MARK: Quantities

  package func quantity<Value>(_ expected: String, _ parse: (String) throws(QuantityError) -> Value)
    throws(ScenarioError) -> Value
  {
    let text = try text(expected)
    do throws(QuantityError) { return try parse(text) } catch { throw mismatch(expected: error.message) }
  }

  package func integer(in bounds: ClosedRange<UInt64>) throws(ScenarioError) -> UInt64 {
    let expected = "a whole number from \(bounds.lowerBound) to \(bounds.upperBound)"
    guard case .text(let text, plain: true) = value.content,
      let number = try? Units.integer(text), bounds.contains(number)
    else { throw mismatch(expected: expected) }
    return number
  }

  package func duration() throws(ScenarioError) -> Nanoseconds {
    try quantity("a duration such as 10ms or 2s", Units.duration)
  }

  package func positiveDuration() throws(ScenarioError) -> Nanoseconds {
    let duration = try duration()
    guard duration > .zero else { throw mismatch(expected: "a duration above 0") }
    return duration
  }

  package func percentage() throws(ScenarioError) -> Ratio {
    try quantity("a percentage such as 0.1%", Units.percentage)
  }

  // MARK: Lists

  package func list(_ expected: String) throws(ScenarioError) -> [Field] {
    guard case .list(let elements) = value.content else { throw mismatch(expected: expected) }
    return elements.map(element)
  }

  /// Returns the elements of a list, or the value itself if it is not a list. Throws if the list is empty.
  package func oneOrMore(_ expected: String) throws(ScenarioError) -> [Field] {
    guard case .list(let elements) = value.content else { return [self] }
    guard !elements.isEmpty else { throw error("found an empty list; expected \(expected)") }
    return elements.map(element)
  }
}
