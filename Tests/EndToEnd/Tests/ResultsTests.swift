import Foundation
import Testing

@Suite("Results of a sweep", .serialized)
struct ResultsTests {
  @Test("`compare` finds a latency regression and exits with 1 if it exceeds a threshold", .slow)
  func regression() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let sweep = ["sweep", "\(directory)/quick.yaml", "--quiet", "--set", "sweep.vary={cluster.nodes: [3]}"]
      try Tool.run(sweep + ["--out", "\(directory)/a"])
      try Tool.run(sweep + ["--out", "\(directory)/b", "--set", "network.latency=1200us"])
      let gate = ["--threshold", "client_latency.p50=+5%", "--format", "json"]
      let worse = try Tool.run(["compare", "\(directory)/a", "\(directory)/b"] + gate)
      #expect(worse.status == 1, "\(worse.errors)")
      let differences = try #require(try Tool.object(worse.output)["differences"] as? [[String: Any]])
      let median = try #require(
        differences.first { $0["measure"] as? String == "client_latency" && $0["statistic"] as? String == "p50" })
      #expect(median["change"] as? String == "worse" && median["pairs"] as? Int == 20)
      #expect(try Tool.run(["compare", "\(directory)/a", "\(directory)/a"] + gate).status == 0)
      #expect(try Tool.run(["compare", "\(directory)/b", "\(directory)/a"] + gate).status == 0)
      try Tool.run(sweep + ["--out", "\(directory)/blind", "--set", "expect=[{available: {grace: 1h}}]"])
      #expect(
        try Tool.run(["compare", "\(directory)/a", "\(directory)/blind", "--threshold", "failures=+0"]).status == 2)
      let table = try Tool.run("compare", "\(directory)/a", "\(directory)/b")
      #expect(table.status == 0 && table.output.contains("✗ client latency p50"))
    }
  }

  @Test("A results directory rejects a different scenario and stays unchanged")
  func rejection() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      try Tool.run("sweep", "\(directory)/quick.yaml", "--seeds", "1..3", "--out", "\(directory)/a", "--quiet")
      let before = try Tool.files(in: "\(directory)/a")
      let result = try Tool.run(
        "sweep", "\(directory)/quick.yaml", "--seeds", "1..3", "--out", "\(directory)/a", "--set", "cluster.nodes=5"
      )
      #expect(result.status == 65)
      #expect(
        result.errors.contains("\(directory)/a: contains a different 'quick': found nodes: 3 instead of nodes: 5"))
      #expect(try Tool.files(in: "\(directory)/a") == before)
      // More seeds of the same scenario are accepted.
      #expect(
        try Tool.run("sweep", "\(directory)/quick.yaml", "--seeds", "1..5", "--out", "\(directory)/a", "--quiet")
          .status
          == 0)
      #expect(try SweepFixture.json("\(directory)/a")["runs"] as? Int == 10)
    }
  }

  @Test("Invalid results directories and shard numbers exit with 65 and one error")
  func badInput() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let scenario = "\(directory)/quick.yaml"
      for arguments in [
        ["results", "\(directory)/none"], ["results", directory], ["compare", directory, directory],
        ["merge", directory, "--out", "\(directory)/m"], ["export", directory, "--csv", "\(directory)/x"],
        ["sweep", scenario, "--out", "\(directory)/s", "--shard", "17/16"],
        ["sweep", scenario, "--out", "\(directory)/s", "--shard", "0/16"],
        ["sweep", scenario, scenario, "--out", "\(directory)/s"],
        ["sweep", scenario, "--out", "\(directory)/s", "--set", "sweep.vary={cluster.nodes: [3, x]}"],
      ] {
        let result = try Tool.run(arguments)
        #expect(result.status == 65, "\(arguments): \(result.errors)")
        #expect(result.errors.split(separator: "\n").count == 1 && result.errors.hasPrefix("error: "))
      }
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/s"))
      try FileManager.default.createDirectory(atPath: "\(directory)/d", withIntermediateDirectories: true)
      try Data("SQLite format 3\0 and nothing else".utf8).write(
        to: URL(fileURLWithPath: "\(directory)/d/results.sqlite"))
      let damaged = try Tool.run("sweep", scenario, "--out", "\(directory)/d")
      #expect(damaged.status == 65 && damaged.errors.contains("\(directory)/d/results.sqlite: is damaged"))
    }
  }

  @Test(
    "Usage errors of `sweep` exit with 64", .slow,
    arguments: [
      ["--shard", "3"], ["--shard", "a/b"], ["--timeout", "60"], ["--timeout", "0s"], ["--memory", "4"],
      ["--memory", "1MiB"], ["--for", "soon"], ["--jobs", "0"], ["--seeds", "1..9223372036854775808"],
    ])
  func usage(arguments: [String]) throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let result = try Tool.run(["sweep", Tool.leaderCrash, "--out", "\(directory)/a"] + arguments)
      #expect(result.status == 64, "\(result.errors)")
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/a"))
    }
  }
}
