import Foundation
import Testing

@Suite("Policies in any language")
struct PolicyTests {
  /// - Parameter body: Python code that responds to the request `line`. `seen` is the request's observation.
  private func run(
    _ body: String, _ keys: String = "replaces: plan", _ setting: String = "seed=1", options: [String] = []
  ) throws -> MeshRun {
    let program = """
      import json, os, sys, time
      def say(**answer): print(json.dumps(answer), flush=True)
      for text in sys.stdin:
          line = json.loads(text)
          seen = line["observation"]
          \(body)
      """
    return try MeshRun(
      MeshRun.noisyNeighbor, ".healing.policy={command: [python3, policy.py], \(keys)}", setting,
      files: ["policy.py": program], options: options)
  }

  private static let failover = "say(remedy='failover') if 'failover' in line['remedies'] else say(wait=2)"
  private static let handlers = [
    "plan": failover,
    "analysis": "say(diagnoses=[{'cause': 'runaway'}] if seen['foreign_cpu'] > 0.5 else [])",
    "loop": "say(actions=[{'remedy': 'failover' if seen['foreign_cpu'] > 0.5 else 'release'}])",
  ]

  @Test(
    "An external policy deterministically heals a noisy neighbor in each phase and arrangement",
    arguments: ["plan", "analysis", "loop"], ["node", "region", "hierarchy", "central"])
  func heals(phase: String, arrangement: String) throws {
    let run = try run(
      Self.handlers[phase]!, "replaces: \(phase)", ".healing.arrangement=\(arrangement)", options: ["--twice"])
    #expect(run.result.status == 0, "\(run.result.text)")
    #expect(try run.measure("availability") > 96 && run.measure("remedies") >= 1)
  }

  @Test(
    "A loop that undoes its remediation does not count as healing, even with another fault in between",
    arguments: [30, 99])
  func relapse(at time: Int) throws {
    let body =
      "say(actions=[{'remedy': 'failover' if seen['foreign_cpu'] > 0.5 and line['time'] < \(time) else 'release'}])"
    let faults = "{at: 10s, for: 45s, load: {nodes: n4, cpu: 95%, of: host}}, {at: 24s, for: 1s, pause: n6}"
    let result = try run(
      body, "replaces: loop", "faults=[\(faults)]",
      options: ["--set", "expect=[heals: {kinds: load, within: 10s}]"]
    ).result
    #expect(result.status == (time == 30 ? 1 : 0), "\(result.text)")
  }

  @Test("A planner that only waits heals nothing, and one with a high decision latency heals late")
  func decisionLatency() throws {
    let (idle, slow) = (
      try run("say(wait=5)"), try run(Self.failover, "replaces: plan", ".healing.decision_latency=20s")
    )
    #expect(try idle.measure("remedies") == 0 && idle.measure("availability") < 90)
    #expect(try (90.0...95).contains(slow.measure("availability")))
  }

  @Test(
    "A planner failure is a violation that states the cause",
    arguments: [
      ("1 / 0", "ZeroDivisionError"), ("sys.exit(0)", "exited with status 0 without responding"),
      ("os.kill(os.getpid(), 9)", "was killed by signal 9"), ("time.sleep(60)", "did not respond within 5s"),
      ("print('hello')", "returned 'hello'; expected JSON"), ("say(remedy='pray')", "returned 'pray'; expected"),
      ("say(remedy='reroute')", "returned 'reroute'; expected restart"), ("say(wait=0)", "chose no action"),
      ("say(wait='soon')", "SECONDS"),
    ])
  func failures(body: String, words: String) throws {
    let result = try run(body, "timeout: 5s").result
    #expect(
      result.status == 1 && result.output.contains("policy-answers") && result.output.contains(words),
      "\(result.text)")
  }

  @Test("A planner with a syntax error fails even if no incident calls it")
  func unused() throws {
    let broken = try run("say(", "replaces: plan", "faults=[]").result
    #expect(broken.status == 1 && broken.output.contains("SyntaxError"), "\(broken.text)")
    #expect(try run(Self.failover, "replaces: plan", "faults=[]").result.status == 0)
  }

  @Test("A busy policy process terminates when Faultline is killed")
  func orphan() throws {
    try Tool.within { directory in
      let lock = "import fcntl; held = open('\(directory)/lock', 'w'); fcntl.flock(held, fcntl.LOCK_EX)"
      _ = try? run("\(lock); os.kill(os.getppid(), 9); time.sleep(60); open('\(directory)/survived', 'w')")
      try #require(FileManager.default.fileExists(atPath: "\(directory)/lock"))
      try Tool.run(["\(directory)/lock", "true"], program: "/usr/bin/flock")
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/survived"))
    }
  }

  @Test("A planner that uses host randomness is nondeterministic")
  func nondeterministic() throws {
    #expect(
      try run("say(wait=1 + int.from_bytes(os.urandom(4), 'big') / 2**32)", options: ["--twice"]).result.status == 3
    )
  }

  private func score(_ options: [String], _ check: (Tool.ProcessResult, _ directory: String) throws -> Void) throws
  {
    try Tool.within { directory in
      try MeshRun.scenario.write(toFile: "\(directory)/small.yaml", atomically: true, encoding: .utf8)
      let words = ["score", "small.yaml", "--seeds", "1..3", "--out", "out", "--set", MeshRun.noisyNeighbor]
      try check(try Tool.run(words + options, in: directory), directory)
    }
  }

  @Test("`score` rates a program between no policy and the oracle, and writes a report and a table of runs")
  func scores() throws {
    try score(["--command", "python3 \(Tool.root)/python/examples/threshold.py"]) { result, directory in
      let cells = try #require(result.lines.last, "\(result.text)").split(separator: "|").map {
        $0.split(separator: " ")[0]
      }
      #expect(cells.count == 5 && cells[0] == "score" && cells[1] == "0.0" && cells[4] == "100.0")
      #expect((50.0..<100).contains(Double(cells[3]) ?? 0))
      let files = try Tool.files(in: "\(directory)/out")
      #expect(files["score.html"] != nil && files["runs.csv"]?.count { $0 == UInt8(ascii: "\n") } == 13)
    }
  }

  @Test("A program that fails gets no score")
  func noScore() throws {
    try score(["--command", "false"]) { result, directory in
      #expect(result.status == 1 && result.output.isEmpty && result.text.contains("there is no score"))
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/out/score.html"))
    }
  }
}
