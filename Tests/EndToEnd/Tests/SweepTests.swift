import Foundation
import Testing

@Suite("faultline sweep", .serialized)
struct SweepTests {
  @Test("A sweep runs every seed at every point, writes one file, and repeats no finished run")
  func whole() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let sweep = ["sweep", "\(directory)/quick.yaml", "--out", "\(directory)/a", "--format", "json"]
      let first = try Tool.run(sweep)
      #expect(first.status == 0, "\(first.errors)")
      #expect(first.lines.count == 1)
      let summary = try Tool.object(first.output)
      #expect(summary["runs"] as? Int == 40 && summary["asked"] as? Int == 40)
      let points = try #require(summary["points"] as? [[String: Any]])
      #expect(points.compactMap { $0["settings"] as? String } == ["network.latency=1ms", "network.latency=2ms"])
      #expect(try Tool.files(in: "\(directory)/a").keys.sorted() == ["results.sqlite"])
      let costs = try SweepFixture.costs("\(directory)/a")
      let second = try Tool.run(sweep)
      #expect(second.status == 0 && second.output == first.output)
      #expect(second.errors.contains("40 already have results"))
      #expect(try SweepFixture.costs("\(directory)/a") == costs)
      #expect(try Tool.run("results", "\(directory)/a", "--format", "json").output == first.output)
    }
  }

  @Test("A seed reaches the same digest in a sweep as in a single run")
  func digests() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      try Tool.run("sweep", "\(directory)/quick.yaml", "--out", "\(directory)/a", "--quiet")
      let rows = String(decoding: try #require(SweepFixture.export("\(directory)/a")["runs.csv"]), as: UTF8.self)
        .split(separator: "\n").map { $0.split(separator: ",", omittingEmptySubsequences: false) }
      let swept = rows.filter { $0[1] == "network.latency=2ms" }.map { String($0[5]) }
      let runs = try Tool.run(
        "run", "\(directory)/quick.yaml", "--seeds", "1..20", "--set", "network.latency=2ms", "--format", "json",
        "--artifacts", "none", "--quiet")
      #expect(swept.count == 20)
      #expect(try runs.lines.map { try Tool.object($0)["digest"] as? String } == swept)
    }
  }

  @Test("The replay command finds a varied file that lies next to a scenario in another directory")
  func variedPath() throws {
    let scenario = """
      faultline: 1
      name: varied
      duration: 10s
      cluster: {nodes: 4, raft: {voters: [n1, n2, n3], healing: {thresholds: {silence: 1s}}}}
      faults: [{at: 1s, crash: n3}]
      expect: [safety, {measure: leader_changes, at_least: 1}]
      sweep: {vary: {cluster.raft.healing.policy: [{command: [sh, planner.sh]}]}}
      """
    try Tool.within { (directory: String) throws -> Void in
      try FileManager.default.createDirectory(atPath: "\(directory)/inner", withIntermediateDirectories: true)
      try scenario.write(toFile: "\(directory)/inner/varied.yaml", atomically: true, encoding: .utf8)
      try "exit 7".write(toFile: "\(directory)/inner/planner.sh", atomically: true, encoding: .utf8)
      let sweep = try Tool.run(["sweep", "inner/varied.yaml", "--out", "out", "--no-report"], in: directory)
      #expect(sweep.text.contains("policy={command: [sh, inner/planner.sh]}"), "\(sweep.text)")
    }
  }

  @Test("Merging shards in any order gives the same results as the whole sweep", .slow)
  func shards() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      try Tool.run("sweep", "\(directory)/quick.yaml", "--out", "\(directory)/whole", "--quiet")
      for part in 1...3 {
        let result = try Tool.run(
          "sweep", "\(directory)/quick.yaml", "--out", "\(directory)/\(part)", "--shard", "\(part)/3", "--quiet")
        #expect(result.status == 0, "\(result.errors)")
      }
      let merge = try Tool.run(
        "merge", "\(directory)/3", "\(directory)/1", "\(directory)/2", "--out", "\(directory)/merged", "--format",
        "json")
      #expect(merge.status == 0, "\(merge.errors)")
      #expect(try SweepFixture.export("\(directory)/merged") == SweepFixture.export("\(directory)/whole"))
      #expect(try Tool.run("results", "\(directory)/whole", "--format", "json").output == merge.output)
      let part = try Tool.run("merge", "\(directory)/1", "\(directory)/2", "--out", "\(directory)/part", "--quiet")
      #expect(part.status == 2 && part.errors.contains("runs have results"), "what is missing may have failed")
      let again = try Tool.run("merge", "\(directory)/1", "\(directory)/merged", "--out", "\(directory)/none")
      #expect(again.status == 65 && again.errors.contains("merge only shards that have no seeds in common"))
    }
  }

  @Test("A killed sweep keeps its finished seeds and resumes with the others", .slow)
  func killed() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let process = try SweepFixture.start(
        "\(directory)/quick.yaml", "--seeds", "1..400", "--out", "\(directory)/a")
      try SweepFixture.wait {
        try Tool.run("results", "\(directory)/a", "--quiet").status != 65 && runs("\(directory)/a") >= 20
      }
      let seen = try runs("\(directory)/a")
      let workers = SweepFixture.children(of: process.processIdentifier)
      #expect(!workers.isEmpty)
      kill(process.processIdentifier, SIGKILL)
      process.waitUntilExit()
      let kept = try SweepFixture.costs("\(directory)/a")
      #expect(kept.count - 1 >= seen)
      try SweepFixture.wait { workers.allSatisfy { SweepFixture.state(of: $0) == nil } }
      let result = try Tool.run(
        "sweep", "\(directory)/quick.yaml", "--seeds", "1..400", "--out", "\(directory)/a", "--quiet")
      #expect(result.status == 0, "\(result.errors)")
      let costs = Set(try SweepFixture.costs("\(directory)/a"))
      // The costs of the kept seeds match to the nanosecond, so those seeds did not run again.
      #expect(costs.isSuperset(of: kept) && costs.count == 801)
      try Tool.run("sweep", "\(directory)/quick.yaml", "--seeds", "1..400", "--out", "\(directory)/b", "--quiet")
      #expect(try SweepFixture.export("\(directory)/a") == SweepFixture.export("\(directory)/b"))
    }
  }

  private func runs(_ results: String) throws -> Int { try SweepFixture.json(results)["runs"] as? Int ?? 0 }

  @Test("Ctrl-C keeps finished results and exits with 130")
  func interrupted() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let process = try SweepFixture.start(
        "\(directory)/quick.yaml", "--seeds", "1..5000", "--out", "\(directory)/a")
      try SweepFixture.wait {
        try Tool.run("results", "\(directory)/a", "--quiet").status != 65 && runs("\(directory)/a") > 0
      }
      kill(process.processIdentifier, SIGINT)
      process.waitUntilExit()
      #expect(process.terminationReason == .exit && process.terminationStatus == 130)
      #expect(try runs("\(directory)/a") > 0)
      let told = try Tool.run("results", "\(directory)/a")
      #expect(told.output.contains(" of 10,000 runs, none of them failed.") && !told.output.contains("✓"))
      #expect(try Tool.files(in: "\(directory)/a").keys.sorted() == ["results.sqlite"])
    }
  }

  @Test("A worker crash affects the result of only one seed", .slow)
  func crash() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let process = try SweepFixture.start(
        "\(directory)/quick.yaml", "--seeds", "1..150", "--out", "\(directory)/a", "--jobs", "1")
      var workers: [Int32] = []
      try SweepFixture.wait {
        workers = SweepFixture.children(of: process.processIdentifier)
        return try !workers.isEmpty && Tool.run("results", "\(directory)/a", "--quiet").status != 65
          && runs("\(directory)/a") > 0
      }
      kill(workers[0], SIGSEGV)
      process.waitUntilExit()
      #expect(process.terminationStatus == 70)
      let summary = try SweepFixture.json("\(directory)/a")
      let verdicts = try #require(summary["verdicts"] as? [String: Int])
      #expect(verdicts["crashed"] == 1 && verdicts["pass"] == 299)
      let failure = try #require((summary["failures"] as? [[String: Any]])?.first)
      #expect((failure["sentence"] as? String)?.contains("signal 11") == true)
      #expect(
        (failure["replay"] as? String)?.hasPrefix("./faultline run \(directory)/quick.yaml --set network.latency=")
          == true)
      let retried = try Tool.run(
        "sweep", "\(directory)/quick.yaml", "--seeds", "1..150", "--out", "\(directory)/a", "--retry", "--quiet")
      #expect(retried.status == 0)
    }
  }

  @Test("A seed that exceeds the time or memory limit is reported as hung or out of memory", .slow)
  func limits() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let hung = try Tool.run(
        "sweep", Tool.leaderCrash, "--seeds", "1..3", "--timeout", "200ms", "--out", "\(directory)/a", "--format",
        "json",
        "--set", "duration=5000s")
      #expect(hung.status == 70)
      #expect(try (Tool.object(hung.output)["verdicts"] as? [String: Int])?["hung"] == 3)
      #expect(hung.output.contains("it took more than 200"))
      let greedy = try Tool.run(
        "sweep", "\(directory)/quick.yaml", "--seeds", "1..2", "--out", "\(directory)/b", "--memory", "256MiB",
        "--set",
        "duration=2000s", "--set", "workload.rate=2000/s", "--set", "workload.value_size=16KiB", "--format", "json")
      #expect(greedy.status == 70, "\(greedy.output)")
      #expect(try (Tool.object(greedy.output)["verdicts"] as? [String: Int])?["out_of_memory"] == 4)
    }
  }

  @Test("A failing seed is shown with a command that reproduces the failure")
  func failing() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let result = try Tool.run(
        "sweep", "\(directory)/quick.yaml", "--seeds", "1..12", "--out", "\(directory)/a", "--format", "json",
        "--set",
        "expect.1={measure: elections, at_most: 1}", "--csv", "\(directory)/a.csv", "--junit", "\(directory)/a.xml")
      #expect(result.status == 1)
      let failures = try #require(try Tool.object(result.output)["failures"] as? [[String: Any]])
      #expect(failures.compactMap { $0["fingerprint"] as? String } == ["elections"])
      let command = try #require(failures.first?["replay"] as? String)
      let process = Process()
      process.executableURL = URL(fileURLWithPath: "/bin/sh")
      process.arguments = [
        "-c", command.replacingOccurrences(of: "./faultline", with: "'\(Tool.path)'") + " --artifacts none --quiet",
      ]
      try process.run()
      process.waitUntilExit()
      #expect(process.terminationStatus == 1)
      let table = String(
        decoding: FileManager.default.contents(atPath: "\(directory)/a.csv") ?? Data(), as: UTF8.self)
      #expect(
        table.hasPrefix("scenario,settings,network.latency,measure,statistic,unit,runs,figure,value,low95,high95\n")
      )
      let report = String(
        decoding: FileManager.default.contents(atPath: "\(directory)/a.xml") ?? Data(), as: UTF8.self)
      #expect(
        report.components(separatedBy: "<testcase ").count == 25 && report.contains("<failure type=\"elections\""))
    }
  }

  @Test("A sweep stops at its first failure with `--fail-fast`, or when its budget is used up", .slow)
  func stops() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let fast = try Tool.run(
        "sweep", "\(directory)/quick.yaml", "--seeds", "1..2000", "--out", "\(directory)/a", "--format", "json",
        "--fail-fast",
        "--set", "expect.1={measure: elections, at_most: 0}")
      #expect(fast.status == 1)
      #expect(try Tool.object(fast.output)["runs"] as? Int ?? 4_000 < 2_000)
      let short = try Tool.run(
        "sweep", "\(directory)/quick.yaml", "--seeds", "1..100000", "--out", "\(directory)/b", "--format", "json",
        "--for",
        "1500ms")
      let runs = try Tool.object(short.output)["runs"] as? Int ?? 0
      #expect(short.status == 2 && runs > 0 && runs < 200_000)
      #expect(short.errors.contains("The time limit is reached"))
    }
  }

  @Test("A grid of 1,000 points with a million keys is read within 30 seconds of CPU time", .slow)
  func largeGrid() throws {
    try Tool.within { (directory: String) throws -> Void in
      let segments = (1...100).map(String.init).joined(separator: ", ")
      let scenario = """
        faultline: 1
        name: many-keys
        duration: 1s
        cluster: {nodes: 3}
        workload: {rate: 10/s, mix: {put: 100%}, keys: 1000000}
        expect: [safety]
        sweep: {seeds: 1..1, vary: {cluster.raft.batch: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10], cluster.raft.segment: [\(segments)]}}
        """
      try Data(scenario.utf8).write(to: URL(fileURLWithPath: "\(directory)/grid.yaml"))
      let result = try Tool.run(
        ["-c", "ulimit -t 30; exec \"$F\" sweep grid.yaml --for 1ms --out a"], in: directory,
        environment: ["F": Tool.path], program: "/bin/sh")
      // The exit code is 2 if the budget is exhausted before the first run finishes.
      #expect([0, 2].contains(result.status), "\(result)")
    }
  }
}
