import FaultlineConfiguration
import FaultlineScenarios
import FaultlineSystem

extension Privileges {
  static let schema = ScenarioSchema.map(
    "The host paths that the scenario may read.", required: ["read"],
    keys.map { ($0, Format<[String]>.list("paths").schema) })
  fileprivate static let keys = ["read", "tests"]

  var written: Tree {
    func list(_ paths: [String]) -> Tree { Tree.list(paths.map(Tree.string)) }
    return Tree.map([("read", list(paths))] + (testPaths.isEmpty ? [] : [("tests", list(testPaths))]))
  }
}

extension Scenario {
  /// The host access granted to the scenario's untrusted content; nil if all of it is trusted.
  package var privileges: Privileges? { (cluster.program.settings as? any SandboxedSettings)?.privileges }
}

extension SourceText {
  /// Reads a scenario or a Compose file. The latter must not be a symlink out of its directory, because error messages
  /// would quote the target, which can be any file of the host.
  package static func read(scenarioAt path: String) throws(ScenarioError) -> String {
    let location = FileLocation(file: path)
    if path.hasComposeName, CommandResolver.exists(path) {
      guard let project = resolvedPath(".", in: location.directory), resolvedPath(path)?.isWithin(project) == true
      else {
        throw ScenarioError(
          at: location,
          "found a symlink that leaves the project; expected a Compose file, so pass the path of its target")
      }
    }
    InputFiles.note(path)
    return try read(path: path)
  }
}

extension Tree {
  /// Determines the privileges of a newly parsed file. Must be called before the file's contents are used.
  ///
  /// A Compose file may read its own directory. A scenario with a `privileges` key may read the paths listed there,
  /// and this method removes that key from the tree. A file never gets more privileges than the file that
  /// references it.
  ///
  /// - Parameter isNamedByUser: whether the file's path comes from the command line or from a trusted file.
  package mutating func admit(isNamedByUser: Bool) throws(ScenarioError) {
    let boundary = TrustBoundary.current
    if isCompose {
      boundary.restrict()
      _ = try whole.element(Tree(".", at: location)).hostPath(isGrant: isNamedByUser)
    } else if let field = whole.inner("privileges") {
      boundary.restrict()
      let fields = try FieldReader(field.value, name: "privileges", keys: Privileges.keys)
      for path in try fields.required("read").elements { _ = try path.hostPath(isGrant: isNamedByUser) }
      for path in fields.optional("tests")?.elements ?? [] {
        _ = try path.hostPath(isGrant: isNamedByUser, forTests: true)
      }
      self = without("privileges")
    } else if isNamedByUser {
      boundary.trust(source: location.file)
    }
  }

  /// Grants access to the host paths that the user explicitly allowed. Must be called before those paths are
  /// parsed.
  func applyGrants(_ settings: [(key: String, value: String)]) throws(ScenarioError) {
    var given = Tree([:], at: location)
    for (key, value) in settings where key == Privileges.grantKey { try given.set(key, to: value) }
    let nested = [self, given].map { tree in
      Privileges.grantKey.split(separator: ".").reduce(Optional(tree.whole)) { $0?.inner(String($1)) }
    }
    let paths = (nested + [whole.inner(Privileges.grantKey)]).flatMap { $0?.elements ?? [] }
    // Errors are reported later, when the key is parsed.
    for path in paths { _ = try? path.hostPath() }
  }
}
