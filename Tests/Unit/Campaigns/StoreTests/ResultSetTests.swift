import FaultlineStore
import FaultlineText
import Foundation
import Testing

@Suite("Result sets")
struct ResultSetTests {
  @Test("A result set does not depend on the order in which runs were added")
  func order() throws {
    try Sets.within { (directory: String) throws -> Void in
      let one = try Sets.make("\(directory)/one")
      let other = try Sets.make("\(directory)/other", reversed: true)
      #expect(try Sets.export(one) == Sets.export(other))
      #expect(try one.summary() == other.summary())
      #expect(try ResultsJSON.line(one.summary()) == ResultsJSON.line(other.summary()))
    }
  }

  @Test("Seeds between the requested ranges do not count as missing, even in a merged set")
  func gaps() throws {
    try Sets.within { (directory: String) throws -> Void in
      var plan = Sets.plan(points: ["cluster.nodes=3"])
      for (name, ranges) in [("a", [1...10, 51...60, 11...12]), ("b", [20...29])]
        as [(String, [ClosedRange<Int64>])]
      {
        for range in ranges {
          plan.seeds = range
          try Sets.make("\(directory)/\(name)", plan)
        }
      }
      #expect(try ResultSet.open("\(directory)/a").summary().requested == 22)
      let whole = try ResultSet.merge(
        ["a", "b"].map { try ResultSet.open("\(directory)/\($0)") }, into: "\(directory)/whole"
      ).summary()
      #expect(whole.requested == 32 && whole.runs == 32)
    }
  }

  @Test("A summary counts verdicts and groups failures, each group with a command to replay it")
  func summary() throws {
    try Sets.within { (directory: String) throws -> Void in
      let summary = try Sets.make("\(directory)/a").summary()
      #expect(summary.points.map(\.settings) == ["cluster.nodes=3", "cluster.nodes=5"])
      #expect(summary.runs == 80 && summary.requested == 80)
      #expect(summary.verdicts == [.violation: 10, .pass: 70])
      #expect(summary.exitCode == 1)
      #expect(summary.groups.count == 1)
      #expect(summary.groups[0].seeds == 10 && summary.groups[0].seed == 7)
      #expect(summary.groups[0].replay == "./faultline run storm.yaml --set 'cluster.nodes=3' --seed 7")
      let point = summary.points[0]
      #expect(point.marks.map(\.seen) == [20])
      #expect(point.expectations.map(\.violated) == [5])
      let names = point.figures.map { "\($0.measure).\($0.statistic)" }
      #expect(names.contains("client_latency.p99") && names.contains("leader_changes.value"))
      let changes = try #require(point.figures.first { $0.measure == "leader_changes" })
      // 13 seeds with 1, 14 with 2, 13 with 3.
      #expect(
        changes[.mean].value == 2 && changes[.p50].value == 2 && changes[.max].value == 3 && changes.runs == 40)
    }
  }

  @Test(
    "Merging shards in any order gives the same bytes as one complete sweep", arguments: [[0, 1, 2], [2, 0, 1]])
  func merge(order: [Int]) throws {
    try Sets.within { (directory: String) throws -> Void in
      let whole = try Sets.make("\(directory)/whole")
      for part in 0..<3 { try Sets.make("\(directory)/\(part)") { seed, point in (Int(seed) + point) % 3 == part } }
      let merged = try ResultSet.merge(
        order.map { try ResultSet.open("\(directory)/\($0)") }, into: "\(directory)/merged")
      #expect(try Sets.export(merged) == Sets.export(whole))
      #expect(try merged.summary() == whole.summary())
      #expect(try FileManager.default.contentsOfDirectory(atPath: "\(directory)/merged") == ["results.sqlite"])
    }
  }

  @Test("Merging shards that share a seed fails, names the seed and leaves no files")
  func overlap() throws {
    try Sets.within { (directory: String) throws -> Void in
      try Sets.make("\(directory)/a") { seed, _ in seed <= 20 }
      try Sets.make("\(directory)/b") { seed, point in seed >= 20 && point == 1 }
      let error = #expect(throws: ResultError.self) {
        try ResultSet.merge(["a", "b"].map { try ResultSet.open("\(directory)/\($0)") }, into: "\(directory)/c")
      }
      #expect(
        error
          == .bad(
            path: "\(directory)/b",
            "contains 'storm', seed 20 at cluster.nodes=5, which is in an earlier shard too; merge only shards that have no seeds in common"
          ))
      #expect(try FileManager.default.contentsOfDirectory(atPath: "\(directory)/c").isEmpty)
    }
  }

  @Test("A result set rejects another scenario, version or build, and keeps its contents")
  func others() throws {
    try Sets.within { (directory: String) throws -> Void in
      let results = try Sets.make("\(directory)/a")
      var content = Sets.plan()
      var version = Sets.plan()
      var build = Sets.plan()
      content.text = "name: storm\nduration: 6s\n"
      version.version = "2"
      build.build = "c"
      for (plan, words) in [
        (content, "found duration: 5s instead of duration: 6s"), (version, "version 1"),
        (build, "build b of version 1"),
      ] {
        let error = #expect(throws: ResultError.self) { try results.enter(plan) }
        #expect(error?.description.contains("contains") == true && error?.description.contains(words) == true)
      }
      #expect(try results.summary().runs == 80)
      try Sets.make("\(directory)/b", version)
      #expect(throws: ResultError.self) {
        try ResultSet.merge(["a", "b"].map { try ResultSet.open("\(directory)/\($0)") }, into: "\(directory)/c")
      }
    }
  }

  @Test("A result set lists its finished seeds, and can forget those that hung")
  func finished() throws {
    try Sets.within { (directory: String) throws -> Void in
      let results = try Sets.make("\(directory)/a") { seed, point in seed <= 3 && point == 0 }
      let id = try results.enter(Sets.plan())
      let hung = RunRow(seed: 9, endedAs: .hung, fingerprint: "hung", sentence: "hung")
      try results.keep([(set: id, point: 1, run: hung)])
      #expect(try results.finished(id, points: 2) == [[1, 2, 3], [9]])
      #expect(try results.summary().exitCode == 70)
      #expect(try results.deleteUnfinishedRuns(id) == 1)
      #expect(try results.finished(id, points: 2) == [[1, 2, 3], []])
    }
  }

  @Test("Opening something that is not a result set fails with the exact reason")
  func damage() throws {
    try Sets.within { (directory: String) throws -> Void in
      func diagnostic(_ name: String) -> String {
        let error = #expect(throws: ResultError.self) { try ResultSet.open("\(directory)/\(name)") }
        if case .inputOutput? = error { Issue.record("\(name) is no bad input") }
        return error?.description ?? ""
      }
      #expect(diagnostic("none").contains("there is no such directory"))
      try FileManager.default.createDirectory(atPath: "\(directory)/empty", withIntermediateDirectories: true)
      #expect(diagnostic("empty").contains("contains no results.sqlite"))
      try FileManager.default.createDirectory(atPath: "\(directory)/text", withIntermediateDirectories: true)
      try Data(String(repeating: "no database ", count: 200).utf8)
        .write(to: URL(fileURLWithPath: "\(directory)/text/results.sqlite"))
      #expect(diagnostic("text").contains("\(directory)/text/results.sqlite: is damaged"))
      try Sets.make("\(directory)/torn")
      let file = URL(fileURLWithPath: "\(directory)/torn/results.sqlite")
      let bytes = try Data(contentsOf: file)
      try bytes.prefix(bytes.count / 2).write(to: file)
      #expect(diagnostic("torn").contains("is damaged"))
      var scribbled = bytes
      for index in stride(from: 4_096, to: bytes.count, by: 4_096) { scribbled[index] = 0xEE }
      try scribbled.write(to: file)
      #expect(diagnostic("torn").contains("is damaged"))
      // The header's application id.
      var foreign = bytes
      foreign.replaceSubrange(68..<72, with: [0, 0, 0, 0])
      try foreign.write(to: file)
      #expect(diagnostic("torn").contains("is not a Faultline database"))
    }
  }

  @Test("In CSV files, times are whole numbers and percentages have a decimal point")
  func columns() throws {
    try Sets.within { (directory: String) throws -> Void in
      let files = try Sets.export(Sets.make("\(directory)/a"))
      let lines = String(decoding: files["runs.csv"]!, as: UTF8.self).split(separator: "\n").map {
        $0.split(separator: ",", omittingEmptySubsequences: false)
      }
      #expect(lines.count == 81)
      let titles = lines[0].map(String.init)
      for (column, title) in titles.enumerated() where title.hasSuffix("_ns") {
        #expect(lines.dropFirst().filter { $0[3] == "pass" }.allSatisfy { Int64($0[column]) != nil }, "\(title)")
      }
      let share = try #require(titles.firstIndex(of: "availability_mean_percent"))
      // Failed runs have a description, which may contain a comma.
      #expect(lines.dropFirst().filter { $0[3] == "pass" }.allSatisfy { $0[share].contains(".") })
      #expect(!titles.contains { $0.contains("cpu") || $0.contains("wall") })
      #expect(
        String(decoding: files["expectations.csv"]!, as: UTF8.self).contains("\"a \"\"detail\"\", with a comma\""))
    }
  }

  @Test("A JUnit report has one test case for each run, and escapes special characters")
  func junit() throws {
    try Sets.within { (directory: String) throws -> Void in
      let results = try Sets.make("\(directory)/a")
      let id = try results.enter(Sets.plan())
      let crash = RunRow(seed: 41, endedAs: .crashed, fingerprint: "a<b", sentence: "said \"<&\u{1}\"")
      try results.keep([(set: id, point: 0, run: crash)])
      let xml = try results.junit()
      #expect(xml.components(separatedBy: "<testcase ").count == 82)
      #expect(xml.contains("tests=\"41\" failures=\"5\" errors=\"1\" skipped=\"0\""))
      #expect(xml.contains("message=\"said &quot;&lt;&amp;\u{FFFD}&quot;\""))
      #expect(XMLParserCheck.isWellFormed(xml))
    }
  }
}

/// Checks that every XML tag that opens also closes.
private enum XMLParserCheck {
  static func isWellFormed(_ xml: String) -> Bool {
    var open: [Substring] = []
    for part in xml.split(separator: "<").dropFirst() {
      guard let end = part.firstIndex(of: ">") else { return false }
      let tag = part[..<end]
      let name = tag.drop { $0 == "/" }.prefix { $0.isLetter }
      if tag.hasPrefix("/") {
        guard open.popLast() == name else { return false }
      } else if !tag.hasSuffix("/") {
        open.append(name)
      }
    }
    return open.isEmpty
  }
}
