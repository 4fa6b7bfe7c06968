import FaultlineSQL

/// The runs of a scenario that another Faultline has made. They stay in the store, under the name `SCENARIO@VERSION`,
/// but are no evidence for a new verdict.
package struct EarlierRuns {
  /// No scenario has this character in its name.
  static let separator: String = "@"

  private let results: ResultSet
  private let scenario: String

  package init(of scenario: String, in results: ResultSet) {
    self.results = results
    self.scenario = scenario
  }

  package func count() throws(ResultError) -> Int {
    let query = "SELECT count(*) FROM runs JOIN sets ON sets.id = set_id WHERE instr(scenario, ?) = 1"
    return try results.read { try $0.first(Int.self, query, [scenario + Self.separator]) ?? 0 }
  }

  /// Moves the scenario's present runs here, so that it can begin again. Its notes stay with the scenario.
  package func addPresentRuns(of version: String) throws(ResultError) {
    let taken = Set(try results.allSets().map(\.set.scenario))
    let preferred = scenario + Self.separator + version
    let names = [preferred] + (2...taken.count + 2).map { "\(preferred)#\($0)" }
    let name = names.first { !taken.contains($0) } ?? preferred
    try results.write { database in
      try ResultSchema.upgrade(database)
      try database.execute("UPDATE sets SET scenario = ? WHERE scenario = ?", [name, scenario])
      for key in [ResultSet.key, ResultSet.versionKey] {
        try database.execute("UPDATE OR REPLACE info SET name = ? WHERE name = ?", [key(name), key(scenario)])
      }
    }
  }
}
