import ArgumentParser
import FaultlineLanguage
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import Foundation
import Synchronization

/// A scenario and the path from which it was read.
package struct ScenarioFile: Sendable {
  package let path: String
  package let scenario: Scenario
}

extension Scenario {
  /// The points of a sweep have the same notes.
  private static let toldNotes = Mutex<Set<String>>([])

  func tellNotes(_ path: String) { Self.tell(cluster.program.processes?.notes ?? [], path) }

  private static func tell(_ notes: [String], _ path: String) {
    for note in notes.map({ "warning: \(path): \($0.singleLine)\n" }) {
      if Self.toldNotes.withLock({ $0.insert(note).inserted }) { Terminal.tell(note) }
    }
  }

  /// - Throws: `CommandError` with the code 69 if this machine lacks something that the scenario needs.
  func requireMachine(_ path: String) throws {
    tellNotes(path)
    if let obstacle { throw CommandError(.missingTool, "\(path): \(obstacle.singleLine)") }
    Self.tell(cluster.program.processes?.imageNotes ?? [], path)
  }
}

/// Reads the scenarios that the command line names as files and directories. All are read before any of them runs.
package enum ScenarioFiles {
  /// Reads scenarios in order to run them.
  package static func read(_ paths: [String], settings: [String] = []) throws -> [ScenarioFile] {
    let files = try validate(paths, settings: settings)
    for file in files { try file.scenario.requireMachine(file.path) }
    return files
  }

  /// - Throws: `ExitCode` 65, after one error message on standard error for each bad file.
  static func validate(_ paths: [String], settings: [String] = []) throws -> [ScenarioFile] {
    let settings = try Self.settings(settings)
    return try each(paths) { path throws(ScenarioError) in
      let scenario = try ScenarioReader.read(path: path, settings: settings)
      scenario.tellNotes(path)
      return ScenarioFile(path: path, scenario: scenario)
    }
  }

  /// The same with a custom function that reads each file.
  package static func each<File>(_ paths: [String], read: (String) throws(ScenarioError) -> File) throws -> [File] {
    var files: [File] = []
    var failed = false
    for path in paths {
      let inside = yamlFiles(in: path)
      if let inside, inside.isEmpty {
        let others = DirectoryLeftovers(path).map { "; it holds \($0.list)" } ?? ""
        Terminal.complain("\(path): found no *.yaml or *.yml file directly in this directory\(others)")
        failed = true
      }
      for file in inside ?? [path] {
        do {
          files.append(try read(file))
        } catch {
          Terminal.complain("\(error)")
          failed = true
        }
      }
    }
    if failed { throw ExitCode.badInput }
    return files
  }

  /// An installed program has the included scenarios beside itself. They count where there is no directory `scenarios`.
  static func included(_ path: String) -> String {
    guard path.isWithin("scenarios"), !isDirectory("scenarios") else { return path }
    let home = Invocation.executable.deletingLastPathComponent().path
    let places = [path, "../share/faultline/\(path)"].map { absolutePath($0, in: home) }
    return places.first(where: CommandWords.exists) ?? path
  }

  /// Whether a file's name is that of a scenario.
  static func isScenario(_ path: String) -> Bool {
    let name = path.lowercased()
    return name.hasSuffix(".yaml") || name.hasSuffix(".yml")
  }

  /// The scenarios directly in a directory, sorted by name; nil if `path` is no directory.
  package static func yamlFiles(in path: String) -> [String]? {
    guard isDirectory(path) else { return nil }
    let names = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
    return names.filter { isScenario($0) && !$0.hasPrefix(".") }.sorted().map { path.appendingPath($0) }
  }

  package static func isDirectory(_ path: String) -> Bool {
    var isDirectory: ObjCBool = false
    return FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && isDirectory.boolValue
  }

  /// Lists on standard error what looks like a scenario in the given directories but is not read. Otherwise a CI job could
  /// pass because it runs fewer scenarios than its author believes.
  package static func tellLeftovers(in paths: [String]) {
    for path in paths where isDirectory(path) {
      if let leftovers = DirectoryLeftovers(path) { Terminal.tell("\(path): not included: \(leftovers.list)\n") }
    }
  }

  /// `key=value`.
  package static func settings(_ texts: [String]) throws -> [(key: String, value: String)] {
    try texts.map { text in
      guard let equals = text.firstIndex(of: "="), equals != text.startIndex else {
        throw ValidationError("--set takes KEY=VALUE, such as cluster.nodes=7; found '\(text)'")
      }
      return (String(text[..<equals]), String(text[text.index(after: equals)...]))
    }
  }
}

/// What a directory contains besides the scenarios that are read from it: subdirectories with scenarios, and files that look
/// like scenarios.
struct DirectoryLeftovers {
  /// `the directory rounds (3 scenarios), old.yaml.txt`
  let list: String

  /// The maximum number of entries that are examined below each subdirectory, so that it does not search a whole disk.
  private static let mostEntries = 2_000

  /// - Returns: nil if there is nothing of the kind.
  init?(_ path: String) {
    var found: [String] = []
    for name in ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).sorted() {
      let inside = path.appendingPath(name)
      if ScenarioFiles.isDirectory(inside) {
        guard !name.hasPrefix(".") else { continue }
        let count = Self.scenarios(below: inside)
        if count > 0 { found.append("the directory \(name) (\(count) scenario\(count == 1 ? "" : "s"))") }
      } else if name.hasPrefix(".") ? ScenarioFiles.isScenario(name) : Self.looksLikeScenario(name, inside) {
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
    for _ in 0..<mostEntries {
      guard let entry = entries.nextObject() as? String else { break }
      let name = (entry as NSString).lastPathComponent
      if name.hasPrefix(".") {
        entries.skipDescendants()
        continue
      }
      // The directory of a run contains a copy of its scenario, which is not meant to be run as a test.
      let tape = directory.appendingPath((entry as NSString).deletingLastPathComponent).appendingPath("tape.jsonl")
      if ScenarioFiles.isScenario(name), !FileManager.default.fileExists(atPath: tape) { count += 1 }
    }
    return count
  }

  /// Whether a file looks like a scenario: `old.yaml.txt`, `old.yaml~`, or a file of any name that begins like a
  /// scenario.
  private static func looksLikeScenario(_ name: String, _ path: String) -> Bool {
    guard !ScenarioFiles.isScenario(name) else { return false }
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
  fileprivate func appendingPath(_ name: String) -> String { hasSuffix("/") ? self + name : self + "/" + name }
}
