import FaultlinePrimitives
import Foundation

/// A copy of the package in which mutants are applied and built one at a time. Builds are incremental, so only the
/// changed files are recompiled.
package struct WorkTree: Sendable {
  /// The root directory of the original package, whose sources are never modified.
  package let packageRoot: String
  /// The working directory for mutant builds, executables and logs.
  package let directory: String

  /// Creates a work tree under the package's `.build/mutants` directory.
  ///
  /// - Parameter packageRoot: a directory with `Package.swift` and `Sources`.
  package init(packageRoot: String) {
    self.packageRoot = packageRoot
    directory = "\(packageRoot)/.build/mutants"
  }

  package var tree: String { "\(directory)/tree" }

  /// The profile for profile-guided optimization, which is the only binary file in `Sources`.
  private static let profile = "Sources/release.profdata"

  /// Returns the contents of the package's source files, keyed by path.
  package func sources() throws -> [String: String] {
    var sources: [String: String] = [:]
    let below = try FileManager.default.subpathsOfDirectory(atPath: "\(packageRoot)/Sources").map {
      "Sources/\($0)"
    }
    for path in ["Package.swift", "Package.resolved"] + below where path != Self.profile {
      var isDirectory: ObjCBool = false
      guard FileManager.default.fileExists(atPath: "\(packageRoot)/\(path)", isDirectory: &isDirectory),
        !isDirectory.boolValue
      else { continue }
      sources[path] = try String(contentsOfFile: "\(packageRoot)/\(path)", encoding: .utf8)
    }
    return sources
  }

  /// Updates the work tree to contain exactly `files`. Unchanged files are not rewritten, to avoid recompiling
  /// them.
  package func settle(on files: [String: String]) throws {
    let manager = FileManager.default
    try manager.createDirectory(atPath: "\(tree)/Sources", withIntermediateDirectories: true)
    for path in (try? manager.subpathsOfDirectory(atPath: "\(tree)/Sources")) ?? []
    where files["Sources/\(path)"] == nil {
      var isDirectory: ObjCBool = false
      _ = manager.fileExists(atPath: "\(tree)/Sources/\(path)", isDirectory: &isDirectory)
      if !isDirectory.boolValue { try manager.removeItem(atPath: "\(tree)/Sources/\(path)") }
    }
    for (path, text) in files.sorted(by: { $0.key < $1.key }) {
      let destination = "\(tree)/\(path)"
      if (try? String(contentsOfFile: destination, encoding: .utf8)) == text { continue }
      try manager.createDirectory(
        atPath: (destination as NSString).deletingLastPathComponent, withIntermediateDirectories: true)
      try Data(text.utf8).write(to: URL(fileURLWithPath: destination))
    }
    // The manifest refers to these, which must therefore exist. No defect changes them.
    for path in ["Tests", Self.profile]
    where (try? manager.destinationOfSymbolicLink(atPath: "\(tree)/\(path)")) == nil {
      try manager.createSymbolicLink(atPath: "\(tree)/\(path)", withDestinationPath: "\(packageRoot)/\(path)")
    }
  }

  // MARK: Names

  /// The repository directories whose contents cannot affect whether a mutant is detected.
  private static let irrelevantDirectories = [
    "Live", "Library", "Tools", "Reporting/Text", "Reporting/HTML", "Campaigns/Store",
  ]

  /// The name of a mutant's executable. It identifies the patch and the sources to which the patch is applied.
  package static func name(of mutant: Mutant, in sources: [String: String]) -> String {
    // The command line itself detects nondeterminism, so in this case all sources count.
    let comparesItself = mutant.kind == .nondeterminism
    var digest = Digest()
    digest.fold(bytes: Array(mutant.text.utf8))
    for (path, text) in sources.sorted(by: { $0.key < $1.key })
    where path.hasSuffix(".swift")
      && (comparesItself || !irrelevantDirectories.contains { path.hasPrefix("Sources/\($0)/") })
    {
      digest.fold(bytes: Array(path.utf8))
      digest.fold(bytes: Array(text.utf8))
    }
    return "\(mutant.id)-\(digest.hexadecimal.prefix(12))"
  }

  /// Copies the unmodified executable, because the original may be rebuilt while mutants are tested.
  package func copyBaseline(_ program: String) throws -> String {
    let destination = executable(named: "core")
    try FileManager.default.createDirectory(atPath: "\(directory)/bin", withIntermediateDirectories: true)
    try? FileManager.default.removeItem(atPath: destination)
    try FileManager.default.copyItem(atPath: program, toPath: destination)
    return destination
  }

  package func executable(named name: String) -> String { "\(directory)/bin/\(name)" }
}
