import FaultlineConfiguration
import Yams

/// Parses YAML with Yams. Every input yields a `Tree` or an error, and memory use is proportional to the input
/// size.
///
/// Yams expands aliases without a limit and compares mapping keys in depth, so that a few lines with aliases in keys
/// could keep it busy for years. Therefore the characters that begin aliases (`*`) and complex keys (`?`) are replaced,
/// before parsing, by characters that no source contains. Aliases are then resolved here, with a limit. libyaml itself
/// stops at 1,000 levels of nesting.
package struct YAMLTree {
  /// The maximum number of alias expansions in a file.
  static let aliasLimit = 1_000
  /// The maximum number of nested lists and maps.
  static let nestingLimit = 64

  private static let aliasMark: Unicode.Scalar = "\u{10FFFD}"
  private static let keyMark: Unicode.Scalar = "\u{10FFFC}"
  private static let keyLetters: [Unicode.Scalar] = ["\u{10FFF0}", "\u{10FFF1}", "\u{10FFF2}", "\u{10FFF3}"]

  private let file: String
  /// The number of columns that precede the YAML text in the user's input. It is added to error locations.
  private let indent: Int
  /// The column just past the end of single-line input; nil for multiline input.
  private let end: Int?
  private var anchors: [String: Tree] = [:]
  private var expansions = 0
  /// The first `MergeTag`. Whether it is allowed is known only after the whole document has been read.
  private var firstMergeTag: (name: String, location: FileLocation)?

  private init(text: String, file: String, indent: Int) {
    self.file = file
    self.indent = indent
    end = text.utf8.contains(UInt8(ascii: "\n")) ? nil : indent + text.unicodeScalars.count + 1
  }

  /// Parses input validated by `SourceText`, and returns its single document; nil if there is none.
  ///
  /// - Parameters:
  ///   - indent: the number of columns before the text in the user's input, for single-line input.
  ///   - isCompose: whether the text is known to be a Compose file, whatever its name and content.
  /// - Throws: an error at the first position that is not valid YAML, or that uses a feature that scenarios do not
  ///   allow.
  package static func read(text: String, file: String, indent: Int = 0, isCompose: Bool = false)
    throws(ScenarioError) -> Tree?
  {
    var reading = YAMLTree(text: text, file: file, indent: indent)
    let masked = masked(text)
    let parser: Parser
    let root: Node?
    do {
      parser = try Parser(yaml: masked, resolver: .basic, encoding: .utf8)
      root = try parser.singleRoot()
    } catch {
      throw reading.scenarioError(about: error, in: masked)
    }
    // The nodes have weak references to anchors that the parser owns.
    defer { withExtendedLifetime(parser) {} }
    guard let root else { return nil }
    let tree = try reading.tree(root, depth: 0)
    if let tag = reading.firstMergeTag, !isCompose, !tree.isCompose {
      try reading.rejectTag(tag.name, at: tag.location)
    }
    return tree
  }

  // MARK: Masks

  /// Replaces each character that may begin a YAML alias or complex key with a one-character placeholder, so that
  /// line and column numbers stay the same.
  private static func masked(_ text: String) -> String {
    var result = String.UnicodeScalarView()
    let scalars = Array(text.unicodeScalars)
    for (index, scalar) in scalars.enumerated() {
      switch scalar {
      case "*": result.append(aliasMark)
      case "?" where index + 1 == scalars.count || scalars[index + 1].properties.isWhitespace:
        result.append(keyMark)
      default: result.append(scalar)
      }
    }
    return String(result)
  }

  private static func unmasked(_ text: String) -> String {
    var result = String.UnicodeScalarView()
    for scalar in text.unicodeScalars {
      result.append(scalar == aliasMark ? "*" : scalar == keyMark ? "?" : scalar)
    }
    return String(result)
  }

  // MARK: Nodes

  private func location(_ mark: Mark?) -> FileLocation {
    guard let mark else { return FileLocation(file: file) }
    // If the last line has no line break, libyaml adds one, and reports a missing end on the line after it.
    if let end, mark.line > 1 { return FileLocation(file: file, column: end) }
    return FileLocation(file: file, line: mark.line, column: mark.line == 1 ? mark.column + indent : mark.column)
  }

  private mutating func tree(_ node: Node, depth: Int) throws(ScenarioError) -> Tree {
    let location = location(node.mark)
    let mergeTag = MergeTag(rawValue: node.tag.rawValue)
    if mergeTag == nil { try rejectTag(node.tag.rawValue, at: location) }
    var tree: Tree
    switch node {
    case .scalar(let scalar):
      let plain = scalar.style == .plain
      if plain { try rejectComplexKey(scalar, at: location) }
      if plain, scalar.string.unicodeScalars.first == Self.aliasMark {
        tree = try expansion(of: String(scalar.string.unicodeScalars.dropFirst()), at: location, depth: depth)
      } else {
        tree = Tree(location: location, content: .text(Self.unmasked(scalar.string), plain: plain))
      }
    case .sequence(let sequence):
      try checkDepth(depth + 1, at: location)
      var elements: [Tree] = []
      for element in sequence { elements.append(try self.tree(element, depth: depth + 1)) }
      tree = Tree(location: location, content: .list(elements))
      tree.height = 1 + (elements.map(\.height).max() ?? 0)
      tree.aliases = elements.reduce(0) { $0 + $1.aliases }
    case .mapping(let mapping):
      try checkDepth(depth + 1, at: location)
      let entries = try entries(mapping, depth: depth + 1)
      tree = Tree(location: location, content: .map(entries))
      tree.height = 1 + (entries.map(\.value.height).max() ?? 0)
      tree.aliases = entries.reduce(0) { $0 + $1.value.aliases }
    case .alias:
      throw ScenarioError(at: location, "this alias cannot be read; replace it with its value")
    }
    if let mergeTag {
      firstMergeTag = firstMergeTag ?? (mergeTag.rawValue, location)
      tree.content = mergeTag.applied(to: tree).content
    }
    // The anchor is only defined after its value is complete, so a value cannot contain itself.
    if let anchor = node.anchor { anchors[anchor.rawValue] = tree }
    return tree
  }

  private mutating func entries(_ mapping: Node.Mapping, depth: Int) throws(ScenarioError) -> [Tree.Entry] {
    var entries: [Tree.Entry] = []
    var inherited: [Tree.Entry] = []
    var seen: Set<String> = []
    for (key, value) in mapping {
      let location = location(key.mark)
      guard case .scalar(let scalar) = key, scalar.string.unicodeScalars.first != Self.aliasMark else {
        throw ScenarioError(at: location, "found a list, a map or an alias as a key; expected a string")
      }
      try rejectTag(scalar.tag.rawValue, at: location)
      if scalar.style == .plain { try rejectComplexKey(scalar, at: location) }
      let name = Self.unmasked(scalar.string)
      guard name != "<<" else {
        let merged = Field(name: name, keyLocation: location, value: try tree(value, depth: depth))
        for source in try merged.oneOrMore("maps") {
          guard case .map(let more) = source.value.content else { throw source.mismatch(expected: "a map") }
          inherited += more
          // Count the merge, because the merged values can be copied again through this map.
          if !more.isEmpty { inherited[inherited.count - 1].value.aliases += 1 }
        }
        continue
      }
      guard seen.insert(name).inserted else { throw duplicate(name, at: location) }
      entries.append(Tree.Entry(key: name, location: location, value: try tree(value, depth: depth)))
    }
    return entries + inherited.filter { seen.insert($0.key).inserted }
  }

  private mutating func expansion(of name: String, at location: FileLocation, depth: Int) throws(ScenarioError)
    -> Tree
  {
    guard let target = anchors[name] else {
      throw ScenarioError(
        at: location,
        "found alias \(quoted("*" + Self.unmasked(name))); expected a previously defined anchor")
    }
    expansions += 1 + target.aliases
    guard expansions <= Self.aliasLimit else {
      throw ScenarioError(at: location, "more than 1,000 alias expansions; expected at most 1,000")
    }
    try checkDepth(depth + target.height, at: location)
    var tree = target
    tree.aliases = 1 + target.aliases
    return tree
  }

  private func checkDepth(_ depth: Int, at location: FileLocation) throws(ScenarioError) {
    guard depth <= Self.nestingLimit else {
      throw ScenarioError(at: location, "lists and maps are nested more than \(Self.nestingLimit) deep")
    }
  }

  private func rejectComplexKey(_ scalar: Node.Scalar, at location: FileLocation) throws(ScenarioError) {
    guard scalar.string.unicodeScalars.first != Self.keyMark else {
      throw ScenarioError(at: location, "found '?', which begins a complex key; expected a string as a key")
    }
  }

  private func rejectTag(_ tag: String, at location: FileLocation) throws(ScenarioError) {
    let prefix = "tag:yaml.org,2002:"
    if tag.isEmpty || tag == "!" || ["str", "seq", "map"].contains(where: { tag == prefix + $0 }) { return }
    let short = tag.hasPrefix(prefix) ? "!!" + tag.dropFirst(prefix.count) : tag
    throw ScenarioError(at: location, "the tag \(quoted(short)) is not allowed; scenarios do not support tags")
  }

  private func duplicate(_ key: String, at location: FileLocation) -> ScenarioError {
    ScenarioError(at: location, "key \(quoted(key)) appears twice; expected it once")
  }

  // MARK: Yams errors

  private func scenarioError(about error: any Error, in masked: String) -> ScenarioError {
    guard let error = error as? YamlError else {
      return ScenarioError(at: FileLocation(file: file), "invalid YAML")
    }
    switch error {
    case .scanner(let context, let problem, let mark, _), .parser(let context, let problem, let mark, _):
      if problem.hasPrefix("Maximum nesting level") {
        return ScenarioError(at: location(mark), "lists and maps are nested more than \(Self.nestingLimit) deep")
      }
      let words = [context?.text, problem].compactMap { $0 }.joined(separator: ", ")
      // The parser often notices the mistake only in the next line.
      let lines = masked.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).prefix(mark.line)
        .suffix(2)
      let hint =
        lines.contains { $0.contains("\u{A0}") } ? "; replace the no-break space before this with a space" : ""
      return ScenarioError(at: location(mark), "invalid YAML: \(words)\(hint)")
    case .composer(_, let problem, let mark, _):
      if problem.contains("another document") {
        return ScenarioError(at: location(mark), "a second document begins here; expected a single document")
      }
      return ScenarioError(at: location(mark), "invalid YAML: \(problem)")
    case .duplicatedKeysInMapping(let keys, let context):
      let key = keys.first ?? ""
      let second = secondOccurrence(of: key, after: context.mark, in: masked) ?? context.mark
      return duplicate(Self.unmasked(key), at: location(second))
    default:
      return ScenarioError(at: FileLocation(file: file), "invalid YAML")
    }
  }

  /// Finds the second occurrence of a duplicate key, because Yams reports only the first. Overwrites the reported
  /// key with a placeholder and parses the text again. Gives up after a few attempts, because the result only
  /// improves the error location.
  private func secondOccurrence(of key: String, after first: Mark, in masked: String) -> Mark? {
    var text = masked
    var mark = first
    // Each overwritten key gets a different letter, so that two of them cannot become duplicates.
    for letter in Self.keyLetters {
      text = Self.overwritten(text, at: mark, with: letter)
      do {
        let parser = try Parser(yaml: text, resolver: .basic, encoding: .utf8)
        guard let root = try parser.singleRoot() else { return nil }
        return duplicateMark(of: key, at: first, in: root)
      } catch YamlError.duplicatedKeysInMapping(let keys, let context) {
        if keys.first == key { return context.mark }
        mark = context.mark
      } catch {
        return nil
      }
    }
    return nil
  }

  /// Returns `text` with the first letter of the key at `mark` replaced by `letter`. All column numbers stay the
  /// same.
  private static func overwritten(_ text: String, at mark: Mark, with letter: Unicode.Scalar) -> String {
    var line = 1
    var column = 1
    var result = String.UnicodeScalarView()
    var pending = true
    for scalar in text.unicodeScalars {
      let reached = line == mark.line && column >= mark.column
      if pending, reached, scalar != "'", scalar != "\"" {
        result.append(letter)
        pending = false
      } else {
        result.append(scalar)
      }
      column += 1
      if scalar == "\n" {
        line += 1
        column = 1
      }
    }
    return String(result)
  }

  private func duplicateMark(of key: String, at first: Mark, in node: Node) -> Mark? {
    switch node {
    case .mapping(let mapping):
      let marks = mapping.keys.compactMap(\.mark)
      if marks.contains(where: { $0.line == first.line && $0.column == first.column }),
        let second = mapping.keys.first(where: { $0.scalar?.string == key })
      {
        return second.mark
      }
      for (_, value) in mapping { if let found = duplicateMark(of: key, at: first, in: value) { return found } }
    case .sequence(let sequence):
      for element in sequence { if let found = duplicateMark(of: key, at: first, in: element) { return found } }
    default: break
    }
    return nil
  }
}
