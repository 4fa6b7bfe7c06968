import FaultlineLanguage

extension Tree {
  /// The file name of the values that settings give.
  static let settingSource = "--set"

  /// Replaces or adds the value at a path of keys. This does not check whether the keys are valid; the reader does that
  /// later, as for the keys of the file.
  ///
  /// - Throws: if the value is not YAML, or if the path leads through a value that is neither a map nor a list.
  mutating func set(_ path: String, to value: String) throws(ScenarioError) {
    let file = Self.settingSource
    let width = path.unicodeScalars.count + 1
    let text = try SourceText.checked(bytes: value.utf8, file: file)
    let place = Place(file: file, column: width + 1)
    let tree =
      try YAMLTree.read(text: text, file: file, indent: width)
      ?? Tree(place: place, content: .text("", plain: true))
    try set(path, at: Place(file: file), to: tree)
  }

  /// - Parameters:
  ///   - paths: one, or several with `+` between them. The tree is then a list of their values.
  ///   - start: the position of the paths, for errors.
  mutating func set(_ paths: String, at start: Place, to tree: Tree) throws(ScenarioError) {
    let parts = paths.split(separator: "+").map(String.init)
    guard parts.count > 1 else { return try set(path: paths, at: start, to: tree) }
    guard case .list(let values) = tree.content, values.count == parts.count else {
      throw ScenarioError(
        at: tree.place,
        "\(quoted(paths)): found \(tree.found); expected a list of \(parts.count) values, one for each key")
    }
    var place = start
    for (path, value) in zip(parts, values) {
      try set(path: path, at: place, to: value)
      place = Place(file: place.file, line: place.line, column: place.column + path.unicodeScalars.count + 1)
    }
  }

  private mutating func set(path: String, at start: Place, to tree: Tree) throws(ScenarioError) {
    var steps: [(key: String, place: Place)] = []
    var column = start.column
    for key in path.unicodeScalars.split(separator: ".", omittingEmptySubsequences: false) {
      let place = Place(file: start.file, line: start.line, column: column)
      guard !key.isEmpty else {
        throw ScenarioError(
          at: place, "found \(quoted(path)); expected keys with dots between them, such as cluster.nodes")
      }
      steps.append((String(key), place))
      column += key.count + 1
    }
    // `replace` recurses once for each key. Files have the same limit for nesting.
    guard steps.count <= YAMLTree.nestingLimit else {
      throw ScenarioError(at: start, "the path has more than \(YAMLTree.nestingLimit) keys")
    }
    try replace(steps[...], with: tree)
  }

  private mutating func replace(
    _ steps: ArraySlice<(key: String, place: Place)>, with value: Tree
  ) throws(ScenarioError) {
    guard let step = steps.first else {
      self = value
      return
    }
    let rest = steps.dropFirst()
    switch content {
    case .map(var entries):
      if let index = entries.firstIndex(where: { $0.key == step.key }) {
        try entries[index].value.replace(rest, with: value)
      } else {
        entries.append(try Self.entry(step, rest, value))
      }
      content = .map(entries)
    case .list(var elements):
      guard let index = Int(step.key), elements.indices.contains(index) else {
        throw ScenarioError(
          at: step.place,
          "\(quoted(step.key)) is no element of this list of \(elements.count); expected a number from 0")
      }
      try elements[index].replace(rest, with: value)
      content = .list(elements)
    case .text:
      guard isNothing else {
        throw ScenarioError(
          at: step.place, "\(quoted(step.key)) is a key of nothing: there is \(found) instead of a map")
      }
      self = Tree(place: place, content: .map([try Self.entry(step, rest, value)]))
    }
  }

  private static func entry(
    _ step: (key: String, place: Place), _ rest: ArraySlice<(key: String, place: Place)>, _ value: Tree
  ) throws(ScenarioError) -> Entry {
    guard let next = rest.first else { return Entry(key: step.key, place: step.place, value: value) }
    var inner = Tree(place: next.place, content: .map([]))
    try inner.replace(rest, with: value)
    return Entry(key: step.key, place: step.place, value: inner)
  }
}
