import Foundation
import Testing

@Suite("Worker processes")
struct WorkerTests {
  /// Runs a command, and kills one of its workers as soon as there is one.
  private func killWorker(of arguments: String, in directory: String) throws -> Tool.ProcessResult {
    let script = """
      \(Tool.path) \(arguments) &
      until pkill -KILL -n -P $! -f ' worker '; do kill -0 $! || exit 9; sleep 0.01; done; wait $!
      """
    return try Tool.run(["-c", script], in: directory, program: "/bin/sh")
  }

  @Test("A killed worker costs `run` one run, which is reported with the command that repeats it", .slow)
  func run() throws {
    try Tool.within { directory in
      let result = try killWorker(of: "run \(Tool.leaderCrash) --seeds 1..20 --junit junit.xml", in: directory)
      #expect(result.status == 70 && result.text.contains("19 passed"), "\(result.text)")
      #expect(result.text.contains("killed by SIGKILL") && result.text.contains("--seed "))
      #expect(try String(contentsOfFile: "\(directory)/junit.xml", encoding: .utf8).contains(#"errors="1""#))
    }
  }

  @Test("A killed worker does not change the result of shrinking", .slow)
  func shrink() throws {
    try Tool.within { directory in
      let failing = "--set=expect=[{measure: elections, at_most: 0}]"
      let killed = try killWorker(of: "shrink \(Tool.leaderCrash) '\(failing)'", in: directory)
      #expect(killed.status == 0, "\(killed.text)")
      #expect(try killed.output == Tool.run("shrink", Tool.leaderCrash, failing, in: directory).output)
    }
  }

  @Test(
    "A run has the same summary in a worker as on its own", .slow,
    arguments: ["raft/leader-crash", "gossip/spread"])
  func sameSummary(scenario: String) throws {
    try Tool.within { directory in
      func firstSummary(seeds: String) throws -> String? {
        try Tool.run(
          "run", "\(Tool.root)/scenarios/\(scenario).yaml", "--seeds", seeds, "--format=json", in: directory
        )
        .lines.first?.replacing(/"wall_ns":\d+/, with: "")
      }
      let alone = try #require(try firstSummary(seeds: "1..1"))
      #expect(try firstSummary(seeds: "1..2") == alone)
    }
  }

  @Test("A hunt is inconclusive if one of its shards is missing", .slow)
  func missingShard() throws {
    try Tool.within { directory in
      for shard in 1...3 {
        try Tool.run("hunt", Tool.leaderCrash, "--runs=6", "--shard=\(shard)/3", "--out=s\(shard)", in: directory)
      }
      let partial = try Tool.run("merge", "s1", "s3", "--out", "partial", in: directory)
      #expect(partial.status == 2 && partial.text.contains("shards are missing: 2"), "\(partial.text)")
      #expect(try Tool.run("results", "partial", in: directory).status == 2)
      #expect(try Tool.run("merge", "partial", "s2", "--out", "all", in: directory).status == 0)
    }
  }
}
