import FaultlineLanguage
import FaultlineSystem

extension Tree {
  /// Whether the tree is a Compose file, judging by its content or its file name. The name is checked too, because
  /// a file that users take for a Compose file must never get the broader privileges of a scenario.
  var isCompose: Bool {
    let name = location.file.pathParts.last ?? ""
    return name.hasPrefix("compose.") || name.hasPrefix("docker-compose")
      || whole.inner("services") != nil && whole.inner("faultline") == nil
  }
  var whole: Field { Field(name: "", keyLocation: location, value: self) }

  /// Converts a Compose file, or a scenario that references one, into a plain scenario. Returns the overrides in
  /// `settings` that the caller still needs to apply.
  mutating func importCompose(_ settings: [(key: String, value: String)]) throws(ScenarioError) -> [(
    key: String, value: String
  )] {
    guard isCompose || whole.inner("compose") != nil else { return settings }
    var file = self
    var own = Tree([:], at: location)
    var directory = Tree(".", at: location)
    if !isCompose, let named = whole.inner("compose") {
      let field = Field(name: "compose", keyLocation: named.keyLocation, value: named.value)
      let path = try field.inputPath("the path of a Compose file")
      guard var read = try YAMLTree.read(text: SourceText.read(path: path), file: path), read.isCompose else {
        throw field.mismatch(expected: "a file with `services`")
      }
      try read.admit(isNamedByUser: TrustBoundary.current.trusts(named.value.location))
      file = read
      own = without("compose")
      // The scenario's directory may be the user's home, so it is only granted if the user's own commands need it.
      let usesDirectory = CanonicalYAML.flow(own).contains(/[^\w.]\/scenario(?![\w.-])/)
      directory = Tree(".", at: usesDirectory ? named.value.location : read.location)
    }
    // These keys are applied first, because other defaults depend on them. A combined setting with any other key is
    // applied in order.
    func isEarly(_ key: String) -> Bool {
      key.split(separator: "+").allSatisfy { path in
        ["images", "workload", "client"].contains(path.prefix { $0 != "." })
      }
    }
    var compose = try ComposeFile(file)
    var additions = try compose.additions()
    additions.merge(own)
    for (key, value) in settings where isEarly(key) { try additions.set(key, to: value) }
    self = try compose.scenario(with: additions, directory: directory)
    return settings.filter { !isEarly($0.key) }
  }

  // MARK: Building

  init(_ text: String, at location: FileLocation) {
    self.init(location: location, content: .text(text, plain: false))
  }
  init(_ texts: [String], at location: FileLocation) {
    self.init(location: location, content: .list(texts.map { Tree($0, at: location) }))
  }

  init(_ values: [String: Tree], at location: FileLocation) {
    let entries = values.sorted { $0.key < $1.key }.map {
      Entry(key: $0.key, location: $0.value.location, value: $0.value)
    }
    self.init(location: location, content: .map(entries))
  }

  func without(_ keys: String...) -> Tree {
    guard case .map(let entries) = content else { return self }
    return Tree(location: location, content: .map(entries.filter { !keys.contains($0.key) }))
  }

  /// Merges `other` into this tree. Maps are merged recursively, and all other values are replaced.
  mutating func merge(_ other: Tree) {
    guard case .map(var entries) = content, case .map(let more) = other.content else { return self = other }
    for entry in more {
      if let index = entries.firstIndex(where: { $0.key == entry.key }) {
        entries[index].value.merge(entry.value)
      } else {
        entries.append(entry)
      }
    }
    content = .map(entries)
  }
}
