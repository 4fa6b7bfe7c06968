import Foundation
import Testing

@Suite("faultline hunt")
struct HuntTests {
  /// The arguments for a Raft scenario whose disks ignore syncs.
  private static let lazy = [Tool.leaderCrash, "--set", "disks={lost: 100%, budget: unlimited}"]

  private func hunt(_ scenario: [String], _ arguments: String..., in directory: String) throws -> Tool.ProcessResult
  {
    try Tool.run(["hunt", "--shrink", "5s"] + scenario + arguments, in: directory)
  }

  private func trials(_ part: String, in directory: String) throws -> [String] {
    try Tool.query("SELECT seed, verdict, events, sentence FROM runs ORDER BY seed", in: "\(directory)/\(part)")
  }

  @Test(
    "A hunt discovers lost syncs and writes a failing scenario, an HTML report and a JUnit report", .slow)
  func finds() throws {
    try Tool.within { directory in
      let result = try hunt(
        Self.lazy, "--runs", "300", "--fail-fast", "--out", "h", "--junit", "j.xml", in: directory)
      #expect(result.status == 1 && result.errors.contains("own faults are ignored"), "\(result.text)")
      #expect(try Tool.run("run", "h/finding-1.yaml", in: directory).status == 1)
      let files = try Tool.files(in: directory)
      #expect(files.keys.contains { $0.contains("finding-1/") && $0.hasSuffix("report.html") })
      #expect(
        files.contains {
          $0.key.hasSuffix("j.xml") && String(decoding: $0.value, as: UTF8.self).contains("<failure")
        })
    }
  }

  @Test(
    "A hunt has no false positives on correct programs", .slow,
    arguments: ["raft/leader-crash", "gossip/spread", "crdt/partition-and-heal"])
  func correct(name: String) throws {
    try Tool.within { directory in
      let result = try hunt(["\(Tool.root)/scenarios/\(name).yaml"], "--runs", "60", in: directory)
      #expect(result.status == 0 && result.output.contains("Nothing was found"), "\(result.text)")
    }
  }

  @Test("A hunt reports a damaged store, and rejects a directory that another campaign is using", .slow)
  func storedRows() throws {
    try Tool.within { directory in
      let arguments = ["hunt", Tool.leaderCrash, "--runs", "10", "--out", "h"]
      try Tool.run(arguments, in: directory)
      try Tool.query(#"UPDATE trials SET record = replace(record, '"pass"', '"violation"')"#, in: "\(directory)/h")
      let damaged = try Tool.run(arguments, in: directory)
      #expect(damaged.status == 65 && damaged.errors.contains("is damaged: the record of run 1"), "\(damaged.text)")
      #expect(try Tool.run(arguments + ["--fresh"], in: directory).status == 0)
      let second = try Tool.run(["h", Tool.path] + arguments, in: directory, program: "/usr/bin/flock")
      #expect(second.status == 74 && second.text.contains("another campaign"), "\(second.text)")
    }
  }

  @Test("The runs are the same on any number of cores, and after resuming", .slow)
  func deterministic() throws {
    try Tool.within { directory in
      let path = [Tool.leaderCrash]
      _ = try hunt(path, "--runs", "12", "--jobs", "1", "--out", "whole", in: directory)
      for _ in 1...2 { _ = try hunt(path, "--runs", "6", "--jobs", "3", "--out", "later", in: directory) }
      let whole = try trials("whole", in: directory)
      #expect(
        try whole.count == 12 && trials("later", in: directory) == whole)
      let reports = try ["whole", "later"].map {
        try hunt(path, "--runs", "0", "--out", $0, in: directory).output
      }
      #expect(Set(reports).count == 1, "\(reports)")
    }
  }

  @Test("After a change, a known finding is rechecked first, and is not shrunk again", .slow)
  func changed() throws {
    try Tool.within { directory in
      _ = try hunt(Self.lazy, "--runs", "300", "--fail-fast", "--shrink", "5m", "--out", "h", in: directory)
      let later = try hunt(Self.lazy, "--runs", "1", "--seed", "99", "--shrink", "1ms", "--out", "h", in: directory)
      #expect(
        later.status == 1 && later.output.contains("[open]") && !later.output.contains("timed out"), "\(later.text)"
      )
      #expect(try Tool.records(in: "\(directory)/h").first?.contains(#""recheck""#) == true)
    }
  }

  @Test("An old failure prevents a pass until it is rerun, unless its faults are no longer allowed", .slow)
  func oldFailure() throws {
    try Tool.within { directory in
      let search = try hunt(Self.lazy, "--runs", "300", "--fail-fast", "--no-report", in: directory)
      #expect(search.status == 1)
      let early = try hunt(Self.lazy, "--runs", "0", "--set", "description=other", in: directory)
      #expect(early.status == 2 && early.output.contains("not confirmed as fixed"), "\(early.text)")
      let narrow = try hunt(Self.lazy, "--runs", "5", "--set", "hunt={without: [crash, power]}", in: directory)
      #expect(narrow.status == 0 && narrow.output.contains("no longer allows its faults"), "\(narrow.text)")
    }
  }

  @Test("A hunt with only inconclusive runs reports the reason")
  func inconclusive() throws {
    try Tool.within { directory in
      // The scenario's only operation runs before its faults end.
      let result = try hunt(
        ["\(Tool.root)/Tests/Fixtures/Regressions/D10-recovers-1.yaml"], "--runs", "5", in: directory)
      let reason =
        "inconclusive result: recovers: no operation other than a local read was invoked after the last heal.\n"
      #expect(result.status == 2 && result.output.contains(reason), "\(result.text)")
    }
  }

  @Test(
    "A hunt reports when it changes the workload",
    arguments: [("{put: 50%, get: 50%}", true), ("{put: 100%}", false)])
  func changedWorkload(mix: String, isChanged: Bool) throws {
    let settings = ["--set", "workload={rate: 20/s, mix: \(mix)}", "--set", "expect=[safety]"]
    let result = try Tool.within { try hunt([Tool.leaderCrash] + settings, "--stages", "survey", in: $0) }
    #expect(result.status == 0 && result.errors.contains("change the workload") == isChanged, "\(result.text)")
  }

  @Test("Failed syncs in a simulated program count as the requested I/O errors")
  func simulatedIOErrors() throws {
    let options = ["--set", "hunt={with: [io_error]}", "--set", "expect=[safety]", "--runs", "20"]
    let result = try Tool.within { try hunt([Tool.leaderCrash] + options, in: $0) }
    #expect(result.status == 0 && !result.output.contains("io_error"), "\(result.text)")
  }

  @Test("The output has ordinary spaces between numbers and their units, so that a search finds them")
  func ordinarySpaces() throws {
    let result = try Tool.within { try hunt([Tool.leaderCrash], "--runs", "2", in: $0) }
    #expect(result.output.contains("2 runs") && !result.text.contains("\u{A0}"), "\(result.text)")
  }

  @Test("A finding that has not been shrunk lists only its last faults")
  func manyFaults() throws {
    let options = ["--set", "hunt={without: [power]}", "--stages", "random", "--runs", "2", "--shrink", "1ms"]
    let result = try Tool.within { try Tool.run(["hunt"] + Self.lazy + options, in: $0) }
    #expect(result.output.contains("earlier faults, and then:"), "\(result.text)")
    #expect(result.output.count { $0 == "↯" } == 12)
  }

  @Test("A scenario can exclude faults that its program does not tolerate", .slow)
  func narrowed() throws {
    try Tool.within { directory in
      let result = try hunt(Self.lazy, "--runs", "60", "--set", "hunt={without: [crash, power]}", in: directory)
      #expect(result.status == 0, "\(result.text)")
      let wrong = try hunt(Self.lazy, "--set", "hunt={without: [powr]}", in: directory)
      #expect(wrong.status == 65 && wrong.errors.contains("did you mean 'power'"), "\(wrong.text)")
    }
  }

  @Test("A hunt alternates between sweep points, and a finding has the settings of its point", .slow)
  func points() throws {
    try Tool.within { directory in
      let vary = "sweep.vary={cluster.nodes+disks: [[3, {}], [5, {lost: 100%, budget: unlimited}]]}"
      let early = try hunt([Tool.leaderCrash], "--set", vary, "--runs", "1", "--out", "h", in: directory)
      #expect(early.status != 0 && early.output.contains("No run with cluster.nodes+disks="), "\(early.text)")
      let result = try hunt(
        [Tool.leaderCrash], "--set", vary, "--runs", "600", "--fail-fast", "--out", "h", in: directory)
      #expect(result.status == 1 && result.errors.contains("2 sweep points"), "\(result.text)")
      let finding = try String(contentsOfFile: "\(directory)/h/finding-1.yaml", encoding: .utf8)
      #expect(finding.contains("lost: 100%") && !finding.contains("sweep"), "\(finding)")
    }
  }

  @Test("Raft without a workload is rejected, because no finding would be a valid scenario")
  func withoutWorkload() throws {
    let result = try Tool.run("hunt", "\(Tool.root)/scenarios/papers/wide-area-election.yaml", "--runs", "1")
    #expect(result.status == 65 && result.errors.contains("add a workload"), "\(result.text)")
  }

  @Test("Joined keys need one value each")
  func joinedKeys() throws {
    let result = try Tool.run("validate", Tool.leaderCrash, "--set", "duration+cluster.nodes=[20s]")
    #expect(result.status == 65 && result.errors.contains("expected a list of 2 values"), "\(result.text)")
  }

  @Test("Ctrl-C during shrinking does not report that nothing was found", .timeLimit(.minutes(2)))
  func interruptedWhileShrinking() throws {
    try Tool.within { directory in
      let process = Process()
      let output = Pipe()
      let errors = Pipe()
      process.executableURL = URL(fileURLWithPath: Tool.path)
      process.arguments = ["hunt", "--fail-fast", "--out", directory, "--set", "duration=10m"] + Self.lazy
      (process.standardOutput, process.standardError) = (output, errors)
      try process.run()
      // The duration of the search is printed just before shrinking begins.
      var log = Data()
      while !String(decoding: log, as: UTF8.self).contains("The search took"), process.isRunning {
        log += errors.fileHandleForReading.availableData
      }
      process.interrupt()
      let text = output.fileHandleForReading.readDataToEndOfFile()
      process.waitUntilExit()
      #expect(process.terminationStatus == 130)
      #expect(!String(decoding: text, as: UTF8.self).contains("Nothing was found"))
    }
  }

  @Test(
    "A hunt uses the scenario's actions, and does not pass while an assertion is unreached", .slow,
    .enabled(if: ServerRun.isSupported))
  func actions() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: 'cat /scenario/lines; until test -e mark; do sleep 1; done'}",
      files: ["lines": #"{"assert": "reachable", "name": "split", "hit": false}"# + "\n"])
    let baseline = try workspace.faultline("hunt", "run.yaml", "--runs", "5")
    #expect(
      baseline.status == 2 && baseline.output.contains("No run reached “reachable: split”"), "\(baseline.text)")
    let actions = "hunt={actions: [{run: {nodes: n1, command: touch mark}}]}"
    let result = try workspace.faultline("hunt", "run.yaml", "--runs", "60", "--fail-fast", "--set", actions)
    #expect(result.status == 1 && result.output.contains("↯ run “touch mark”"), "\(result.text)")
  }

  @Test("The survey restarts all nodes, which reveals lost syncs with any seed", .slow, arguments: 1...3)
  func restart(seed: Int) throws {
    let result = try Tool.within {
      try hunt(Self.lazy, "--stages", "survey", "--seed", "\(seed)", "--no-report", in: $0)
    }
    #expect(result.status == 1 && result.output.contains(": restart of all nodes\n"), "\(result.text)")
  }

  @Test(
    "The survey aims its faults at the files that a server writes, also in a cluster",
    arguments: [(1, "power loss before a sync of log"), (3, "damage (flip) of log")])
  func busyFiles(nodes: Int, row: String) throws {
    let workspace = try Workspace(
      "nodes: \(nodes), server: {command: 'echo >once; while true; do echo >>log; sleep 1; done'}")
    _ = try workspace.faultline(
      "hunt", "run.yaml", "--runs", "0", "--set", "hunt={with: [damage]}", "--junit", "rows.xml")
    let rows = try String(contentsOfFile: "\(workspace.directory)/rows.xml", encoding: .utf8)
    #expect(rows.contains(row) && !rows.contains(" of once"), "\(rows)")
  }

  @Test("A cell of the survey that has passed opens a command that repeats its run", .slow)
  func passedCell() throws {
    try Tool.within { directory in
      _ = try hunt([Tool.leaderCrash], "--stages", "survey", "--runs", "1", "--out", "h", in: directory)
      let page = try String(contentsOfFile: "\(directory)/h/report.html", encoding: .utf8)
      let file = try #require(page.firstMatch(of: /class="cell passed">.*? run (\S+?)<\/code>/)).1
      let result = try Tool.run("run", String(file), in: directory)
      #expect(result.status == 0 && result.output.contains("↯ partition"), "\(result.text)")
    }
  }

  @Test("An unfinished survey is inconclusive, and resuming or merging shards completes it", .slow)
  func unfinishedSurvey() throws {
    try Tool.within { directory in
      let path = [Tool.leaderCrash]
      let first = try hunt(path, "--runs", "2", "--out", "h", in: directory)
      #expect(first.status == 2 && first.output.contains("4 of its 5 runs are missing"), "\(first.text)")
      #expect(first.errors.contains(/The survey needs 5\sruns, or roughly \d/), "\(first.text)")
      #expect(try hunt(path, "--runs", "8", "--out", "h", in: directory).status == 0)
      _ = try hunt(path, "--runs", "1", "--shard", "1/2", "--out", "p1", in: directory)
      #expect(try hunt(path, "--stages", "survey", "--shard", "2/2", "--out", "p2", in: directory).status == 0)
      #expect(try Tool.run("merge", "p1", "p2", "--out", "partial", in: directory).status == 2)
      _ = try hunt(path, "--stages", "survey", "--shard", "1/2", "--out", "p1", in: directory)
      #expect(try Tool.run("merge", "p1", "p2", "--out", "whole", in: directory).status == 0)
    }
  }

  @Test(
    "An action that never succeeds has not been tested", .enabled(if: ServerRun.isSupported),
    arguments: [("false", Int32(2)), ("true", 0)])
  func failingAction(command: String, status: Int32) throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: sleep 999}", "settle: {skip: service-recovers}",
      "hunt: {actions: [{run: {nodes: n1, command: '\(command)'}}]}")
    let result = try workspace.faultline("hunt", "run.yaml", "--stages", "survey")
    #expect(result.status == status && result.output.contains("never succeeded") == (status == 2), "\(result.text)")
  }

  @Test("So has a requested fault that the disk budget always prevents", .slow, .enabled(if: ServerRun.isSupported))
  func preventedFault() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: 'echo x >file; sync; exec sleep 999'}", "settle: {skip: service-recovers}",
      "hunt: {with: [wipe]}")
    let result = try workspace.faultline("hunt", "run.yaml", "--stages", "survey")
    #expect(result.status == 2 && result.output.contains("`wipe` is in `hunt.with`"), "\(result.text)")
  }

  @Test("A check that an action breaks is violated, also among other faults", .enabled(if: ServerRun.isSupported))
  func harmfulAction() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: sleep 999}", "settle: {skip: service-recovers}",
      "faults: [{at: 100ms, for: 100ms, pause: n1}, {at: 500ms, run: {nodes: n1, command: touch broken}}]")
    let result = try workspace.run("expect=[eventually: {command: test ! -e broken, within: 100ms}]")
    #expect(result.status == 1, "\(result.text)")
  }
}
