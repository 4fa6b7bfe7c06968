/// A parsed YAML document: texts, lists and maps with their positions. Aliases are resolved. Scalars stay texts; the
/// field that contains one decides whether it is a number or a duration.
package struct Tree: Equatable, Sendable {
  package enum Content: Equatable, Sendable {
    /// `plain` tells whether the text had no quotation marks.
    case text(String, plain: Bool)
    case list([Tree])
    /// The entries, in the order of the file and without duplicate keys.
    case map([Entry])
  }

  package struct Entry: Equatable, Sendable {
    package let key: String
    package let place: Place
    package var value: Tree

    package init(key: String, place: Place, value: Tree) {
      self.key = key
      self.place = place
      self.value = value
    }
  }

  package let place: Place
  package var content: Content
  /// The number of nested levels below this one.
  package var height = 0
  /// The number of alias expansions in this tree, nested ones included.
  package var aliases = 0

  package init(place: Place, content: Content) {
    self.place = place
    self.content = content
  }

  /// Whether the value is missing or null: `key:`, `null` or `~`.
  package var isNothing: Bool {
    guard case .text(let text, plain: true) = content else { return false }
    return ["", "~", "null", "Null", "NULL"].contains(text)
  }

  /// Describes the value for messages.
  package var found: String {
    if isNothing { return "nothing" }
    return switch content {
    case .text(let text, _): quoted(text)
    case .list: "a list"
    case .map: "a map"
    }
  }
}
