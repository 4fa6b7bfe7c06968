import FaultlineConfiguration

extension Tree {
  /// The pseudo file name in the source locations of command-line settings.
  static let settingSource = "--set"

  /// Replaces or adds the value at a path of keys. This does not check whether the keys are valid; the reader does that
  /// later, as for the keys of the file.
  ///
  /// - Throws: if the value is not YAML, or if the path leads through a value that is neither a map nor a list.
  package mutating func set(_ path: String, to value: String) throws(ScenarioError) {
    let file = Self.settingSource
    let width = path.unicodeScalars.count + 1
    let text = try SourceText.checked(bytes: value.utf8, file: file)
    let location = FileLocation(file: file, column: width + 1)
    let tree =
      try YAMLTree.read(text: text, file: file, indent: width)
      ?? Tree(location: location, content: .text("", plain: true))
    try set(path, at: FileLocation(file: file), to: tree)
  }

  /// Replaces or adds the values at one or more dotted key paths.
  ///
  /// - Parameters:
  ///   - paths: one key path, or several joined by `+`, in which case `tree` must be a list of their values.
  ///   - start: the source location of the paths, for error messages.
  package mutating func set(_ paths: String, at start: FileLocation, to tree: Tree) throws(ScenarioError) {
    let parts = paths.split(separator: "+").map(String.init)
    guard parts.count > 1 else { return try set(path: paths, at: start, to: tree) }
    guard case .list(let values) = tree.content, values.count == parts.count else {
      throw ScenarioError(
        at: tree.location,
        "\(quoted(paths)): found \(tree.found); expected a list of \(parts.count) values, one for each key")
    }
    var location = start
    for (path, value) in zip(parts, values) {
      try set(path: path, at: location, to: value)
      location = FileLocation(
        file: location.file, line: location.line, column: location.column + path.unicodeScalars.count + 1)
    }
  }

  private mutating func set(path: String, at start: FileLocation, to tree: Tree) throws(ScenarioError) {
    var steps: [(key: String, location: FileLocation)] = []
    var column = start.column
    for key in path.unicodeScalars.split(separator: ".", omittingEmptySubsequences: false) {
      let location = FileLocation(file: start.file, line: start.line, column: column)
      guard !key.isEmpty else {
        throw ScenarioError(
          at: location, "found \(quoted(path)); expected dot-separated keys, such as cluster.nodes")
      }
      steps.append((String(key), location))
      column += key.count + 1
    }
    // `replace` recurses once for each key. Files have the same limit for nesting.
    guard steps.count <= YAMLTree.nestingLimit else {
      throw ScenarioError(at: start, "the path has more than \(YAMLTree.nestingLimit) keys")
    }
    try replace(steps[...], with: tree)
  }

  private mutating func replace(
    _ steps: ArraySlice<(key: String, location: FileLocation)>, with value: Tree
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
          at: step.location,
          "\(quoted(step.key)) is not a valid index for a list of length \(elements.count); expected a zero-based index"
        )
      }
      try elements[index].replace(rest, with: value)
      content = .list(elements)
    case .text(let text, _):
      // A section that is switched `on` has its default settings, like an empty map.
      guard isNull || text == "on" else {
        throw ScenarioError(
          at: step.location, "\(quoted(step.key)) cannot be set: found \(found); expected a map")
      }
      self = Tree(location: location, content: .map([try Self.entry(step, rest, value)]))
    }
  }

  private static func entry(
    _ step: (key: String, location: FileLocation), _ rest: ArraySlice<(key: String, location: FileLocation)>,
    _ value: Tree
  ) throws(ScenarioError) -> Entry {
    guard let next = rest.first else { return Entry(key: step.key, location: step.location, value: value) }
    var inner = Tree(location: next.location, content: .map([]))
    try inner.replace(rest, with: value)
    return Entry(key: step.key, location: step.location, value: inner)
  }
}
