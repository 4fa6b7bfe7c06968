import Testing

/// One short test of each main command, for the short suite. `Tests/EndToEnd` has the thorough ones.
@Suite("Smoke tests of the executable")
struct SmokeTests {
  @Test(
    "Commands pass a correct scenario and fail an impossible one",
    arguments: [["run"], ["sweep", "--seeds", "1..2", "--no-report"]])
  func verdicts(command: [String]) throws {
    try Tool.within { (directory: String) throws -> Void in
      #expect(try Tool.run(command + [Tool.leaderCrash, "--out", "passing"], in: directory).status == 0)
      let impossible = ["--set", "expect=[{measure: leader_changes, at_most: 0}]", "--out", "failing"]
      #expect(try Tool.run(command + [Tool.leaderCrash] + impossible, in: directory).status == 1)
    }
  }

  @Test("A sweep without --out stores its results under the name of its file")
  func defaultDirectory() throws {
    try Tool.within { (directory: String) throws -> Void in
      #expect(try Tool.run(["sweep", Tool.leaderCrash], in: directory).status == 0)
      #expect(try Tool.files(in: "\(directory)/results/sweeps/leader-crash")["results.sqlite"] != nil)
    }
  }

  @Test("A hunt finds that a real program cannot restart", .enabled(if: ServerRun.isSupported))
  func hunt() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: 'test -e lock && exit 1; touch lock; sync; sleep 999'}")
    #expect(try workspace.run().status == 0)
    let result = try workspace.faultline("hunt", "run.yaml", "--runs", "10", "--fail-fast", "--shrink", "1ms")
    #expect(result.status == 1)
    #expect(result.text.contains("process-runs violated"))
  }
}
