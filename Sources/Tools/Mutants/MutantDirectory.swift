import Foundation

/// Loads mutants from a directory of patch files.
package enum MutantDirectory {
  /// Reads all mutants, sorted by their ids. Errors are thrown only after all patches have been read.
  ///
  /// - Parameter only: the ids of the mutants to read; all if empty.
  /// - Throws: all errors that were found.
  package static func read(_ directory: String, only: [String] = []) throws(ReadErrors) -> [Mutant] {
    var problems: [any Error] = []
    var mutants: [Mutant] = []
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    let patches = names.filter { $0.hasSuffix(".patch") && !$0.hasPrefix(".") }.sorted()
    if patches.isEmpty {
      throw ReadErrors(all: [
        MutantError("\(directory): found no *.patch files; expected at least one")
      ])
    }
    let ids = patches.map { String($0.dropLast(".patch".count)) }
    for id in only where !ids.contains(id) {
      problems.append(
        MutantError("\(directory): found no \(id).patch; expected one of \(ids.joined(separator: ", "))"))
    }
    for (id, name) in zip(ids, patches) where only.isEmpty || only.contains(id) {
      let path = "\(directory)/\(name)"
      guard let text = try? String(contentsOfFile: path, encoding: .utf8) else {
        problems.append(MutantError("\(path): cannot be read as text"))
        continue
      }
      do { mutants.append(try Mutant(text, path: path)) } catch { problems.append(error) }
    }
    if !problems.isEmpty { throw ReadErrors(all: problems) }
    return mutants
  }

  package struct ReadErrors: Error, CustomStringConvertible {
    package let all: [any Error]

    package var description: String { all.map { "\($0)" }.joined(separator: "\n") }
  }
}
