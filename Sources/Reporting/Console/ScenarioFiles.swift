import FaultlineConfiguration
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// A scenario and the path from which it was read.
package struct ScenarioFile: Sendable {
  package let path: String
  package let scenario: Scenario

  package init(path: String, scenario: Scenario) {
    self.path = path
    self.scenario = scenario
  }
}

extension Scenario {
  package func printWarnings(_ path: String) {
    Self.warn(cluster.program.settings.notes(lasting: duration) + [changedVariablesNote].compactMap(\.self), path)
  }

  private static func warn(_ notes: [String], _ path: String) {
    for note in notes { Terminal.warnOnce("\(path): \(note)") }
  }

  /// Prints the scenario's warnings, and throws `CommandError` (exit code 69) if the host lacks a prerequisite.
  package func requireHostSupport(_ path: String) throws {
    printWarnings(path)
    if let unmetRequirement { throw CommandError(.missingTool, "\(path): \(unmetRequirement.singleLine)") }
    Self.warn(cluster.program.processes?.imageNotes ?? [], path)
  }
}

/// Loads the scenario files and directories given on the command line. All are loaded before any of them runs.
package enum ScenarioFiles {
  /// The name of the file that lists the findings of the scenarios beside it.
  package static let findingsName = "findings.yaml"
  /// Stands for the scenario of a test command that is given without one.
  package static let withoutServers = "the test command"
  private static let textWithoutServers =
    "{faultline: 1, name: tests, duration: 1s, cluster: {nodes: 1, program: server, server: {threads: random}}}"

  /// Throws if two scenarios have the same name, because results are stored by name.
  package static func requireUniqueNames(_ files: [ScenarioFile]) throws {
    var paths: [String: String] = [:]
    for file in files {
      guard let other = paths.updateValue(file.path, forKey: file.scenario.name) else { continue }
      throw CommandError(
        .badInput,
        "\(file.path): the name '\(file.scenario.name)' is also used by \(other); give each scenario a unique name")
    }
  }

  /// Reads scenarios and checks that the host can run them.
  package static func read(_ paths: [String], settings: [String] = []) throws -> [ScenarioFile] {
    let files = try validate(paths, settings: settings)
    for file in files { try file.scenario.requireHostSupport(file.path) }
    return files
  }

  /// Parses and validates scenarios. If any are invalid, prints an error for each and throws `ExitStatus.badInput`.
  package static func validate(_ paths: [String], settings: [String] = []) throws -> [ScenarioFile] {
    let settings = try Self.settings(settings)
    return try each(paths) { path throws(ScenarioError) in
      let scenario =
        path == withoutServers
        ? try ScenarioReader.read(text: textWithoutServers, file: path, settings: settings)
        : try ScenarioReader.read(path: path, settings: settings)
      scenario.printWarnings(path)
      return ScenarioFile(path: path, scenario: scenario)
    }
  }

  /// Expands directories and calls `read` on each scenario file. If any call fails, prints all the errors and
  /// throws `ExitStatus.badInput`.
  package static func each<File>(_ paths: [String], read: (String) throws(ScenarioError) -> File) throws -> [File] {
    var files: [File] = []
    var failed = false
    for path in paths {
      let inside = yamlFiles(in: path)
      if let inside, inside.isEmpty {
        let others = SkippedEntries(path).map { "; it contains \($0.list)" } ?? ""
        Terminal.logError("\(path): found no *.yaml or *.yml file directly in this directory\(others)")
        failed = true
      }
      for file in inside ?? [path] {
        do {
          files.append(try read(file))
        } catch {
          Terminal.logError("\(error)")
          failed = true
        }
      }
    }
    if failed { throw ExitStatus.badInput }
    return files
  }

  /// Resolves a `scenarios/…` path to the copy installed with the executable, unless `./scenarios` exists.
  package static func included(_ path: String) -> String {
    guard path.isWithin("scenarios"), !"scenarios".isDirectory else { return path }
    let home = Invocation.executable.deletingLastPathComponent().path
    let candidates = [path, "../share/faultline/\(path)"].map { absolutePath($0, in: home) }
    return candidates.first(where: CommandResolver.exists) ?? path
  }

  /// Whether a path on the command line names a scenario or a Compose file, rather than a directory.
  ///
  /// The name alone decides. An untrusted project could otherwise make its `compose.yaml` a directory of scenarios or a
  /// stored run, and both are trusted.
  package static func isScenario(_ path: String) -> Bool { path.hasYAMLExtension || path.hasComposeName }

  /// Returns the scenario files directly in a directory, sorted by name, or nil if `path` does not name a directory.
  package static func yamlFiles(in path: String) -> [String]? {
    guard path.isDirectory, !isScenario(path) else { return nil }
    let names = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
    return names.filter { $0.hasYAMLExtension && !$0.hasPrefix(".") && $0 != findingsName }.sorted().map {
      path.appendingPath($0)
    }
  }

  /// Warns about skipped directory entries that look like scenarios, so that a CI job does not silently run fewer
  /// scenarios than intended.
  package static func warnAboutSkippedEntries(in paths: [String]) {
    for path in paths where yamlFiles(in: path) != nil {
      if let skipped = SkippedEntries(path) { Terminal.log("\(path): not included: \(skipped.list)\n") }
    }
  }

  /// Parses `--set` arguments of the form `key=value`.
  package static func settings(_ texts: [String]) throws -> [(key: String, value: String)] {
    try texts.map { text in
      // As a `Character`, the sign could merge with its neighbor, and a sign inside the value would end the key.
      let scalars = text.unicodeScalars
      guard let equals = scalars.firstIndex(of: "="), equals != scalars.startIndex else {
        throw CommandError(.usage, "--set takes KEY=VALUE, such as cluster.nodes=7; found '\(text)'")
      }
      return (String(scalars[..<equals]), String(scalars[equals...].dropFirst()))
    }
  }
}

/// The entries of a scenario directory that are not run, although a user might expect them to be: subdirectories
/// that contain scenarios, and skipped files that look like scenarios.
struct SkippedEntries {
  /// A description of the skipped directory entries, such as `the directory rounds (3 scenarios), old.yaml.txt`.
  let list: String

  /// The maximum number of entries scanned in each subdirectory, to avoid walking a whole disk.
  private static let maxEntries = 2_000

  /// Scans a directory. Returns nil if nothing is skipped.
  init?(_ path: String) {
    var found: [String] = []
    for name in ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).sorted() {
      let inside = path.appendingPath(name)
      if inside.isDirectory {
        guard !name.hasPrefix(".") else { continue }
        let count = Self.scenarios(below: inside)
        if count > 0 { found.append("the directory \(name) (\(count) scenario\(count == 1 ? "" : "s"))") }
      } else if name.hasPrefix(".") ? name.hasYAMLExtension : Self.looksLikeScenario(name, inside) {
        found.append(name)
      }
    }
    guard !found.isEmpty else { return nil }
    let rest = found.count - 8
    list = found.prefix(8).joined(separator: ", ") + (rest > 0 ? " and \(rest) more" : "")
  }

  private static func scenarios(below directory: String) -> Int {
    guard let entries = FileManager.default.enumerator(atPath: directory) else { return 0 }
    var count = 0
    for _ in 0..<maxEntries {
      guard let entry = entries.nextObject() as? String else { break }
      let name = (entry as NSString).lastPathComponent
      if name.hasPrefix(".") {
        entries.skipDescendants()
        continue
      }
      // The directory of a run contains a copy of its scenario, which is not meant to be run as a test.
      let tape = directory.appendingPath((entry as NSString).deletingLastPathComponent).appendingPath("tape.jsonl")
      if name.hasYAMLExtension, !FileManager.default.fileExists(atPath: tape) { count += 1 }
    }
    return count
  }

  /// Returns true if a file without a YAML extension appears to be a scenario, judging by its name (`old.yaml.txt`,
  /// `old.yaml~`) or its first lines.
  private static func looksLikeScenario(_ name: String, _ path: String) -> Bool {
    guard !name.hasYAMLExtension else { return false }
    if name.lowercased().contains(".yaml") || name.lowercased().contains(".yml") { return true }
    // Only regular files are read, because reading from a pipe could block.
    let type = (try? FileManager.default.attributesOfItem(atPath: path))?[.type] as? FileAttributeType
    guard type == .typeRegular, let file = FileHandle(forReadingAtPath: path),
      let start = try? file.read(upToCount: 1_024)
    else { return false }
    let lines = String(decoding: start, as: UTF8.self).split(whereSeparator: \.isNewline)
    let first = lines.first { !$0.hasPrefix("#") && !$0.hasPrefix("---") }
    return first.map { $0.hasPrefix("faultline:") || $0.hasPrefix("{\"faultline\"") } ?? false
  }
}

extension String {
  fileprivate var hasYAMLExtension: Bool { [".yaml", ".yml"].contains(where: lowercased().hasSuffix) }

  fileprivate func appendingPath(_ name: String) -> String { hasSuffix("/") ? self + name : self + "/" + name }
}
