import Foundation

/// Persists the state of all mutant hunts as JSON Lines, so that an interrupted command can resume. If a hunt has
/// several lines, the last one holds its current state.
package struct MutantHuntLedger: Sendable {
  private let path: String
  private var states: [String: MutantHunt.State] = [:]

  package struct Unwritable: Error, CustomStringConvertible {
    package let description: String
  }

  /// Reads the file if it exists. Damaged lines, such as a truncated last line, are ignored.
  package init(path: String) {
    self.path = path
    let text = (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
    for line in text.split(separator: "\n") {
      guard let state = try? JSONDecoder().decode(MutantHunt.State.self, from: Data(line.utf8)) else { continue }
      states[state.key] = state
    }
  }

  package subscript(key: String) -> MutantHunt.State? { states[key] }

  package mutating func note(_ state: MutantHunt.State) throws(Unwritable) {
    states[state.key] = state
    do {
      let encoder = JSONEncoder()
      encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
      let line = try encoder.encode(state) + Data("\n".utf8)
      if !FileManager.default.fileExists(atPath: path) { try Data().write(to: URL(fileURLWithPath: path)) }
      let file = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
      defer { try? file.close() }
      try file.seekToEnd()
      try file.write(contentsOf: line)
    } catch {
      throw Unwritable(description: "\(path): cannot write the file")
    }
  }
}
