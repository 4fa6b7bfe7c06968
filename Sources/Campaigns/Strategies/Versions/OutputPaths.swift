import FaultlineProcesses
import FaultlineStore
import FaultlineSystem
import Foundation

/// Distinguishes Faultline's results, reports and logs from a program's input files.
///
/// This is needed because Python lists the directory that contains its script, which makes that directory an input.
/// Writing results there would otherwise count as an input change and invalidate those same results.
struct OutputPaths {
  private static let logSuffixes = [".log", ".out", ".err"]
  private static let resultKinds: Set = ["runs", "hunts", "sweeps", "crashes"]
  private static let resultNames: Set = [
    "failures", "parts", "slurm", "report.html", "report.json", "summary.md", "findings.yaml",
  ]
  private static let resultPrefixes = [
    "results.sqlite", ".results.sqlite", "finding-", "inconclusive-", "unreached-",
  ]
  /// The tool directories that are ignored when a directory listing is recorded as an input. This is safe because
  /// programs open these directories by name, and such accesses are tracked separately.
  private static let toolDirectories: Set = [".git", "__pycache__"]
  private static let maximumDepth = 4
  private static let junitHeaderSize = 256

  /// The output paths of this command, including any files to which standard output and error are redirected.
  private let named: Set<String>
  /// The scenario's directory and the working directory. Users commonly write log files to these directories.
  private let projectDirectories: Set<String>

  init(_ paths: [String], scenarioDirectory: String) {
    func spellings(_ path: String) -> [String] {
      [absolutePath(path, in: ""), resolvedPath(path)].compactMap(\.self)
    }
    let streams = [1, 2].compactMap {
      try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)")
    }
    named = Set((paths + streams.filter { $0.hasPrefix("/") }).flatMap(spellings))
    projectDirectories = Set([scenarioDirectory, "."].flatMap(spellings))
  }

  /// Returns true if the path is one of Faultline's own outputs. Outputs never count as scenario inputs, even if a
  /// program reads them.
  func contains(_ path: String) -> Bool {
    if named.contains(path) { return !HostFile(path).isDirectory }
    var directory = ""
    for name in path.pathParts {
      if isResult(name, in: directory) { return true }
      directory += "/" + name
    }
    return false
  }

  /// Returns a directory listing that omits results, logs and tool directories, because they are not program
  /// inputs.
  func listing(of directory: String, names: [String]) -> SystemVersion.Listing {
    let isProject = projectDirectories.contains(directory)
    let outputs = names.filter { named.contains("\(directory)/\($0)") && contains("\(directory)/\($0)") }
    let inputs = names.filter { !isIgnored($0, in: directory, isProject: isProject, depth: 0) }
    return SystemVersion.Listing(names: Set(inputs), outputs: Set(outputs))
  }

  private func isIgnored(_ name: String, in directory: String, isProject: Bool, depth: Int) -> Bool {
    if Self.toolDirectories.contains(name) || isResult(name, in: directory) { return true }
    let path = "\(directory)/\(name)"
    let file = HostFile(path)
    guard file.isDirectory else {
      if named.contains(path) { return true }
      guard isProject else { return false }
      let header = name.hasSuffix(".xml") ? file.prefix(Self.junitHeaderSize) : []
      return Self.logSuffixes.contains(where: name.hasSuffix)
        || String(decoding: header, as: UTF8.self).contains("<testsuite")
    }
    guard depth < Self.maximumDepth, isProject || named.contains(where: { $0.isWithin(path) }) else { return false }
    return FileTree.names(in: path).allSatisfy { isIgnored($0, in: path, isProject: true, depth: depth + 1) }
  }

  private func isResult(_ name: String, in directory: String) -> Bool {
    if name.hasPrefix(OutputManifest.hiddenPrefix) { return true }
    if Self.resultKinds.contains(name) { return directory.hasSuffix("/results") }
    guard Self.resultNames.contains(name) || Self.resultPrefixes.contains(where: name.hasPrefix) else {
      return false
    }
    return named.contains(directory) || ResultSet.hasFile(in: directory)
  }
}
