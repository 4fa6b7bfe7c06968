import Foundation
import Testing

@Suite("faultline replay, inspect and the event log")
struct ReplayTests {
  /// Stores a run within `directory` and returns the run's directory.
  private func stored(in directory: String, _ options: String...) throws -> String {
    #expect(try Tool.run(["run", Tool.leaderCrash, "--out", directory, "--quiet"] + options).status == 0)
    let name = try #require(try FileManager.default.contentsOfDirectory(atPath: "\(directory)/leader-crash").first)
    return "\(directory)/leader-crash/\(name)"
  }

  @Test("`replay` reproduces a run from its directory, compressed or not", .slow, arguments: [[], ["--gzip"]])
  func replay(options: [String]) throws {
    try Tool.within { (directory: String) throws -> Void in
      #expect(try Tool.run(["run", Tool.leaderCrash, "--out", directory, "--quiet"] + options).status == 0)
      let name = try #require(
        try FileManager.default.contentsOfDirectory(atPath: "\(directory)/leader-crash").first)
      let result = try Tool.run("replay", "\(directory)/leader-crash/\(name)", "--format", "json")
      #expect(result.status == 0)
      #expect((try Tool.object(result.output)["digest"] as? String)?.prefix(8) == name.suffix(8))
    }
  }

  @Test("A replay that diverges from its tape exits with 3 and names the range of events", .slow)
  func drift() throws {
    try Tool.within { (directory: String) throws -> Void in
      let run = try stored(in: directory)
      var lines = try String(contentsOfFile: "\(run)/tape.jsonl", encoding: .utf8).components(separatedBy: "\n")
      lines[2] = lines[2].replacingOccurrences(
        of: "\"digest\":\".", with: "\"digest\":\"", options: .regularExpression
      )
      .replacingOccurrences(of: "\"}", with: "0\"}")
      try lines.joined(separator: "\n").write(toFile: "\(run)/tape.jsonl", atomically: true, encoding: .utf8)
      let result = try Tool.run("replay", run, "--quiet")
      #expect(result.status == 3)
      #expect(result.errors.contains("after event 5000"))
      #expect(result.errors.contains("by event 10000"))
    }
  }

  @Test("`replay --choose` produces a different run, which can be replayed itself", .slow)
  func choice() throws {
    try Tool.within { (directory: String) throws -> Void in
      let run = try stored(in: directory)
      let other = try Tool.run(
        "replay", run, "--choose", "{message: AppendEntries, from: n3, to: n2, number: 9, latency: 70ms}", "--out",
        "\(directory)/other", "--format", "json")
      #expect(other.status == 0)
      #expect(other.errors.contains("all other random choices are the same"))
      let name = try #require(
        try FileManager.default.contentsOfDirectory(atPath: "\(directory)/other/leader-crash").first)
      #expect(!run.hasSuffix(name))
      #expect(try Tool.run("replay", "\(directory)/other/leader-crash/\(name)", "--quiet").status == 0)
    }
  }

  @Test("A choice that is never reached leaves the files of the original run alone")
  func unreachedChoice() throws {
    try Tool.within { (directory: String) throws -> Void in
      let run = try stored(in: directory, "--no-report", "--no-trace", "--no-metrics")
      let files = try Tool.files(in: directory)
      let choice = "{message: VoteReply, from: n2, to: n1, number: 900, drop: true}"
      #expect(try Tool.run("replay", run, "--choose", choice, "--out", directory).status == 2)
      #expect(try Tool.files(in: directory) == files)
    }
  }

  @Test("`replay` rejects a path that is not a run's directory and names it", .slow)
  func rejected() throws {
    try Tool.within { (directory: String) throws -> Void in
      for (path, reason) in [
        ("\(directory)/none", "there is no such directory"), (directory, "found no tape.jsonl"),
        (Tool.leaderCrash, "found a file"),
      ] {
        let result = try Tool.run("replay", path)
        #expect(result.status == 65)
        #expect(result.errors.contains("error: \(path)") && result.errors.contains(reason))
      }
      let run = try stored(in: directory)
      let result = try Tool.run("replay", run, "--choose", "{message: Vote}")
      #expect(result.status == 65)
      #expect(result.errors.contains("--set:1:"))
    }
  }

  @Test("A run's directory is rejected if its scenario was edited", .slow)
  func edited() throws {
    try Tool.within { (directory: String) throws -> Void in
      let run = try stored(in: directory)
      let plain = try String(contentsOfFile: "\(run)/scenario.yaml", encoding: .utf8)
      try plain.replacing("rate: 200/s", with: "rate: 201/s").write(
        toFile: "\(run)/scenario.yaml", atomically: true, encoding: .utf8)
      for arguments in [
        ["replay", run, "--quiet"], ["inspect", run, "--at", "1s"], ["shrink", run],
      ] {
        let result = try Tool.run(arguments)
        #expect(result.status == 65 && result.output.isEmpty, "\(arguments)")
        #expect(result.errors.hasPrefix("error: \(run)/scenario.yaml:1:1: this is not the scenario that was run"))
      }
      let text = try Tool.run("report", run, "--text")
      #expect(text.status == 0 && text.output.contains("this is not the scenario that was run"))
      // An added comment is accepted.
      try ("# mine\n" + plain).write(toFile: "\(run)/scenario.yaml", atomically: true, encoding: .utf8)
      #expect(try Tool.run("replay", run, "--quiet").status == 0)
    }
  }

  @Test(
    "Ctrl-C stops a long simulation with exit code 130", .timeLimit(.minutes(2)),
    arguments: ["run", "inspect --at 2000d", "shrink"])
  func interrupted(command: String) throws {
    try Tool.within { (directory: String) throws -> Void in
      let scenario = """
        {faultline: 1, name: years, duration: 3000d, cluster: {nodes: 3}, expect: [{measure: elections, at_most: 5}]}
        """
      try Data(scenario.utf8).write(to: URL(fileURLWithPath: "\(directory)/years.yaml"))
      let words = command.split(separator: " ").map(String.init)
      let process = Process()
      process.executableURL = URL(fileURLWithPath: Tool.path)
      process.arguments = [words[0], "\(directory)/years.yaml"] + words.dropFirst()
      process.currentDirectoryURL = URL(fileURLWithPath: directory)
      process.standardError = FileHandle.nullDevice
      process.standardOutput = FileHandle.nullDevice
      try process.run()
      defer { process.terminate() }
      // Wait until the process handles SIGINT, the second bit in the mask of caught signals.
      try SweepFixture.wait(until: {
        let status = try String(contentsOfFile: "/proc/\(process.processIdentifier)/status", encoding: .utf8)
        let mask = status.firstMatch(of: /SigCgt:\s*([0-9a-f]+)/).flatMap { UInt64($0.1, radix: 16) }
        return mask.map { $0 & 2 > 0 } ?? false
      })
      kill(process.processIdentifier, SIGINT)
      process.waitUntilExit()
      #expect(process.terminationReason == .exit && process.terminationStatus == 130)
    }
  }

  @Test("`inspect` prints the state at a time or event, as text or as JSON")
  func inspect() throws {
    let text = try Tool.run("inspect", Tool.leaderCrash, "--at", "8s")
    #expect(text.status == 0)
    #expect(text.output.contains("role") && text.output.contains("down"))
    let json = try Tool.object(
      try Tool.run("inspect", Tool.leaderCrash, "--at", "#1000", "--format", "json").output)
    #expect(json["events"] as? Int == 1000)
    #expect(try Tool.run("inspect", Tool.leaderCrash, "--at", "soon").status == 64)
  }

  @Test("`--log` shows the events that match its filters", .slow)
  func log() throws {
    let result = try Tool.run(
      "run", Tool.leaderCrash, "--artifacts", "none", "--quiet", "--log", "--log-node", "n2", "--log-kind",
      "message",
      "--log-from", "6s", "--log-until", "6.1s")
    #expect(result.status == 0)
    #expect(!result.lines.isEmpty)
    #expect(result.lines.allSatisfy { $0.contains("n2 ") })
    #expect(try Tool.run("run", Tool.leaderCrash, "--log", "--seeds", "1..2").status == 64)
    #expect(try Tool.run("run", Tool.leaderCrash, "--log-node", "n1").status == 64)
    #expect(try Tool.run("run", Tool.leaderCrash, "--log", "--log-node", "n9", "--artifacts", "none").status == 64)
  }

  @Test(
    "A full standard output is reported with one error and exit code 74",
    arguments: [
      "check HISTORY", "check HISTORY --format json", "inspect SCENARIO --at 3s", "validate --show SCENARIO",
    ])
  func full(command: String) throws {
    try #require(FileManager.default.fileExists(atPath: "/dev/full"))
    try Tool.within { (directory: String) throws -> Void in
      let words = command.replacingOccurrences(of: "SCENARIO", with: "'\(Tool.leaderCrash)'")
        .replacingOccurrences(of: "HISTORY", with: "'\(directory)/h.jsonl'")
      try Data(CheckTests.sequence.utf8).write(to: URL(fileURLWithPath: "\(directory)/h.jsonl"))
      let process = Process()
      process.executableURL = URL(fileURLWithPath: "/bin/sh")
      process.arguments = ["-c", "'\(Tool.path)' \(words) > /dev/full 2> '\(directory)/errors'"]
      try process.run()
      process.waitUntilExit()
      #expect(process.terminationStatus == 74)
      let errors = try String(contentsOfFile: "\(directory)/errors", encoding: .utf8)
      #expect(errors == "error: cannot write to standard output\n")
    }
  }
}
