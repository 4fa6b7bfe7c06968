import Foundation
import Testing

@Suite("faultline run")
struct RunTests {
  @Test("A run that passes writes eight files and exits with 0", .slow)
  func artifacts() throws {
    try Tool.within { (directory: String) throws -> Void in
      let result = try Tool.run("run", Tool.leaderCrash, "--out", directory)
      #expect(result.status == 0)
      let files = try Tool.files(in: directory)
      #expect(
        Set(files.keys.map { ($0 as NSString).lastPathComponent }) == [
          "summary.json", "history.jsonl", "trace.otlp.jsonl.gz", "metrics.om", "metrics.otlp.jsonl", "ledger.json",
          "scenario.yaml",
          "tape.jsonl", "report.html",
        ])
      let filePath = try #require(files.keys.first { $0.hasSuffix("summary.json") })
      let summary = try Tool.object(String(decoding: files[filePath]!, as: UTF8.self))
      let digest = try #require(summary["digest"] as? String)
      #expect(filePath == "leader-crash/7-\(digest.prefix(8))/summary.json")
      #expect(summary["verdict"] as? String == "pass")
      #expect(result.output.contains(digest))
      #expect(result.output.contains("./faultline run \(Tool.leaderCrash) --seed 7"))
    }
  }

  @Test("`--gzip` writes the same files, compressed", .slow)
  func gzip() throws {
    try Tool.within { (directory: String) throws -> Void in
      try Tool.run("run", Tool.leaderCrash, "--out", "\(directory)/plain", "--no-gzip")
      try Tool.run("run", Tool.leaderCrash, "--out", "\(directory)/small", "--gzip")
      let plain = try Tool.files(in: "\(directory)/plain")
      let small = try Tool.files(in: "\(directory)/small")
      #expect(Set(small.keys) == Set(plain.keys.map { $0.hasSuffix(".html") ? $0 : $0 + ".gz" }))
      for (path, bytes) in plain where !path.hasSuffix("summary.json") && !path.hasSuffix(".html") {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = ["gzip", "-dc", "\(directory)/small/\(path).gz"]
        let pipe = Pipe()
        process.standardOutput = pipe
        try process.run()
        let unpacked = pipe.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        #expect(process.terminationStatus == 0)
        #expect(unpacked == bytes, "\(path)")
      }
    }
  }

  @Test("Ten processes reach the same digest, with and without spans and metrics", .slow)
  func processes() throws {
    var digests: Set<String> = []
    for number in 0..<10 {
      let extra = [
        ["--no-trace"], ["--no-metrics"], ["--artifacts", "none"], ["--no-trace", "--no-metrics"], [],
      ][number % 5]
      try Tool.within { (directory: String) throws -> Void in
        let process = Process()
        process.executableURL = URL(fileURLWithPath: Tool.path)
        process.arguments = ["run", Tool.leaderCrash, "--format", "json", "--quiet", "--out", directory] + extra
        process.environment = ProcessInfo.processInfo.environment.merging(["SEED": "\(number)"]) { $1 }
        let pipe = Pipe()
        process.standardOutput = pipe
        try process.run()
        let data = pipe.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        digests.insert(try #require(try Tool.object(String(decoding: data, as: UTF8.self))["digest"] as? String))
      }
    }
    #expect(digests.count == 1)
  }

  @Test("Repeating a run writes identical files, except for wall time", .slow)
  func deterministic() throws {
    try Tool.within { (directory: String) throws -> Void in
      try Tool.run("run", Tool.leaderCrash, "--out", "\(directory)/a")
      try Tool.run("run", Tool.leaderCrash, "--out", "\(directory)/b")
      func files(_ name: String) throws -> [String: Data] {
        try Tool.files(in: "\(directory)/\(name)").mapValues { data in
          let lines = String(decoding: data, as: UTF8.self).split(separator: "\n")
          return Data(lines.filter { !$0.contains("\"wall_ns\"") }.joined(separator: "\n").utf8)
        }
      }
      let first = try files("a")
      let second = try files("b")
      #expect(first == second)
    }
  }

  @Test("Running the stored scenario of a run gives the same digest", .slow)
  func replayable() throws {
    try Tool.within { (directory: String) throws -> Void in
      let first = try Tool.run("run", Tool.leaderCrash, "--out", directory, "--format", "json", "--quiet")
      let filePath = try #require(try Tool.files(in: directory).keys.first { $0.hasSuffix("scenario.yaml") })
      let second = try Tool.run(
        "run", "\(directory)/\(filePath)", "--format", "json", "--quiet", "--artifacts", "none")
      #expect(try Tool.object(first.output)["digest"] as? String == Tool.object(second.output)["digest"] as? String)
    }
  }

  @Test("`--format json` prints one object per run and nothing else to standard output", .slow)
  func json() throws {
    let result = try Tool.run(
      "run", Tool.leaderCrash, "\(Tool.root)/scenarios/gossip", "--seeds", "1..3", "--format", "json",
      "--artifacts", "none")
    #expect(result.status == 0)
    #expect(result.lines.count == 6)
    let objects = try result.lines.map(Tool.object)
    #expect(objects.map { $0["seed"] as? Int } == [1, 2, 3, 1, 2, 3])
    #expect(
      objects.map { $0["scenario"] as? String } == [
        "leader-crash", "leader-crash", "leader-crash", "spread", "spread", "spread",
      ])
    for key in [
      "scenario", "seed", "version", "verdict", "digest", "virtual_ns", "wall_ns", "events", "messages",
      "operations",
      "expectations", "violations", "faults", "measures", "replay",
    ] { #expect(objects[0][key] != nil, "\(key)") }
    #expect(result.errors.contains("6 runs"))
  }

  @Test("Output that is not a terminal has no color codes, and `--quiet` prints nothing")
  func plain() throws {
    let result = try Tool.run("run", Tool.leaderCrash, "--artifacts", "none")
    #expect(!result.output.contains("\u{1B}") && !result.errors.contains("\u{1B}"))
    let quiet = try Tool.run("run", Tool.leaderCrash, "--artifacts", "none", "--quiet")
    #expect(quiet.output.isEmpty && quiet.errors.isEmpty)
  }

  @Test("`--twice` finds the same digests in two processes", .slow)
  func twice() throws {
    let result = try Tool.run("run", Tool.leaderCrash, "--seeds", "1..4", "--twice", "--artifacts", "none")
    #expect(result.status == 0, "\(result.errors)")
  }

  @Test("Metrics that end early are not exported")
  func truncatedMetrics() throws {
    try SweepFixture.within { directory in
      let result = try Tool.run("run", "quick.yaml", "--no-report", "--format", "json", in: directory)
      let run = try #require(try Tool.object(result.output)["artifacts"] as? String)
      #expect(try Tool.run("export", run, "--csv", "whole", in: directory).status == 0)
      try Tool.run(["-i", "20q", "\(run)/metrics.om"], in: directory, program: "/bin/sed")
      let export = try Tool.run("export", run, "--csv", "part", in: directory)
      #expect(export.status == 65 && export.errors.contains("metrics.om: is truncated"), "\(export.text)")
    }
  }

  @Test("`--set` overrides a value from the scenario file")
  func settings() throws {
    let result = try Tool.run(
      "run", Tool.leaderCrash, "--set", "cluster.nodes=3", "--set", "expect.2.recovers.within=1us", "--format",
      "json",
      "--quiet", "--artifacts", "none")
    #expect(result.status == 1)
    let summary = try Tool.object(result.output)
    #expect(summary["verdict"] as? String == "violation")
    #expect((summary["replay"] as? String)?.contains("--set cluster.nodes=3") == true)
  }

  @Test("`--artifacts failures` writes files only for runs that do not pass", .slow)
  func failuresOnly() throws {
    try Tool.within { (directory: String) throws -> Void in
      let result = try Tool.run(
        "run", Tool.leaderCrash, "--seeds", "1..12", "--artifacts", "failures", "--out", directory, "--set",
        "expect.4.at_most=230ms", "--format", "json")
      let failed = try result.lines.map(Tool.object).filter { $0["verdict"] as? String != "pass" }
      #expect(!failed.isEmpty && failed.count < 12)
      #expect(result.status == 1)
      #expect(try Tool.files(in: directory).keys.count { $0.hasSuffix("summary.json") } == failed.count)
    }
  }

  @Test("A cluster of 10,000 servers starts within 30 seconds of CPU time", .slow)
  func manyServers() throws {
    try Tool.within { (directory: String) throws -> Void in
      let scenario = """
        {faultline: 1, name: many, duration: 100ms, cluster: {nodes: 10000}, workload: {rate: 10/s, mix: {put: 100%}}, expect: [safety]}
        """
      try Data(scenario.utf8).write(to: URL(fileURLWithPath: "\(directory)/many.yaml"))
      let result = try Tool.run(
        ["-c", "ulimit -t 30; exec \"$F\" run many.yaml --artifacts none --quiet"], in: directory,
        environment: ["F": Tool.path], program: "/bin/sh")
      // Inconclusive: no leader is elected within 100 ms.
      #expect(result.status == 2, "\(result)")
    }
  }
}
