import FaultlineOutcomes
import FaultlineSQL
import FaultlineStore
import FaultlineStrategies
import Foundation
import Testing

/// Each file in `Tests/Fixtures/Shapes` belongs to one version of a format, and never changes. To change a stored record,
/// increase its format's version, add the new shape and a fixture, and keep the older ones readable.
@Suite("Shapes of stored records")
struct StoredShapeTests {
  private static func expect(_ shape: [String], isThatOf name: String) throws {
    let directory = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../../Fixtures/Shapes")
      .standardized
    let recorded = try? String(contentsOf: directory.appendingPathComponent("\(name).txt"), encoding: .utf8)
    let found = shape.map { $0 + "\n" }.joined()
    #expect(found == recorded, "a new shape needs a new version; this is not that of \(name):\n\(found)")
  }

  @Test("A result store has the tables and records of its version")
  func resultStore() throws {
    try StoreTests.within { directory in
      let path = try ResultSet.openOrCreate(directory, kind: .hunt).path
      let (version, tables) = try DatabaseFile(path).read { database in
        (
          try database.first(Int.self, "PRAGMA user_version") ?? 0,
          try database.map("SELECT sql FROM sqlite_master WHERE sql NOT NULL ORDER BY name") { $0[0] as String }
        )
      }
      let records: [(String, any Decodable.Type)] = [
        ("run", RunEntry.self), ("finding", FindingEntry.self), ("plan", PlanEntry.self),
        ("baseline", BaselineEntry.self), ("inputs", InputsRecord.self),
      ]
      try Self.expect(
        tables + records.flatMap { try ShapeProbe.fields(of: $1, named: $0) }, isThatOf: "store-\(version)")
    }
  }

  @Test("The summary of a run has the fields of its version")
  func summary() throws {
    try Self.expect(ShapeProbe.fields(of: RunSummary.self, named: "summary"), isThatOf: "run-\(RunSummary.format)")
  }
}
