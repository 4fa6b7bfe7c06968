import FaultlineConfiguration
import FaultlineScenarioLanguage
import FaultlineSystem

/// Combines the files of a Compose project into one tree: it interpolates variables, resolves `include` and
/// `extends`, and merges override files.
struct ComposeLoader {
  /// Limits the work for files that include or extend each other many times.
  private static let maxFiles = 500
  private static let maxDepth = 16
  private static let defaultNames = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"]
  /// The names of the default override file, in Docker's order of preference.
  private static let overrideNames = [
    "compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml",
  ]
  private static let topLevelKeys = [
    "services", "version", "name", "include", "volumes", "networks", "configs", "secrets", "models", "x-faultline",
  ]

  private(set) var variables = ComposeVariables()
  private(set) var paths = ComposePaths()
  private(set) var warnings: ComposeWarnings
  /// The variables of each service that an included project defines.
  private(set) var scopes: [String: ComposeVariables.Scope] = [:]
  private let main: Tree
  private var fileCount = 0

  init(_ main: Tree) throws(ScenarioError) {
    self.main = main
    warnings = ComposeWarnings(directory: main.location.directory)
    if let path = try Self.file(".env", in: main.location.directory, at: main.location) {
      try variables.add(file: path)
    }
  }

  /// Returns the merged project.
  ///
  /// - Parameter overrides: the files to merge into the main file, or nil for those that Docker would choose.
  mutating func load(overrides: [Tree]?) throws(ScenarioError) -> Tree {
    let others = if let overrides { overrides } else { try defaultOverrides() }
    return try project([main] + others, in: main.location.directory, depth: 0)
  }

  /// Parses a Compose file. A file that cannot be opened is reported at `field`, which names it.
  static func read(_ path: String, namedBy field: Field) throws(ScenarioError) -> Tree {
    guard CommandResolver.exists(path), !path.isDirectory else { throw field.mismatch(expected: "a Compose file") }
    let tree = try YAMLTree.read(text: SourceText.read(scenarioAt: path), file: path, isCompose: true)
    return tree ?? Tree([:], at: FileLocation(file: path))
  }

  private mutating func read(_ field: Field) throws(ScenarioError) -> Tree {
    fileCount += 1
    guard fileCount <= Self.maxFiles else {
      throw field.error("the project reads more than \(Self.maxFiles) files; expected no cycle")
    }
    guard try !field.text("a path").contains(/^(\w+:\/\/|git@)/) else {
      throw field.mismatch(expected: "a local file; download the remote one")
    }
    return try Self.read(paths.hostPath(field), namedBy: field)
  }

  /// Returns the authorized path of a file that Docker reads implicitly, or nil if it does not exist.
  private static func file(_ name: String, in directory: String, at location: FileLocation) throws(ScenarioError)
    -> String?
  {
    let path = absolutePath(name, in: directory)
    guard CommandResolver.exists(path), !path.isDirectory else { return nil }
    return try Field(name: name, keyLocation: location, value: Tree(path, at: location)).hostPath()
  }

  private mutating func defaultOverrides() throws(ScenarioError) -> [Tree] {
    let directory = main.location.directory
    let separator = variables.values["COMPOSE_PATH_SEPARATOR"]?.first ?? ":"
    let listed = (variables.values["COMPOSE_FILE"] ?? "").split(separator: separator).map(String.init)
    var names: [String] = []
    if let first = listed.first, absolutePath(first, in: directory) == absolutePath(main.location.file, in: "") {
      names = Array(listed.dropFirst())
    } else if Self.defaultNames.contains(main.location.file.pathParts.last ?? "") {
      names = Array(Self.overrideNames.filter { CommandResolver.exists(directory + $0) }.prefix(1))
    }
    let key = listed.isEmpty ? "the override file" : "COMPOSE_FILE"
    return try names.map { name throws(ScenarioError) in
      try read(Field(name: key, keyLocation: main.location, value: Tree(name, at: main.location)))
    }
  }

  private mutating func project(_ files: [Tree], in directory: String, depth: Int) throws(ScenarioError) -> Tree {
    var model = Tree([:], at: files[0].location)
    for file in files {
      try Self.checkKeys(of: file)
      paths.setDirectory(of: file, to: directory)
      var own = try variables.expand(file)
      for entry in own.untagged.whole.given("include")?.elements ?? [] {
        model = ComposeMerge.merge(try included(entry, depth: depth + 1), into: model)
      }
      own = try resolvingExtends(in: own.without("include"), after: model)
      model = ComposeMerge.merge(own, into: model).untagged
    }
    return model
  }

  private static func checkKeys(of file: Tree) throws(ScenarioError) {
    // With a misspelled `x-faultline`, a run would pass without its workload.
    let extensions = (file.whole.entries ?? []).map(\.key).filter {
      $0.hasPrefix("x-") && nearest(to: $0, among: ["x-faultline"]) == nil
    }
    _ = try FieldReader(file, name: "", keys: topLevelKeys + extensions, whole: "the Compose file")
  }

  // MARK: include

  /// Loads an included project, which has its own directory and its own default values for variables.
  private mutating func included(_ element: Field, depth: Int) throws(ScenarioError) -> Tree {
    let entry = Field(name: "include", keyLocation: element.keyLocation, value: element.value)
    guard depth <= Self.maxDepth else { throw entry.error("the files include each other; expected no cycle") }
    var names = entry
    if entry.entries != nil {
      let keys = ["path", "project_directory", "env_file"]
      names = try FieldReader(entry.value, name: entry.name, keys: keys).required("path")
    }
    let files = try names.oneOrMore("paths").map { name throws(ScenarioError) in try read(name) }
    let directory = try entry.given("project_directory").map(paths.hostPath) ?? files[0].location.directory
    var envFiles = try (entry.given("env_file")?.elements ?? []).map(paths.hostPath)
    if envFiles.isEmpty, let path = try Self.file(".env", in: directory, at: entry.value.location) {
      envFiles = [path]
    }

    let outer = variables.scope
    defer { variables.scope = outer }
    try variables.addDefaults(from: envFiles)
    let model = try project(files, in: directory, depth: depth)
    for (name, _) in model.whole.inner("services")?.entries ?? [] where scopes[name] == nil {
      scopes[name] = variables.scope
    }
    if let field = model.whole.inner("x-faultline") {
      warnings.ignore("x-faultline", field, in: "an included file")
    }
    return model.without("name", "x-faultline")
  }

  // MARK: extends

  /// - Parameter earlier: the result of the earlier and the included files, whose services can be extended too.
  private mutating func resolvingExtends(in file: Tree, after earlier: Tree) throws(ScenarioError) -> Tree {
    guard let all = file.whole.inner("services"), case .map(var entries) = all.value.content else { return file }
    let candidates = [file, earlier]
    for index in entries.indices {
      let (name, value) = (entries[index].key, entries[index].value)
      let tagged = value.mergeTag
      let service = Field(
        name: "services.\(name)", keyLocation: entries[index].location, value: tagged?.value ?? value)
      let merged = try extended(service, among: candidates, depth: 0)
      entries[index].value = tagged?.tag.applied(to: merged) ?? merged
    }
    var file = file
    try file.set("services", at: all.keyLocation, to: Tree(location: all.value.location, content: .map(entries)))
    return file
  }

  /// Merges a service into the service that it extends, which is looked up in `files`.
  private mutating func extended(_ service: Field, among files: [Tree], depth: Int) throws(ScenarioError) -> Tree {
    guard let link = service.given("extends"), link.value.mergeTag == nil else { return service.value }
    var files = files
    if let name = link.given("file") {
      let services = try read(name).whole.inner("services")?.value ?? Tree([:], at: name.value.location)
      files = [try variables.expand(Tree(["services": services], at: services.location))]
    }
    let name = try (link.inner("service") ?? link).text("the name of a service")
    guard depth < Self.maxDepth,
      let found = files.lazy.compactMap({ $0.whole.inner("services")?.inner(name) }).first
    else { throw link.error("expected an existing service that does not extend this one") }
    let named = Field(name: "services.\(name)", keyLocation: found.keyLocation, value: found.value)
    let base = try extended(named, among: files, depth: depth + 1).untagged
    let merged = ComposeMerge.merge(service.value.without("extends"), into: base, at: ["services", name])
    return Tree(location: service.value.location, content: merged.content)
  }
}
