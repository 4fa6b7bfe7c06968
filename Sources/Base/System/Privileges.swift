import FaultlineLanguage
import Synchronization

/// All that a scenario with untrusted content may do on the host: read these paths. It can start no process outside of the sandbox.
package struct Privileges: Hashable, Sendable {
  /// Sorted and without symlinks. None contains another one.
  package var paths: [String] = []

  package func allows(_ path: String) -> Bool {
    guard let resolved = Privileges.resolve(path) else { return false }
    return paths.contains(where: resolved.isWithin)
  }

  /// After a symlink, the kernel and `resolvedPath` can disagree about `..`.
  fileprivate static func resolve(_ path: String) -> String? {
    path.pathParts.contains("..") ? nil : resolvedPath(path)
  }

  /// The error message for a path that is not allowed.
  package func denial(of path: String) -> String {
    let allowed = paths.isEmpty ? "the allowed paths" : paths.joined(separator: ", ")
    return
      "\(path) is outside of \(allowed); if the project may read it, allow it with --set \(Self.grantKey)=\(path)"
  }

  /// The scenario key whose only purpose is to grant paths.
  package static let grantKey = "cluster.server.allow_volumes"

  fileprivate mutating func grant(resolved path: String) {
    guard !paths.contains(where: path.isWithin) else { return }
    paths.removeAll { $0.isWithin(path) }
    paths.append(path)
    paths.sort()
  }
}

/// The settings of a program that runs all of its processes in the sandbox. Untrusted input can select no other program.
package protocol SandboxedSettings {
  /// nil if the user has written the whole scenario.
  var privileges: Privileges? { get set }
  var secrets: Secrets { get set }
}

/// Tracks who may name host paths while one scenario is read.
///
/// Each value knows its source file. A path from a trusted source is a grant. A path from any other source needs a grant.
package final class TrustBoundary: Sendable {
  private struct State {
    var trustedSources: Set<String> = []
    var granted = Privileges()
    var isRestricted = false
  }

  /// Outside of `enclose`, nothing is trusted.
  @TaskLocal package static var current = TrustBoundary()

  private let state = Mutex(State())

  /// Reads a scenario within a new boundary.
  package static func enclose<Value>(_ read: () throws(ScenarioError) -> Value) throws(ScenarioError) -> Value {
    try $current.withValue(TrustBoundary()) { Result(catching: read) }.get()
  }

  /// nil until `restrict` is called.
  package var privileges: Privileges? { state.withLock { $0.isRestricted ? $0.granted : nil } }

  /// Records that the scenario has untrusted content.
  package func restrict() { state.withLock { $0.isRestricted = true } }

  package func trust(source: String) { state.withLock { _ = $0.trustedSources.insert(source) } }
  package func trusts(_ place: Place) -> Bool { state.withLock { $0.trustedSources.contains(place.file) } }

  /// Grants or checks a host path that a field names. Returns it without symlinks.
  ///
  /// - Parameter isGrant: overrides the decision by the field's source.
  @discardableResult
  package func authorize(_ path: String, namedBy field: Field, isGrant: Bool? = nil) throws(ScenarioError) -> String
  {
    guard let resolved = Privileges.resolve(path) else {
      throw field.mismatch(expected: "a path whose links can be followed")
    }
    if isGrant ?? trusts(field.value.place) { state.withLock { $0.granted.grant(resolved: resolved) } }
    let granted = state.withLock { $0.granted }
    guard granted.paths.contains(where: resolved.isWithin) else { throw field.error(granted.denial(of: resolved)) }
    return resolved
  }
}

extension Field {
  /// Reads and authorizes a host path that is relative to the field's file. Returns it without symlinks.
  package func hostPath(isGrant: Bool? = nil) throws(ScenarioError) -> String {
    let path = absolutePath(try text("a path"), in: value.place.directory)
    return try TrustBoundary.current.authorize(path, namedBy: self, isGrant: isGrant)
  }

  /// The path of a file that is read at once. A trusted one keeps the user's spelling for errors, and grants nothing.
  package func inputPath(_ expected: String) throws(ScenarioError) -> String {
    let name = try text(expected)
    guard TrustBoundary.current.trusts(value.place) else { return try hostPath() }
    return name.hasPrefix("/") ? name : value.place.directory + name
  }
}
