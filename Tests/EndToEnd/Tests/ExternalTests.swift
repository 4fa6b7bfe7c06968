import Foundation
import Testing

/// Tests programs written in other languages as cluster nodes.
@Suite("External programs")
struct ExternalTests {
  private static func isInstalled(_ program: String) -> Bool {
    (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").contains {
      FileManager.default.isExecutableFile(atPath: "\($0)/\(program)")
    }
  }

  private static let directory = "\(Tool.root)/scenarios/external"

  private static let clang =
    (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map { "\($0)/clang" }.first {
      FileManager.default.isExecutableFile(atPath: $0)
    } ?? ""

  struct Example: Sendable {
    let scenario: String
    let interpreter: String
    let program: String
    /// The option that enables a bug in the program.
    let defect: String
    /// A substring of the verdict expected when the bug is enabled.
    let verdict: String
  }

  @Test(
    "A correct program passes, and the same program with a bug does not", .slow,
    arguments: [
      Example(
        scenario: "echo", interpreter: "bash", program: "echo.sh", defect: "--shorten",
        verdict: "echo-returns-the-text violated"),
      Example(
        scenario: "unique-ids", interpreter: "perl", program: "ids.pl", defect: "--clock",
        verdict: "identifiers-are-unique violated"),
      Example(
        scenario: "broadcast", interpreter: "node", program: "gossip.js", defect: "--once",
        verdict: "✗ converges"),
      Example(
        scenario: "counter", interpreter: "python3", program: "counter.py", defect: "--lazy",
        verdict: "✗ converges"),
      Example(
        scenario: "store", interpreter: "python3", program: "store.py", defect: "--cache",
        verdict: "linearizability violated"),
      Example(
        scenario: "log", interpreter: "python3", program: "log.py", defect: "--local",
        verdict: "one-message-at-each-offset violated"),
      Example(
        scenario: "log", interpreter: "python3", program: "log.py", defect: "--silent", verdict: "✗ converges"),
    ].filter { isInstalled($0.interpreter) })
  func examples(example: Example) throws {
    try Tool.within { directory in
      let run = ["run", "\(Self.directory)/\(example.scenario).yaml", "--out", directory]
      let right = try Tool.run(run + ["--twice", "--seeds", "1..3"])
      #expect(right.status == 0, "\(right.output)\(right.errors)")
      #expect(!right.output.contains("perhaps not"))

      let command = "cluster.program.command=[\(Self.directory)/nodes/\(example.program), \(example.defect)]"
      let wrong = try Tool.run(run + ["--set", command, "--set", "settle.within=5s"], in: directory)
      #expect(wrong.status == 1)
      #expect(wrong.output.contains(example.verdict), "\(wrong.output)")
    }
  }

  @Test("A compiled program runs like a script", .slow, .enabled(if: isInstalled("clang")))
  func compiled() throws {
    try Tool.within { directory in
      let compiler = try Tool.run(
        ["-O1", "-o", "store", "\(Self.directory)/nodes/store.c"], in: directory, program: Self.clang)
      #expect(compiler.status == 0, "\(compiler.errors)")
      let run = ["run", "\(Self.directory)/store.yaml", "--out", directory]
      let right = try Tool.run(
        run + ["--twice", "--seeds", "1..3", "--set", "cluster.program.command=[./store]"], in: directory)
      #expect(right.status == 0, "\(right.output)\(right.errors)")
      let wrong = try Tool.run(run + ["--set", "cluster.program.command=[./store, --cache]"], in: directory)
      #expect(wrong.status == 1 && wrong.output.contains("linearizability violated"), "\(wrong.output)")
    }
  }

  /// Runs a scenario with the Python source `node` as its program.
  private func run(_ node: String, _ arguments: String..., in directory: String) throws -> Tool.ProcessResult {
    try node.write(toFile: "\(directory)/node.py", atomically: true, encoding: .utf8)
    let scenario = """
      {faultline: 1, name: node, duration: 20s, cluster: {nodes: 2, program: {command: [python3, node.py]}},
      workload: {type: echo, clients: 2, rate: 5/s}, expect: [safety]}
      """
    try scenario.write(toFile: "\(directory)/node.yaml", atomically: true, encoding: .utf8)
    return try Tool.run(["run", "node.yaml"] + arguments, in: directory)
  }

  @Test(
    "A misbehaving program gets a clear error message",
    arguments: [
      ("import sys; sys.exit('no configuration')", "process-runs", "n0 ended with exit code 1", "no configuration"),
      ("import time; time.sleep(60)", "process-answers", "n0 did not respond to `init` within 10 s", ""),
      (
        "print('ready', flush=True); input()", "messages-are-valid",
        "n0 wrote a line to standard output that is not JSON", "ready"
      ),
      (
        """
        import json, sys
        for line in sys.stdin:
          print(json.dumps({"src": "n0", "dest": "n7", "body": {"type": "hello"}}), flush=True)
        """, "messages-are-valid", "n0 wrote a message to 'n7', which does not exist", ""
      ),
    ])
  func defects(node: String, invariant: String, sentence: String, detail: String) throws {
    try Tool.within { directory in
      let result = try run(node, in: directory)
      #expect(result.status == 1)
      let words = result.output.split(whereSeparator: \.isWhitespace).joined(separator: " ")
      #expect(
        words.contains("\(invariant) violated") && words.contains(sentence)
          && (detail.isEmpty || words.contains(detail)), "\(words)")
    }
  }

  @Test("The first example node in the documentation runs with the scenario that `init` writes")
  func documentation() throws {
    let page = try String(contentsOfFile: "\(Tool.root)/docs/how-to/your-own-nodes.md", encoding: .utf8)
    let node = page.components(separatedBy: "```python\n")[1].components(separatedBy: "```")[0]
    let commands = page.split(separator: "\n").filter {
      $0.hasPrefix("    ./faultline ") && $0.contains("echo.yaml")
    }.map {
      $0.split(separator: " ").dropFirst().map(String.init)
    }
    #expect(commands.count == 2)
    try Tool.within { directory in
      try node.write(toFile: "\(directory)/node.py", atomically: true, encoding: .utf8)
      for command in commands {
        let result = try Tool.run(command, in: directory)
        #expect(result.status == 0, "\(result.output)\(result.errors)")
      }
      let scenario = try String(contentsOfFile: "\(directory)/echo.yaml", encoding: .utf8)
      let shown = page.components(separatedBy: "```yaml\n")[1].components(separatedBy: "```")[0]
      for line in shown.split(separator: "\n") { #expect(scenario.contains(line)) }
      #expect(
        try Tool.run("init", "echo.yaml", "--workload", "echo", "--", "python3", "other.py", in: directory).status
          == 65
      )
    }
  }

  private static let echo = """
    import json, sys
    for line in sys.stdin:
      message = json.loads(line)
      body = message["body"]
      print("got", body["type"], file=sys.stderr, flush=True)
      reply = {**body, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
      print(json.dumps({"src": "", "dest": message["src"], "body": reply}), flush=True)
    """

  @Test("Nodes can run different programs, and a rolling restart deploys a new version")
  func versions() throws {
    try Tool.within { directory in
      try Self.echo.write(toFile: "\(directory)/new.py", atomically: true, encoding: .utf8)
      let new = "{program: {command: [python3, new.py]}}"
      let result = try run(
        Self.echo, "--set", "cluster.variants={new: \(new)}", "--set",
        "cluster.nodes=[{name: a, program: {command: [python3, new.py]}}, b]", "--set",
        "faults=[{at: 2s, for: 10s, rolling_restart: {nodes: all, each: 500ms, between: 1s, variant: new}}]",
        in: directory)
      #expect(result.status == 0, "\(result.output)\(result.errors)")
      #expect(result.output.contains("2 processes crashed"), "\(result.output)")
    }
  }

  @Test(
    "Settings that real processes do not support are rejected",
    arguments: [
      ("faults=[{at: 1s, disk: {nodes: n1, misdirected: 1%}}]", "external programs cannot be misdirected"),
      ("disks.misdirected=1%", "writes to the files of external programs cannot be misdirected"),
      ("cluster.program.command=[./missing]", "cannot find the program './missing'"),
      ("workload.type=lin-kw", "did you mean 'lin-kv'?"), ("workload.sessions=true", "does not support this key"),
      ("expect=[linearizable]", "this expectation applies to a key-value store"),
    ])
  func rejections(setting: String, message: String) throws {
    try Tool.within { directory in
      let result = try run(Self.echo, "--set", setting, in: directory)
      #expect(result.status == 65)
      #expect(result.errors.contains(message), "\(result.errors)")
    }
  }
}
