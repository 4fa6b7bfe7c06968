import FaultlineSQL
import FaultlineText
import Foundation

/// The inputs that stored results depend on. The results are valid for any system under test with the same inputs.
///
/// Inputs are added as runs access more files. Paths are relative to the scenario's directory, except for installed
/// software.
package struct SystemVersion: Equatable, Sendable {
  package struct Listing: Equatable, Sendable {
    package let names: Set<String>
    /// The names of the files that Faultline commands write. These files are ignored when directory listings are
    /// compared.
    package let outputs: Set<String>

    package init(names: Set<String>, outputs: Set<String>) {
      self.names = names.subtracting(outputs)
      self.outputs = outputs
    }

    /// Returns the file names that occur in only one of the two directory listings, ignoring the output files of
    /// commands.
    package func differences(from other: Listing) -> [String] {
      names.symmetricDifference(other.names).subtracting(outputs).subtracting(other.outputs).sorted()
    }
  }

  /// The hashes of non-file inputs, keyed by a description such as `a container image`.
  package var values: [String: String] = [:]
  /// The fingerprint of each input file, keyed by path. Includes paths that were looked up but did not exist.
  package var files: [String: String] = [:]
  package var listings: [String: Listing] = [:]

  package init() {}

  package var isEmpty: Bool { values.isEmpty && files.isEmpty && listings.isEmpty }

  /// Describes the inputs that differ from `other`, such as `store.py has changed`. Returns nil if none differ.
  package func change(from other: SystemVersion) -> String? {
    func differing(_ one: [String: String], _ other: [String: String]) -> [String] {
      one.filter { other[$0.key] ?? $0.value != $0.value }.map(\.key)
    }
    var paths = Set(differing(files, other.files))
    for (path, listing) in listings {
      let names = other.listings[path]?.differences(from: listing) ?? []
      paths.formUnion(names.map { path == "." ? $0 : "\(path)/\($0)" })
    }
    let changed = paths.sorted() + differing(values, other.values).sorted()
    guard !changed.isEmpty else { return nil }
    let shown = changed.prefix(Self.maximumNamedChanges)
    let rest = changed.count > shown.count ? " and \(changed.count - shown.count) more" : ""
    return "\(shown.joined(separator: ", ").sanitizedLine)\(rest) \(changed.count == 1 ? "has" : "have") changed"
  }

  private static let maximumNamedChanges = 5

  /// Adds the inputs recorded in `other`. Inputs present in both versions must be identical.
  package mutating func merge(_ other: SystemVersion) {
    values.merge(other.values) { own, _ in own }
    files.merge(other.files) { own, _ in own }
    listings.merge(other.listings) { Listing(names: $0.names, outputs: $0.outputs.union($1.outputs)) }
  }
}

extension ResultSet {
  static func versionKey(_ scenario: String) -> String { "inputs of \(scenario)" }

  /// Returns the stored version of a scenario's system under test, or nil if none is stored. Scenarios without real
  /// processes have no stored version.
  package func version(of scenario: String) throws(ResultError) -> SystemVersion? {
    try read { database in
      let text = try database.first(
        String.self, "SELECT value FROM info WHERE name = ?", [Self.versionKey(scenario)])
      guard let text else { return nil }
      guard let version = try? JSONDecoder().decode(InputsRecord.self, from: Data(text.utf8)).version else {
        throw DatabaseError(damage: "the list of input files cannot be read")
      }
      return version
    }
  }

  package func store(_ version: SystemVersion, of scenario: String) throws(ResultError) {
    try write { database in
      let encoder = JSONEncoder()
      encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
      let text = String(decoding: try encoder.encode(InputsRecord(version)), as: UTF8.self)
      try database.execute("INSERT OR REPLACE INTO info VALUES (?, ?)", [Self.versionKey(scenario), text])
    }
  }

  /// Deletes a scenario with its runs, its seeds and its system version. Its notes are kept.
  package func forget(_ scenario: String) throws(ResultError) {
    try write { database in
      for table in ["runs", "points"] {
        try database.execute(
          "DELETE FROM \(table) WHERE set_id IN (SELECT id FROM sets WHERE scenario = ?)", [scenario])
      }
      try database.execute("DELETE FROM sets WHERE scenario = ?", [scenario])
      try database.execute(
        "DELETE FROM info WHERE name IN (?, ?)", [Self.versionKey(scenario), Self.key(scenario)])
    }
  }
}
