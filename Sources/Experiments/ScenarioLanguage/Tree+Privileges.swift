import FaultlineLanguage
import FaultlineSystem

extension Privileges {
  static let schema = ScenarioSchema.map(
    "The host paths that the scenario may read.", required: ["read"],
    [("read", Format<[String]>.list("paths").schema)])

  var written: String { CanonicalYAML.map([("read", CanonicalYAML.list(paths.map(CanonicalYAML.quoted)))]) }
}

extension Tree {
  /// Decides whether a file that was just parsed is trusted, before any of its other keys is used.
  ///
  /// A Compose file may read its directory. A scenario with a `privileges` key may read the listed paths, and the
  /// key is removed. Neither gets more privileges than the file that references it.
  ///
  /// - Parameter isNamedByUser: whether the file's path comes from the command line or from a trusted file.
  mutating func admit(isNamedByUser: Bool) throws(ScenarioError) {
    let boundary = TrustBoundary.current
    if isCompose {
      boundary.restrict()
      _ = try whole.element(Tree(".", at: location)).hostPath(isGrant: isNamedByUser)
    } else if let field = whole.inner("privileges") {
      boundary.restrict()
      let paths = try FieldReader(field.value, name: "privileges", keys: ["read"]).required("read")
      for path in paths.elements { _ = try path.hostPath(isGrant: isNamedByUser) }
      self = without("privileges")
    } else if isNamedByUser {
      boundary.trust(source: location.file)
    }
  }

  /// Applies the user's explicit grants, which must precede the paths that need them.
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
