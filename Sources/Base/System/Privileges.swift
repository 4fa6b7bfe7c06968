import FaultlineConfiguration
import Synchronization

/// The host access granted to a scenario with untrusted content: it may read the listed paths, and may not start
/// processes outside the sandbox.
package struct Privileges: Hashable, Sendable {
  /// The readable paths, sorted and with symlinks resolved. No path is inside another.
  package var paths: [String] = []
  /// The paths that only a test suite may read, in the same form.
  package var testPaths: [String] = []

  /// The privileges of the host that runs a test suite.
  package var forTests: Privileges {
    var all = Privileges(paths: paths)
    for path in testPaths { all.grant(resolved: path, in: \.paths) }
    return all
  }

  package func allows(_ path: String) -> Bool {
    guard let resolved = Privileges.resolve(path) else { return false }
    return paths.contains(where: resolved.isWithin)
  }

  /// Resolves symlinks in `path`. Rejects `..`, which the kernel and `resolvedPath` can interpret differently after
  /// a symlink.
  package static func resolve(_ path: String) -> String? {
    path.pathParts.contains("..") ? nil : resolvedPath(path)
  }

  /// The error message for a path that is not allowed.
  package func denial(of path: String) -> String {
    let allowed = paths.isEmpty ? "the allowed paths" : paths.joined(separator: ", ")
    return
      "\(path) is outside of \(allowed); if the project may read it, allow it with \(Self.option(granting: path))"
  }

  /// Returns the command-line option that grants read access to `path`, and to nothing else.
  package static func option(granting path: String) -> String {
    // The value is read as YAML, in which `/home #/fonts` would mean `/home`.
    let value = CanonicalYAML.isPlain(path) ? path : CanonicalYAML.quoted(path)
    return "--set \(grantKey)=\(value.shellQuoted)"
  }

  /// The scenario key that grants read access to additional host paths.
  package static let grantKey = "cluster.server.allow_volumes"

  fileprivate mutating func grant(resolved path: String, in list: WritableKeyPath<Self, [String]>) {
    guard !self[keyPath: list].contains(where: path.isWithin) else { return }
    self[keyPath: list].removeAll { $0.isWithin(path) }
    self[keyPath: list].append(path)
    self[keyPath: list].sort()
  }
}

/// The settings of a program that runs all of its processes in the sandbox. Untrusted input can select only such
/// programs.
package protocol SandboxedSettings {
  /// The host access granted to untrusted content; nil if the whole scenario is trusted.
  var privileges: Privileges? { get set }
  var secrets: Secrets { get set }
}

/// Tracks which source files may reference host paths while a scenario is parsed.
///
/// Each value records its source file. A path in a trusted source grants access; a path in any other source
/// requires an existing grant.
package final class TrustBoundary: Sendable {
  private struct State {
    var trustedSources: Set<String> = []
    var granted = Privileges()
    var isRestricted = false
  }

  /// The trust boundary of the scenario being parsed. Outside a call to `enclose`, nothing is trusted.
  @TaskLocal package static var current = TrustBoundary()

  private let state = Mutex(State())

  /// Creates a trust boundary and makes it `current` while the `read` closure parses a scenario.
  package static func enclose<Value>(_ read: () throws(ScenarioError) -> Value) throws(ScenarioError) -> Value {
    try $current.withValue(TrustBoundary()) { Result(catching: read) }.get()
  }

  /// The privileges granted so far; nil until `restrict` is called.
  package var privileges: Privileges? { state.withLock { $0.isRestricted ? $0.granted : nil } }

  /// Records that the scenario has untrusted content.
  package func restrict() { state.withLock { $0.isRestricted = true } }

  package func trust(source: String) { state.withLock { _ = $0.trustedSources.insert(source) } }
  package func trusts(_ location: FileLocation) -> Bool {
    state.withLock { $0.trustedSources.contains(location.file) }
  }

  /// Checks that the scenario may access the host path named by `field`, and returns the path with symlinks
  /// resolved.
  ///
  /// - Parameters:
  ///   - isGrant: whether to grant access to the path before the check. If nil, access is granted only if the field
  ///     comes from a trusted source.
  ///   - forTests: whether only a test suite reads the path. The rest of the scenario then gains no access.
  @discardableResult
  package func authorize(
    _ path: String, namedBy field: Field, isGrant: Bool? = nil, forTests: Bool = false
  ) throws(ScenarioError) -> String {
    guard let resolved = Privileges.resolve(path) else {
      throw field.mismatch(expected: "a path whose symlinks can be resolved")
    }
    if isGrant ?? trusts(field.value.location) {
      state.withLock { $0.granted.grant(resolved: resolved, in: forTests ? \.testPaths : \.paths) }
    }
    let granted = state.withLock { forTests ? $0.granted.forTests : $0.granted }
    guard granted.paths.contains(where: resolved.isWithin) else { throw field.error(granted.denial(of: resolved)) }
    return resolved
  }
}

extension Field {
  /// Parses and authorizes a host path relative to the field's file. Returns the path with symlinks resolved.
  package func hostPath(isGrant: Bool? = nil, forTests: Bool = false) throws(ScenarioError) -> String {
    let path = absolutePath(try text("a path"), in: value.location.directory)
    return try TrustBoundary.current.authorize(path, namedBy: self, isGrant: isGrant, forTests: forTests)
  }

  /// Parses the path of a file that is read while the scenario is being parsed. A path from a trusted source is not
  /// normalized, so error messages show it as written, and it does not give programs access to the file.
  package func inputPath(_ expected: String) throws(ScenarioError) -> String {
    let name = try text(expected)
    guard TrustBoundary.current.trusts(value.location) else { return try hostPath() }
    return name.hasPrefix("/") ? name : value.location.directory + name
  }
}
