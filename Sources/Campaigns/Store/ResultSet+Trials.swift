import FaultlinePrimitives
import FaultlineSQL
import Foundation

/// The parts of a store that only `hunt` and `crashes` use: a record for each run in the table `trials`, and notes
/// that outlast the runs in the table `info`. Both are JSON with a checksum, so that readers can trust each field.
extension ResultSet {
  /// The command whose results a store holds. `run` stores its results as a sweep.
  package enum Kind: String, Sendable { case sweep, hunt, crashes }

  private static let checksumLength = 8

  package func kind() throws(ResultError) -> Kind { try read(Self.kind) }

  static func kind(_ database: Database) throws -> Kind {
    guard let name = try database.first(String.self, "SELECT value FROM info WHERE name = 'kind'") else {
      return .sweep
    }
    guard let kind = Kind(rawValue: name) else { throw DatabaseError(damage: "found an unknown kind of campaign") }
    return kind
  }

  package static func encoded(_ value: some Encodable) throws -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    let json = try encoder.encode(value)
    return checksum(of: json) + String(decoding: json, as: UTF8.self)
  }

  private static func decoded<Value: Decodable>(_ text: String, _ what: String) throws -> Value {
    let json = Data(text.utf8.dropFirst(checksumLength))
    guard text.hasPrefix(checksum(of: json)), let value = try? JSONDecoder().decode(Value.self, from: json) else {
      throw DatabaseError(damage: "\(what) cannot be read")
    }
    return value
  }

  private static func checksum(of data: Data) -> String {
    var digest = Digest()
    digest.fold(bytes: Array(data))
    return String(digest.hexadecimal.prefix(checksumLength))
  }

  /// Returns the records of a scenario's runs, ordered by number.
  package func trials<Record: Decodable>(_: Record.Type, of scenario: String) throws(ResultError) -> [(
    number: Int, sentence: String, record: Record
  )] {
    try read { database in
      try database.map(
        """
        SELECT seed, sentence, record FROM runs JOIN sets ON sets.id = set_id LEFT JOIN trials ON run = runs.id
        WHERE scenario = ? ORDER BY seed
        """, [scenario]
      ) { ($0[0], $0[1], try Self.decoded($0[2], "the record of run \($0[0] as Int)")) }
    }
  }

  /// Returns the number of a scenario's runs that reached each rare event or assertion.
  package func marks(of scenario: String) throws(ResultError) -> [String: Int] {
    let query = """
      SELECT name, sum(count > 0) FROM marks JOIN runs ON run = runs.id JOIN sets ON sets.id = set_id
      WHERE scenario = ? GROUP BY name
      """
    return try read { Dictionary(try $0.map(query, [scenario]) { ($0[0], $0[1]) }, uniquingKeysWith: +) }
  }

  /// Returns the notes of a category, for one scenario or for all.
  package func notes<Note: Decodable>(_: Note.Type, _ category: String, of scenario: String?) throws(ResultError)
    -> [Note]
  {
    let prefix = "note \(category) " + (scenario.map { $0 + " " } ?? "")
    return try read { database in
      try database.map("SELECT name, value FROM info WHERE instr(name, ?) = 1 ORDER BY name", [prefix]) {
        try Self.decoded($0[1], "the \($0[0] as String)")
      }
    }
  }

  /// Adds or replaces notes in one transaction.
  package func store(notes: [(category: String, name: String, value: any Encodable)], of scenario: String)
    throws(ResultError)
  {
    try write { database in
      for (category, name, value) in notes {
        try database.execute(
          "INSERT OR REPLACE INTO info VALUES (?, ?)",
          ["note \(category) \(scenario) \(name)", try Self.encoded(value)])
      }
    }
  }
}
