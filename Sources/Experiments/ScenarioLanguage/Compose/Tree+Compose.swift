import FaultlineLanguage
import FaultlineSystem

extension Tree {
  /// A file with the name of a Compose file must not get the rights of a scenario.
  var isCompose: Bool {
    let name = place.file.pathParts.last ?? ""
    return name.hasPrefix("compose.") || name.hasPrefix("docker-compose")
      || whole.inner("services") != nil && whole.inner("faultline") == nil
  }
  var whole: Field { Field(name: "", keyPlace: place, value: self) }

  /// Turns a Compose file, or a scenario that names one, into a plain scenario. Returns the settings that are left to apply.
  mutating func importCompose(_ settings: [(key: String, value: String)]) throws(ScenarioError) -> [(
    key: String, value: String
  )] {
    guard isCompose || whole.inner("compose") != nil else { return settings }
    var file = self
    var own = Tree([:], at: place)
    var directory = Tree(".", at: place)
    if !isCompose, let named = whole.inner("compose") {
      let field = Field(name: "compose", keyPlace: named.keyPlace, value: named.value)
      let path = try field.inputPath("the path of a Compose file")
      guard var read = try YAMLTree.read(text: SourceText.read(path: path), file: path), read.isCompose else {
        throw field.mismatch(expected: "a file with `services`")
      }
      try read.admit(isNamedByUser: TrustBoundary.current.trusts(named.value.place))
      (file, own) = (read, without("compose"))
      // The scenario's directory may be the user's home, so it is only granted if the user's own commands need it.
      let usesDirectory = Spelling.flow(own).contains(/[^\w.]\/scenario(?![\w.-])/)
      directory = Tree(".", at: usesDirectory ? named.value.place : read.place)
    }
    // The defaults of the other keys depend on these. A setting that also has another key keeps its position.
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

  init(_ text: String, at place: Place) { self.init(place: place, content: .text(text, plain: false)) }
  init(_ texts: [String], at place: Place) {
    self.init(place: place, content: .list(texts.map { Tree($0, at: place) }))
  }

  init(_ values: [String: Tree], at place: Place) {
    let entries = values.sorted { $0.key < $1.key }.map {
      Entry(key: $0.key, place: $0.value.place, value: $0.value)
    }
    self.init(place: place, content: .map(entries))
  }

  func without(_ keys: String...) -> Tree {
    guard case .map(let entries) = content else { return self }
    return Tree(place: place, content: .map(entries.filter { !keys.contains($0.key) }))
  }

  /// Maps get the keys of both, and anything else is replaced.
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
