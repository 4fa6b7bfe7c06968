import FaultlineLanguage
import FaultlineScenarioLanguage
import FaultlineSystem

/// Lets the scenario reader read Compose files.
package enum ComposeImporter: ComposeImporting {
  package static func translate(_ tree: inout Tree, settings: Settings) throws(ScenarioError) -> Settings {
    var file = tree
    var own = Tree([:], at: tree.location)
    var directory = Tree(".", at: tree.location)
    if !tree.isCompose, let named = tree.whole.inner("compose") {
      let field = Field(name: "compose", keyLocation: named.keyLocation, value: named.value)
      let path = try field.inputPath("the path of a Compose file")
      guard var read = try YAMLTree.read(text: SourceText.read(path: path), file: path), read.isCompose else {
        throw field.mismatch(expected: "a file with `services`")
      }
      try read.admit(isNamedByUser: TrustBoundary.current.trusts(named.value.location))
      file = read
      own = tree.without("compose")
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
    tree = try compose.scenario(with: additions, directory: directory)
    return settings.filter { !isEarly($0.key) }
  }

  package static func secrets(from sources: Secrets.Sources, at field: Field) throws(ScenarioError) -> Secrets {
    try Secrets(resolving: sources, at: field)
  }
}

extension Tree {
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
