import FaultlineRun
import FaultlineSystem
import Foundation

/// A known defect for mutation testing: the patch that introduces it, with a description and its origin.
package struct Mutant: Sendable {
  package enum Kind: String, Hashable, Sendable, CaseIterable {
    /// The cluster violates a safety property.
    case safety
    /// The defect never violates safety, but makes the cluster stall or become unstable.
    case liveness
    /// Two runs with the same seed differ.
    case nondeterminism
  }

  /// The name of the patch file, without its extension.
  package let id: String
  package let sentence: String
  /// Where the defect was found, such as an issue of another project: `Xraft#33`.
  package let source: String
  package let kind: Kind
  /// The fault that exposes the defect.
  package let fault: String?
  /// The checks that are expected to detect the defect.
  package let oracle: String?
  package let path: String
  /// The text of the whole patch: `key: value` lines, followed by a unified diff.
  package let text: String

  /// The program without a defect, built in the same way as the mutants.
  package static let none = Mutant(id: "core", kind: .safety, header: [:], path: "", text: "")

  private init(id: String, kind: Kind, header: [String: String], path: String, text: String) {
    self.id = id
    self.kind = kind
    sentence = header["sentence"] ?? ""
    source = header["source"] ?? ""
    fault = header["fault"]
    oracle = header["oracle"]
    self.path = path
    self.text = text
  }

  /// Parses a mutant from the text of its patch file.
  ///
  /// - Parameter path: the path of the patch file, whose name must be `<id>.patch`.
  package init(_ text: String, path: String) throws(MutantError) {
    let required = ["id", "sentence", "source", "kind"]
    let optional = ["fault", "oracle"]
    var header: [String: String] = [:]
    for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated()
    where !line.isEmpty {
      if line.hasPrefix("--- ") { break }
      let key = String(line.prefix { $0 != ":" })
      guard (required + optional).contains(key), line.dropFirst(key.count).hasPrefix(": "), header[key] == nil
      else {
        let keys = (required + optional).joined(separator: ", ")
        throw MutantError(
          "\(path):\(index + 1): found '\(line)'; expected 'key: value' with an unused key from \(keys)")
      }
      header[key] = String(line.dropFirst(key.count + 2))
    }
    if let missing = required.first(where: { header[$0]?.isEmpty ?? true }) {
      throw MutantError("\(path): found no '\(missing)'; expected a line '\(missing): …' before the diff")
    }
    guard let id = header["id"], path.hasSuffix("/\(id).patch") else {
      throw MutantError("\(path): found the id '\(header["id"]!)'; expected it to match the file name")
    }
    guard let kind = Kind(rawValue: header["kind"]!) else {
      throw MutantError(
        "\(path): found the kind '\(header["kind"]!)'; expected safety, liveness or nondeterminism")
    }
    self.init(id: id, kind: kind, header: header, path: path, text: text)
    guard !paths.isEmpty, paths.allSatisfy({ $0.hasPrefix("Sources/") }) else {
      throw MutantError("\(path): found no change to a source file; expected a unified diff with '+++ b/Sources/…'")
    }
  }

  /// The files that the patch changes, relative to the package's directory.
  package var paths: [String] {
    text.split(separator: "\n").filter { $0.hasPrefix("+++ b/") }.map {
      String($0.dropFirst(6).prefix { $0 != "\t" })
    }
  }

  /// The sources with the patch applied by `git`.
  ///
  /// - Throws: the error message from `git` if the patch does not apply.
  package func planted(in sources: [String: String]) throws -> [String: String] {
    // The program without a defect has no patch, and `git` rejects an empty one.
    guard !text.isEmpty else { return sources }
    let manager = FileManager.default
    let directory = manager.temporaryDirectory.appendingPathComponent("faultline-patch-\(UUID().uuidString)")
    defer { try? manager.removeItem(at: directory) }
    var files = ["patch": text]
    for path in paths { files[path] = sources[path] }
    for (path, text) in files {
      let file = directory.appendingPathComponent(path)
      try manager.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
      try Data(text.utf8).write(to: file)
    }
    // Prevent `git` from applying the patch to an enclosing repository.
    let git = try ChildProcess(
      ["/usr/bin/env", "git", "-C", directory.path, "apply", "patch"], errors: .output,
      environment: ["GIT_CEILING_DIRECTORIES": directory.deletingLastPathComponent().path, "GIT_DIR": nil])
    let toolOutput = git.rest()
    guard git.wait().status == 0 else {
      let reason = toolOutput.prefix { $0 != "\n" }.trimmingPrefix("error: ")
      throw MutantError("\(path): \(reason); update the patch so that it applies to the sources")
    }
    var planted = sources
    for path in paths {
      planted[path] = try String(contentsOf: directory.appendingPathComponent(path), encoding: .utf8)
    }
    return planted
  }
}

/// An error from reading, building or running a mutant.
package struct MutantError: Error, CustomStringConvertible {
  package let description: String

  init(_ description: String) { self.description = description }
}
