import Foundation
import Testing

/// A project with the store of `Tests/Fixtures/Findings/log.c`, whose bugs are selected when it is built.
private final class Project {
  private let workspace: Workspace
  var directory: String { workspace.directory }

  init() throws {
    workspace = try Workspace("")
    try FileManager.default.removeItem(atPath: "\(workspace.directory)/run.yaml")
    try FileManager.default.copyItem(
      atPath: "\(Tool.root)/Tests/Fixtures/Findings/single.yaml", toPath: "\(workspace.directory)/store.yaml")
  }

  func build(_ macros: String...) throws { try build(macros) }

  func build(_ macros: [String], from source: String = "log.c") throws {
    let arguments =
      ["-w", "-o", "store", "\(Tool.root)/Tests/Fixtures/Findings/\(source)"] + macros.map { "-D\($0)" }
    try #require(try Tool.run(arguments, in: directory, program: "/usr/bin/cc").status == 0)
  }

  /// Runs a command, and returns its exit code and the state of each symptom, which is `accepted` only if all its findings are.
  func states(_ arguments: String...) throws -> (status: Int32, states: [String: String]) {
    let result = try Tool.run(arguments + ["--format", "json"], in: directory)
    let scenario = (try Tool.object(result.output)["scenarios"] as? [[String: Any]])?.first
    let findings = try #require(scenario?["findings"] as? [[String: Any]], "\(result.text)")
    let states = findings.map { ("\($0["id"] ?? "")".prefix { $0 != "@" }.description, "\($0["state"] ?? "")") }
    return (result.status, Dictionary(states) { $0 == "accepted" ? $1 : $0 })
  }

  func hunt(runs: Int, shrink: String = "1ms") throws -> (status: Int32, states: [String: String]) {
    try states(
      "hunt", "store.yaml", "--runs", "\(runs)", "--shrink", shrink, "--out", "out", "--junit", "out/junit.xml")
  }

  func read(_ name: String) throws -> String { try String(contentsOfFile: "\(directory)/\(name)", encoding: .utf8) }

  func write(_ text: String, to name: String) throws {
    try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8)
  }

  func accept(_ ids: String..., under faults: [String] = ["crash", "power", "stop"]) throws {
    let entries = ids.flatMap { id in
      faults.enumerated().map { index, fault in
        "  - {id: \(id)\(index == 0 ? "" : "@" + fault), scenario: store, status: accepted, reason: known, under: [\(fault)]}\n"
      }
    }
    try write("findings:\n" + entries.joined(), to: "findings.yaml")
  }
}

@Suite("The life cycle of findings", .enabled(if: ServerRun.isSupported))
struct FindingTests {
  private let lock = "exit-1-another-instance-holds-lock"
  /// Enough runs to finish the survey, without which a hunt does not pass.
  private let surveyRuns = 6

  @Test(
    "Three bugs are three findings. With two accepted, the hunt fails only for the third, and passes after its fix",
    .slow)
  func threeBugs() throws {
    let project = try Project()
    try project.build("STALE_LOCK", "WRONG_OFFSET", "NO_SYNC")
    #expect(try project.hunt(runs: 30) == (1, [lock: "new", "unknown-value": "new", "lost-write": "new"]))
    #expect(try project.read("out/summary.md").contains("To track the findings across versions, copy"))
    try project.accept(lock, "unknown-value")
    #expect(try project.hunt(runs: 0) == (1, [lock: "accepted", "unknown-value": "accepted", "lost-write": "new"]))
    #expect(try project.read("out/junit.xml").contains(#"name="lost-write""#))
    #expect(try project.read("out/junit.xml").contains(#"failures="1" errors="0" skipped="6""#))
    try project.build("STALE_LOCK", "WRONG_OFFSET")
    let states = [lock: "accepted", "unknown-value": "accepted", "lost-write": "fixed"]
    // A handwritten acceptance lets no hunt pass until it has the evidence of its failures.
    #expect(try project.hunt(runs: surveyRuns) == (2, states))
    #expect(try project.read("out/summary.md").contains("nearby schedules passed"))
    #expect(try project.read("out/summary.md").contains("findings.yaml is out of date"))
    _ = try project.states("hunt", "store.yaml", "--runs", "0", "--out", "out", "--update-findings")
    #expect(try project.read("findings.yaml").contains("evidence:"))
    #expect(try project.hunt(runs: 0) == (0, states))
    try project.build("STALE_LOCK", "WRONG_OFFSET", "NO_SYNC")
    #expect(try project.hunt(runs: 2).states["lost-write"] == "regressed")
  }

  @Test("A finding can be confirmed as fixed although the fix keeps its trigger from firing", .slow)
  func triggerThatFixRemoves() throws {
    let project = try Project()
    let fault =
      "{id: 1, at: 500ms, when: {nodes: [n1], after: send, unsynced: true, within: 1s}, for: 30ms, power: n1}"
    try project.write(
      """
      findings:
        - {id: lost-write, scenario: store, status: open, in_search: {runs: 10, failures: 9}, schedule: {faults: ["\(fault)"]}}
      """, to: "findings.yaml")
    try project.build()
    #expect(try project.hunt(runs: surveyRuns) == (0, ["lost-write": "fixed"]))
  }

  @Test(
    "If the program no longer changes the file that triggered a finding, a recheck tells a fix from a renamed file",
    .slow,
    arguments: [([], "fixed"), (["IN_PLACE"], "open")])
  func triggerOnFormerFile(macros: [String], state: String) throws {
    let project = try Project()
    let id = "exit-1-snapshot-is-truncated"
    let fault =
      "{id: 1, at: 500ms, when: {nodes: [n1], after: truncate, path: former, within: 1s}, for: 30ms, crash: n1}"
    try project.write(
      """
      findings:
        - {id: \(id), scenario: store, status: open, nearby: {runs: 12, failures: 12}, schedule: {faults: ["\(fault)"], durable_start: true}}
      """, to: "findings.yaml")
    try project.build(macros, from: "snapshot.c")
    #expect(try project.hunt(runs: 1).states == [id: state])
  }

  @Test("The findings file alone keeps a finding open after a rebuild, and so does the finding's scenario", .slow)
  func rebuilt() throws {
    let project = try Project()
    try project.build("NO_SYNC")
    let first = try project.states(
      "hunt", "store.yaml", "--runs", "9", "--fail-fast", "--update-findings", "--out", "old")
    #expect(first == (1, ["lost-write": "new"]))
    try project.build("NO_SYNC", "LOG_LINES", "EXTRA_RANDOM")
    #expect(try project.hunt(runs: 1) == (1, ["lost-write": "open"]))
    #expect(try Tool.run("run", "old/finding-1.yaml", in: project.directory).status == 1)
    try project.build()
    #expect(try Tool.run("run", "old/finding-1.yaml", in: project.directory).status == 0)
  }

  @Test("A finding that has not been rechecked keeps the hunt from passing, and its files are kept", .slow)
  func unconfirmed() throws {
    let project = try Project()
    try project.build("NO_SYNC")
    try #require(try project.hunt(runs: 1).status == 1)
    try project.build()
    #expect(try project.hunt(runs: 0) == (2, ["lost-write": "unconfirmed"]))
    #expect(try project.read("out/finding-1.yaml").contains("lost-write"))
  }

  @Test("The rechecks go on when the search has run out of schedules", .slow, arguments: ["1", "2"])
  func rechecksAfterSurvey(jobs: String) throws {
    let project = try Project()
    try project.build("NO_SYNC")
    try #require(try project.hunt(runs: 1).status == 1)
    try project.build()
    let result = try project.states("hunt", "store.yaml", "--stages", "survey", "--jobs", jobs, "--out", "out")
    #expect(result == (0, ["lost-write": "fixed"]))
  }

  @Test("A finding is rechecked with the closest settings if its sweep point no longer exists", .slow)
  func changedSweep() throws {
    let project = try Project()
    try project.build()
    try FileManager.default.moveItem(atPath: "\(project.directory)/store", toPath: "\(project.directory)/good")
    try project.build("NO_SYNC")
    let scenario = try project.read("store.yaml")
    let commands = "cluster.server.command: [/scenario/good, /scenario/store]"
    try project.write(scenario + "sweep: {vary: {\(commands)}}\n", to: "store.yaml")
    try #require(try project.hunt(runs: 12) == (1, ["lost-write": "new"]))
    try project.write(scenario + "sweep: {vary: {\(commands), workload.keys: [5]}}\n", to: "store.yaml")
    #expect(try project.hunt(runs: 1) == (1, ["lost-write": "open"]))
  }

  @Test("Renaming a scenario does not silently drop its open findings", .slow)
  func renamed() throws {
    let project = try Project()
    try project.build()
    try project.write("findings: [{id: lost-write, scenario: older, status: open}]", to: "findings.yaml")
    let result = try Tool.run("hunt", "store.yaml", "--runs", "2", in: project.directory)
    #expect(result.status == 2 && result.output.contains("is named 'older'"), "\(result.text)")
    try project.write("name: older", to: "other.yaml")
    #expect(try project.hunt(runs: surveyRuns).status == 0)
  }

  @Test(
    "A scenario that cannot be tested does not hide the findings of another, and `--fresh` keeps foreign files",
    .slow)
  func untestable() throws {
    let project = try Project()
    try project.build("NO_SYNC")
    let idle = try project.read("store.yaml").replacing("name: store", with: "name: idle")
      .replacing("/scenario/store", with: "sleep 1000")
    try project.write(idle, to: "idle.yaml")
    try FileManager.default.createDirectory(
      atPath: "\(project.directory)/finding-7", withIntermediateDirectories: true)
    try project.write("mine", to: "finding-7/notes")
    let result = try project.states(
      "crashes", "store.yaml", "idle.yaml", "--set=duration=400ms", "--states=0", "--shrink=1ms", "--out=.",
      "--fresh")
    #expect(result == (1, ["lost-write": "new"]))
    #expect(try project.read("finding-7/notes") == "mine")
    #expect(try Tool.run("results", ".", in: project.directory).text.contains("Without a crash, idle"))
  }

  @Test(
    "A regression test whose own seed passes does not pass in any mode", .slow,
    arguments: [["run"], ["run", "--resume"], ["sweep"], ["run", "--twice"]])
  func otherSeeds(command: [String]) throws {
    let project = try Project()
    try project.build("NO_SYNC")
    let scenario =
      try project.read("store.yaml") + "faults: [{at: 1s, for: 100ms, power: n1}]\nsettle: {watch: 1s}\n"
    try project.write(scenario, to: "store.yaml")
    let passing = try #require(
      try (1...40).first {
        try Tool.run("run", "store.yaml", "--seed", "\($0)", "--artifacts", "none", in: project.directory).status
          == 0
      })
    try project.write(scenario + "seed: \(passing)\nfinding: {id: lost-write, seeds: 10}\n", to: "store.yaml")
    let result = try Tool.run(command + ["store.yaml", "--out", "out"], in: project.directory)
    #expect(result.status == 1, "\(result.text)")
  }

  @Test("Accepting a slow recovery hides neither a server that never recovers nor a lost write", .slow)
  func acceptedOutage() throws {
    let project = try Project()
    let scenario = try project.read("store.yaml").replacing("[safety,", with: "[safety, recovers: {within: 1s},")
    try project.write(
      scenario.replacing("duration: 3s", with: "duration: 6s\nsettle: {within: 1m}"), to: "store.yaml")
    func hunt(_ macros: String...) throws -> (status: Int32, states: [String: String]) {
      try project.build(macros)
      return try project.states("hunt", "store.yaml", "--runs=5", "--fresh", "--no-report", "--fail-fast")
    }
    let late = "recovers-late-connection-refused"
    try project.accept(late)
    #expect(try hunt("SLOW_RESTART") == (0, [late: "accepted"]))
    #expect(try hunt("SLOW_RESTART", "NO_SYNC").states["lost-write"] == "new")
    let hung = try hunt("HUNG_RESTART")
    #expect(hung.status == 1 && hung.states.contains { $0.key.contains("recovers-") && $0.value == "new" })
  }

  @Test("Accepting an error accepts neither a similar one, nor the same one under other faults")
  func quotedName() throws {
    let project = try Project()
    func hunt(failingWith error: String) throws -> (status: Int32, states: [String: String]) {
      let scenario = """
        faultline: 1
        name: store
        duration: 3s
        cluster:
          nodes: 1
          program: server
          server:
            command: |
              if test -e started; then echo 'error: cannot open “a.db”: \(error)' >&2; exit 1; fi
              touch started; sync; exec sleep infinity
        hunt: {without: [power, stop, hold_thread, disk, clock, slow, latency, link, partition]}
        expect: [safety]
        """
      try project.write(scenario, to: "store.yaml")
      return try project.states(
        "hunt", "store.yaml", "--runs=6", "--jobs=1", "--shrink=1ms", "--fresh", "--no-report", "--fail-fast")
    }
    try project.accept("exit-1-cannot-open-a-db-locked")
    #expect(try hunt(failingWith: "locked").states["exit-1-cannot-open-a-db-locked"] == "accepted")
    try project.accept("exit-1-cannot-open-a-db-locked", under: ["partition"])
    #expect(try hunt(failingWith: "locked").states["exit-1-cannot-open-a-db-locked"] == "new")
    try project.accept("exit-1-cannot-open-a-db-locked")
    let other = try hunt(failingWith: "corrupt")
    #expect(other.status == 1 && other.states["exit-1-cannot-open-a-db-corrupt"] == "new")
  }

  @Test("A findings file that cannot be read is an error")
  func unreadableFile() throws {
    let project = try Project()
    try project.build()
    try FileManager.default.createDirectory(
      atPath: "\(project.directory)/findings.yaml", withIntermediateDirectories: false)
    let result = try Tool.run("hunt", "store.yaml", "--runs", "1", in: project.directory)
    #expect(
      result.status == 65 && result.errors.contains("findings.yaml:1:1: this is a directory"), "\(result.text)")
  }

  @Test("A hunt waits while another command updates the findings file, and keeps its entries")
  func concurrentUpdate() throws {
    let project = try Project()
    try project.build("NO_SYNC")
    try project.write("findings: []", to: "findings.yaml")
    try project.write("findings: [{id: other, scenario: other, status: fixed}]", to: "updated")
    let script = """
      exec 9<findings.yaml; flock 9
      \(Tool.path) hunt store.yaml --runs 1 --no-report --update-findings 9<&- &
      until grep -q "> FLOCK.* $! " /proc/locks; do kill -0 $! || exit 9; sleep 0.05; done
      mv updated findings.yaml; exec 9<&-; wait $!
      """
    #expect(try Tool.run(["-c", script], in: project.directory, program: "/bin/sh").status == 1)
    #expect(try project.read("findings.yaml").contains(/id: other(?s:.*)id: "lost-write"/))
  }

  @Test("`crashes` does not pass before it has run all of its trials", .slow)
  func unfinishedCrashes() throws {
    let project = try Project()
    try project.build()
    let command = ["crashes", "store.yaml", "--set=duration=400ms", "--out=out"]
    #expect(try Tool.run(command + ["--shard=1/2"], in: project.directory).status == 0)
    let late = try Tool.run(command + ["--for=1ms"], in: project.directory)
    #expect(late.status == 2 && late.text.contains("trials have a result. Rerun"), "\(late.text)")
    #expect(try Tool.run("results", "out", in: project.directory).status == 2)
    #expect(try Tool.run(command, in: project.directory).status == 0)
  }

  @Test("No acceptance covers a failure without faults")
  func acceptedWithoutEvidence() throws {
    let project = try Project()
    try "#!/bin/sh\nexit 3\n".write(toFile: "\(project.directory)/store", atomically: true, encoding: .utf8)
    chmod("\(project.directory)/store", 0o755)
    try project.accept("exit-3")
    #expect(try project.hunt(runs: 3) == (1, ["exit-3": "new"]))
  }

  @Test("`crashes` has the same findings, and its shards can be merged and reported", .slow)
  func crashes() throws {
    let project = try Project()
    try project.build("TORN_RECORD")
    let options = ["--set", "duration=400ms", "--shrink", "1ms"]
    for shard in 1...2 {
      try Tool.run(
        ["crashes", "store.yaml", "--shard", "\(shard)/2", "--out", "s\(shard)"] + options, in: project.directory)
    }
    let id = "sigabrt-assertion-count-sizeof-record-failed-c0195b72"
    #expect(try project.states("merge", "s1", "s2", "--out", "out") == (1, [id: "new"]))
    #expect(try project.states("results", "out") == (1, [id: "new"]))
    #expect(try Tool.run("export", "out", "--csv", "csv", in: project.directory).status == 0)
    #expect(try Tool.run("report", "out", "--out", "page.html", in: project.directory).status == 0)
    #expect(try project.read("page.html").contains(id))
    try project.build()
    let partial = try project.states("crashes", "store.yaml", "--set=duration=400ms", "--out=out", "--states=0")
    #expect(partial == (2, [id: "unconfirmed"]))
    #expect(try project.states("crashes", "store.yaml", "--set=duration=400ms", "--out=out") == (0, [id: "fixed"]))
  }

  @Test(
    "A mistake in the findings file is reported with its line",
    arguments: [("status: accepted", "needs a 'reason'"), ("status: acepted", "did you mean 'accepted'")])
  func invalidFile(entry: String, message: String) throws {
    let project = try Project()
    try project.build()
    try "findings:\n  - {id: a, scenario: store, \(entry)}\n".write(
      toFile: "\(project.directory)/findings.yaml", atomically: true, encoding: .utf8)
    let result = try Tool.run("hunt", "store.yaml", "--runs", "1", in: project.directory)
    #expect(
      result.status == 65 && result.errors.contains("findings.yaml:2:") && result.errors.contains(message),
      "\(result.text)")
  }
}
