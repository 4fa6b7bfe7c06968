/// A YAML document, parsed or to be written: scalars, lists and maps with their source locations. Aliases are resolved.
/// Scalars remain strings until a field parses them, for example as a number or a duration.
package struct Tree: Hashable, Sendable {
  package enum Content: Hashable, Sendable {
    /// A scalar. `plain` is true if it was unquoted.
    case text(String, plain: Bool)
    case list([Tree])
    /// A map, with entries in source order and no duplicate keys.
    case map([Entry])
  }

  package struct Entry: Hashable, Sendable {
    package let key: String
    package let location: FileLocation
    package var value: Tree
    /// Whether the key is written in quotes even if it needs none.
    package var quotesKey = false

    package init(key: String, location: FileLocation, value: Tree) {
      self.key = key
      self.location = location
      self.value = value
    }
  }

  package let location: FileLocation
  package var content: Content
  /// The number of nesting levels below this node.
  package var height = 0
  /// The number of alias expansions in this tree, nested ones included.
  package var aliases = 0
  /// Whether a document shows each entry or element on a line of its own.
  package var isBlock = false

  package init(location: FileLocation, content: Content) {
    self.location = location
    self.content = content
  }

  /// Whether the value is missing or null: `key:`, `null` or `~`.
  package var isNull: Bool {
    guard case .text(let text, plain: true) = content else { return false }
    return ["", "~", "null", "Null", "NULL"].contains(text)
  }

  /// A short description of the value for error messages.
  package var found: String {
    if isNull { return "nothing" }
    return switch content {
    case .text(let text, _): quoted(text)
    case .list: "a list"
    case .map: "a map"
    }
  }
}
