import FaultlineConfiguration
import FaultlineSystem

/// Resolves the relative paths in Compose files. They start at the directory of the file's project, which is not
/// always the directory of the file.
struct ComposePaths {
  /// The project directory of each file.
  private var directories: [String: String] = [:]

  mutating func setDirectory(of file: Tree, to directory: String) { directories[file.location.file] = directory }

  func absolute(_ path: String, at location: FileLocation) -> String {
    absolutePath(path, in: directories[location.file] ?? location.directory)
  }

  /// Authorizes the host path in a field, and returns it with symlinks resolved.
  func hostPath(_ field: Field) throws(ScenarioError) -> String {
    try TrustBoundary.current.authorize(absolute(field.text("a path"), at: field.value.location), namedBy: field)
  }
}
