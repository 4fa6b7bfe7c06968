import FaultlineConfiguration
import FaultlineScenarioLanguage
import FaultlineSystem

/// Lets the scenario reader read Compose files.
package enum ComposeImporter: ComposeImporting {
  package static func translate(_ tree: inout Tree, settings: Settings) throws(ScenarioError) -> Settings {
    try ConsumedKeys.$current.withValue(ConsumedKeys()) {
      Result { () throws(ScenarioError) in try translateFiles(&tree, settings: settings) }
    }.get()
  }

  private static func translateFiles(_ tree: inout Tree, settings: Settings) throws(ScenarioError) -> Settings {
    var own = Tree([:], at: tree.location)
    var directory = Tree(".", at: tree.location)
    var chosen = tree.isCompose ? own : tree
    for (key, value) in settings where key == "compose" { try chosen.set(key, to: value) }
    let named = chosen.whole.inner("compose").map {
      Field(name: "compose", keyLocation: $0.keyLocation, value: $0.value)
    }
    var files = try named?.oneOrMore("the paths of Compose files").map(read) ?? []
    var isComplete = (try? named?.list("")) != nil
    if tree.isCompose {
      files = [tree] + files.filter { resolvedPath($0.location.file) != resolvedPath(tree.location.file) }
      isComplete = named != nil
    } else if let named {
      guard files[0].isCompose else { throw named.mismatch(expected: "a file with `services`") }
      own = tree.without("compose")
      let origin = tree.whole.inner("compose")?.value.location ?? tree.location
      // The scenario's directory may be the user's home, so it is only granted if the user's own commands need it.
      let usesDirectory = CanonicalYAML.flow(own).contains(/[^\w.]\/scenario(?![\w.-])/)
      directory = Tree(".", at: usesDirectory ? origin : files[0].location)
    }
    // These keys are applied first, because other defaults depend on them. A combined setting with any other key is
    // applied in order.
    func isEarly(_ key: String) -> Bool {
      key.split(separator: "+").allSatisfy { path in
        ["images", "workload", "client"].contains(path.prefix { $0 != "." })
      }
    }
    var compose = try ComposeFile(files.first ?? tree, overrides: isComplete ? Array(files.dropFirst()) : nil)
    var additions = try compose.additions()
    additions.merge(own)
    for (key, value) in settings where isEarly(key) { try additions.set(key, to: value) }
    tree = try compose.scenario(with: additions, directory: directory)
    return settings.filter { !isEarly($0.key) && $0.key != "compose" }
  }

  private static func read(_ field: Field) throws(ScenarioError) -> Tree {
    var file = try ComposeLoader.read(field.inputPath("the path of a Compose file"), namedBy: field)
    // Any other file would be admitted as a trusted scenario.
    if file.isCompose { try file.admit(isNamedByUser: TrustBoundary.current.trusts(field.value.location)) }
    return file
  }

  package static func secrets(from sources: Secrets.Sources, at field: Field) throws(ScenarioError) -> Secrets {
    try Secrets(resolving: sources, at: field)
  }
}

extension Tree {
  /// Merges `other` into this tree. Maps are merged recursively, and all other values are replaced.
  mutating func merge(_ other: Tree) {
    guard case .map(var entries) = content, case .map(let more) = other.content, other.mergeTag == nil else {
      return self = other
    }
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
