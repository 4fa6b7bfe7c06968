import Foundation
import Testing

@Suite("What all campaigns share")
struct CampaignTests {
  private static let failing = [Tool.leaderCrash, "--set", "expect=[{measure: elections, at_most: 0}]"]

  @Test("The four commands have the same options", arguments: ["run", "sweep", "hunt", "crashes"])
  func options(command: String) throws {
    let help = try Tool.run(command, "--help").output
    for option in [
      "--for", "--jobs", "--format", "--junit", "--fail-fast", "--resume", "--fresh", "--shard", "<paths>",
    ] {
      #expect(help.contains(option), "\(option)")
    }
  }

  @Test("A killed worker does not end a hunt, or change its result", .slow)
  func killedWorker() throws {
    try Tool.within { directory in
      let hunt = "\(Tool.path) hunt \(Tool.leaderCrash) --runs 150 --jobs 2"
      let script = """
        \(hunt) --out killed & until pkill -KILL -n -P $! -f ' worker '; do kill -0 $! || exit 9; sleep 0.05; done; wait $!
        """
      let killed = try Tool.run(["-c", script], in: directory, program: "/bin/sh")
      #expect(killed.status == 0, "\(killed.text)")
      #expect(
        try killed.output == Tool.run(["-c", "\(hunt) --out whole"], in: directory, program: "/bin/sh").output)
    }
  }

  @Test("`run` stops at the first failure or at the time limit, and passes only if each scenario has run", .slow)
  func limits() throws {
    try Tool.within { directory in
      let options = ["--seeds", "1..100000", "--artifacts", "none"]
      let stopped = try Tool.run(["run"] + Self.failing + options + ["--fail-fast"], in: directory)
      #expect(stopped.status == 1 && stopped.errors.contains("after 1 of"), "\(stopped.text)")
      let late = try Tool.run(["run", Tool.leaderCrash, Tool.leaderCrash, "--for", "1s"] + options, in: directory)
      #expect(late.status == 2 && late.output.contains("no run finished"), "\(late.text)")
    }
  }

  @Test(
    "The JUnit report of interrupted runs has a failure, although each run has passed", arguments: ["run", "sweep"])
  func interruptedJUnit(command: String) throws {
    try SweepFixture.within { directory in
      let script = """
        "$0" \(command) quick.yaml --seeds 1..100000 --junit ci/junit.xml 2>log &
        timeout 60 sh -c 'until grep -qs "runs of" log; do sleep 0.1; done'
        kill $!; wait $!
        """
      let result = try Tool.run(["-c", script, Tool.path], in: directory, program: "/bin/sh")
      let report = try String(contentsOfFile: "\(directory)/ci/junit.xml", encoding: .utf8)
      #expect(result.status == 130 && report.contains(/<failure type="inconclusive" message="[^"]* of \S+ runs/))
    }
  }

  @Test(
    "Invalid input replaces the JUnit report of an earlier pass",
    arguments: ["run", "sweep", "hunt", "crashes", "results"])
  func staleJUnit(command: String) throws {
    try Tool.within { directory in
      let pass = ["run", Tool.leaderCrash, "--artifacts", "none", "--junit", "junit.xml"]
      try #require(try Tool.run(pass, in: directory).status == 0)
      #expect(try Tool.run(command, "missing.yaml", "--junit", "junit.xml", in: directory).status == 65)
      #expect(try String(contentsOfFile: "\(directory)/junit.xml", encoding: .utf8).contains("<failure "))
    }
  }

  @Test(
    "An interrupted hunt leaves no earlier report, and does not pass without the scenarios that it did not reach")
  func interruptedHunt() throws {
    try SweepFixture.within { directory in
      let text = SweepFixture.text.replacing(/\nsweep: .*/, with: "")
      for name in ["quick", "later"] {
        try text.replacing("quick", with: name).write(
          toFile: "\(directory)/\(name).yaml", atomically: true, encoding: .utf8)
      }
      let script = """
        "$0" hunt quick.yaml --runs 1 --out out --quiet >/dev/null; test -e out/summary.md || exit
        "$0" hunt quick.yaml later.yaml --for 10m --out out 2>log &
        timeout 60 sh -c 'until grep -qs "Hunting in quick" log; do sleep 0.1; done'
        kill $!; wait $!
        """
      #expect(try Tool.run(["-c", script, Tool.path], in: directory, program: "/bin/sh").status == 130)
      let files = try Tool.files(in: "\(directory)/out").keys
      #expect(Set(files).isDisjoint(with: ["report.html", "report.json", "summary.md"]))
      let results = try Tool.run("results", "out", in: directory)
      #expect(results.status == 2 && results.text.contains("The scenario has not run"), "\(results.text)")
    }
  }

  @Test("A sweep does not pass if the time limit left one of its scenarios without a run")
  func untestedScenario() throws {
    try Tool.within { directory in
      let text = try String(contentsOfFile: Tool.leaderCrash, encoding: .utf8)
      let slow = text.replacing("name: leader-crash", with: "name: slow").replacing(
        /duration: \w+/, with: "duration: 900h")
      try slow.write(toFile: "\(directory)/slow.yaml", atomically: true, encoding: .utf8)
      let result = try Tool.run(
        "sweep", Tool.leaderCrash, "slow.yaml", "--for", "3s", "--out", "out", in: directory)
      #expect(result.status == 2 && result.output.contains("slow: no run finished"), "\(result.text)")
    }
  }

  @Test("The shards of `run` can be resumed and merged", .slow)
  func shardsOfRun() throws {
    try Tool.within { directory throws in
      func run(_ shard: Int) throws -> Tool.ProcessResult {
        try Tool.run(
          "run", Tool.leaderCrash, "--seeds", "1..6", "--shard", "\(shard)/2", "--out", "s\(shard)", in: directory)
      }
      #expect(try run(1).status == 0)
      #expect(try run(1).errors.contains("3 already have results"))
      #expect(try Tool.run("merge", "s1", "--out", "half", in: directory).status == 2)
      #expect(try run(2).status == 0)
      #expect(try Tool.run("merge", "s1", "s2", "--out", "all", in: directory).status == 0)
    }
  }

  @Test("A hunt takes a directory, and skips its findings file", .slow)
  func directory() throws {
    try Tool.within { directory in
      for name in ["raft/leader-crash", "gossip/spread"] {
        try FileManager.default.copyItem(
          atPath: "\(Tool.root)/scenarios/\(name).yaml", toPath: "\(directory)/\(name.dropFirst(5).suffix(6)).yaml")
      }
      try "findings: []\n".write(toFile: "\(directory)/findings.yaml", atomically: true, encoding: .utf8)
      let result = try Tool.run(
        "hunt", ".", "--for", "10m", "--runs", "8", "--out", "out", "--format", "json", in: directory)
      #expect(result.status == 0, "\(result.text)")
      #expect((try Tool.object(result.output)["scenarios"] as? [Any])?.count == 2)
    }
  }

  @Test("A directory holds the results of only one kind of campaign")
  func kinds() throws {
    try Tool.within { directory in
      try Tool.run("sweep", Tool.leaderCrash, "--out", "out", in: directory)
      for fresh in [[], ["--fresh"]] {
        let result = try Tool.run(["hunt", Tool.leaderCrash, "--runs", "1", "--out", "out"] + fresh, in: directory)
        #expect(result.status == 65 && result.errors.contains("results of `sweep`"), "\(result.text)")
      }
    }
  }
}
