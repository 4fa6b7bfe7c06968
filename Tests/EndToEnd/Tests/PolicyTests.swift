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

  private static let failover = "say(remediation='failover') if 'failover' in line['remediations'] else say(wait=2)"
  private static let handlers = [
    "plan": failover,
    "analysis": "say(diagnoses=[{'cause': 'runaway'}] if seen['foreign_cpu'] > 0.5 else [])",
    "loop": "say(actions=[{'remediation': 'failover' if seen['foreign_cpu'] > 0.5 else 'release'}])",
  ]

  @Test(
    "An external policy deterministically heals a noisy neighbor in each phase", .slow,
    arguments: ["plan", "analysis", "loop"])
  func heals(phase: String) throws {
    let run = try run(
      Self.handlers[phase]!, "replaces: \(phase)", options: ["--twice"])
    #expect(run.result.status == 0, "\(run.result.text)")
    #expect(try run.measure("availability") > 96 && run.measure("remediations") >= 1)
  }

  @Test(
    "A loop that undoes its remediation does not count as healing, even with another fault in between", .slow,
    arguments: [30, 99])
  func relapse(at time: Int) throws {
    let body =
      "say(actions=[{'remediation': 'failover' if seen['foreign_cpu'] > 0.5 and line['time'] < \(time) else 'release'}])"
    let faults = "{at: 10s, for: 45s, load: {nodes: n4, cpu: 95%, of: host}}, {at: 24s, for: 1s, pause: n6}"
    let result = try run(
      body, "replaces: loop", "faults=[\(faults)]",
      options: ["--set", "expect=[recovers: {during: load, within: 10s}]"]
    ).result
    #expect(result.status == (time == 30 ? 1 : 0), "\(result.text)")
  }

  @Test("A planner that only waits heals nothing, and one with a high decision latency heals late", .slow)
  func decisionLatency() throws {
    let (idle, slow) = (
      try run("say(wait=5)"), try run(Self.failover, "replaces: plan", ".healing.decision_latency=20s")
    )
    #expect(try idle.measure("remediations") == 0 && idle.measure("availability") < 90)
    #expect(try (90.0...95).contains(slow.measure("availability")))
  }

  @Test(
    "A planner failure is a violation that states the cause", .slow,
    arguments: [
      ("1 / 0", "ZeroDivisionError"), ("sys.exit(0)", "exited with status 0 without responding"),
      ("os.kill(os.getpid(), 9)", "was killed by signal 9"), ("time.sleep(60)", "did not respond within 5s"),
      ("print('hello')", "returned 'hello'; expected JSON"),
      ("say(remediation='pray')", "returned 'pray'; expected"),
      ("say(remediation='reroute')", "returned 'reroute'; expected restart"), ("say(wait=0)", "chose no action"),
      ("say(wait='soon')", "SECONDS"),
    ])
  func failures(body: String, words: String) throws {
    let result = try run(body, "timeout: 5s").result
    #expect(
      result.status == 1 && result.output.contains("policy-answers") && result.output.contains(words),
      "\(result.text)")
  }

  @Test("A planner with a syntax error fails even if no incident calls it", .slow)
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

  @Test("A planner that uses host randomness is nondeterministic", .slow)
  func nondeterministic() throws {
    #expect(
      try run("say(wait=1 + int.from_bytes(os.urandom(4), 'big') / 2**32)", options: ["--twice"]).result.status == 3
    )
  }

  @Test(
    "Each loop has its own process, unless feedback is enabled", .slow,
    arguments: [("", 1), (", feedback: true", 6)])
  func processes(keys: String, nodes: Int) throws {
    let body =
      "known = globals().setdefault('known', set()); known.add(line['node']); "
      + "assert len(known) <= \(nodes) and (line['time'] < 30 or len(known) == \(nodes)); say(actions=[])"
    let result = try run(body, "replaces: loop\(keys)").result
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("The process of a crashed node loses its memory", .slow)
  func memory() throws {
    let body =
      "first = globals().setdefault('first', line['time']); assert line['node'] != 'n4' or line['time'] < 20 or first > 20"
    let result = try run("\(body); say(actions=[])", "replaces: loop", "faults=[{at: 20s, for: 5s, crash: n4}]")
      .result
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("A request does not reveal what the default policy would do")
  func noHint() throws {
    let fields = "{'type', 'time', 'node', 'random', 'cause', 'subject', 'remediations', 'observation'}"
    let run = try run("assert set(line) == \(fields); \(Self.failover)")
    #expect(try run.result.status == 0 && run.measure("remediations") >= 1)
  }
}
