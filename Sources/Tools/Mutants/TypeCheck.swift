import FaultlineRun
import FaultlineSystem
import Foundation

/// Checks whether a mutant compiles, without building a program. Only the changed modules are compiled; all others are
/// taken from an earlier build.
package struct TypeCheck: Sendable {
  private let swiftc: String
  /// The directory with the `*.swiftmodule` files of an earlier build.
  private let modules: String
  private let tree: WorkTree

  /// Creates a type checker that reuses previously built modules.
  ///
  /// - Parameter modules: the directory with the modules of a build of the same sources.
  package init(swift: String, tree: WorkTree, modules: String) {
    swiftc = (swift as NSString).deletingLastPathComponent + "/swiftc"
    self.modules = modules
    self.tree = tree
  }

  /// The package name to pass to the compiler. It is the name of the package's directory, with each
  /// non-alphanumeric character replaced by `_`.
  private var package: String {
    String(
      (tree.packageRoot as NSString).lastPathComponent.lowercased().map { $0.isLetter || $0.isNumber ? $0 : "_" })
  }

  /// The compiler's first error; nil if the mutant compiles.
  package func problem(of mutant: Mutant, in sources: [String: String]) throws -> String? {
    let planted = try mutant.planted(in: sources)
    let manager = FileManager.default
    let destination = "\(tree.directory)/check/\(mutant.id)"
    try? manager.removeItem(atPath: destination)
    defer { try? manager.removeItem(atPath: destination) }
    // Modules come before those that import them. Programs are last.
    let order = ["Base/Primitives", "Base/Telemetry", "Base/Node", "Protocols/Raft", "Protocols/RaftHosting"]
    let directories = Set(mutant.paths.map(Self.directory)).sorted {
      (order.firstIndex(of: $0) ?? order.count, $0) < (order.firstIndex(of: $1) ?? order.count, $1)
    }
    for directory in directories {
      let suffix = directory.hasPrefix("Programs/") ? "Program" : ""
      let target = "Faultline\((directory as NSString).lastPathComponent)\(suffix)"
      var files: [String] = []
      for (path, text) in planted.sorted(by: { $0.key < $1.key })
      where path.hasPrefix("Sources/\(directory)/") && path.hasSuffix(".swift") {
        let file = "\(destination)/\(path)"
        try manager.createDirectory(
          atPath: (file as NSString).deletingLastPathComponent, withIntermediateDirectories: true)
        try Data(text.utf8).write(to: URL(fileURLWithPath: file))
        files.append(file)
      }
      // If other modules are changed too, they are compiled against this changed module.
      let module = ["-emit-module", "-emit-module-path", "\(destination)/\(target).swiftmodule"]
      let mode = directories.count > 1 ? module : ["-typecheck"]
      if let problem = try compile(target, files, mode, destination) { return problem }
    }
    return nil
  }

  /// Returns the directory of a file's module relative to `Sources`, such as `Protocols/Raft`.
  private static func directory(of path: String) -> String {
    path.split(separator: "/").dropFirst().prefix(2).joined(separator: "/")
  }

  /// The `-I` options that let the compiler find the module maps of the package's system libraries.
  private var systemLibraries: [String] {
    let sources = "\(tree.packageRoot)/Sources"
    let directories = (try? FileManager.default.subpathsOfDirectory(atPath: sources)) ?? []
    return directories.sorted().map { "\(sources)/\($0)" }
      .filter { FileManager.default.fileExists(atPath: "\($0)/module.modulemap") }.flatMap { ["-I", $0] }
  }

  private func compile(_ target: String, _ files: [String], _ mode: [String], _ destination: String) throws
    -> String?
  {
    let arguments = [
      "-module-name", target, "-parse-as-library", "-package-name", package, "-swift-version", "6",
      "-enable-upcoming-feature", "ExistentialAny", "-I", destination, "-I", modules,
    ]
    let compiler = try ChildProcess([swiftc] + mode + arguments + systemLibraries + files, errors: .output)
    let toolOutput = compiler.rest()
    return compiler.wait().status == 0 ? nil : MutantBuilder.error(in: toolOutput)
  }
}
