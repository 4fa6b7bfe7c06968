import Foundation
import Testing

@Suite("Scores of healing policies")
struct ScoreTests {
  /// Scores a loop in a small mesh with a noisy neighbor.
  ///
  /// - Parameter body: Python code that sets `actions` for the request `line`.
  private func score(
    loop body: String, command: String = "python3 loop.py", options: [String] = [],
    _ check: (Tool.ProcessResult, _ directory: String) throws -> Void
  ) throws {
    try Tool.within { directory in
      let program = """
        import atexit, fcntl, glob, json, os, random, socket, struct, sys, time
        for text in sys.stdin:
            line = json.loads(text)
            \(body)
            print(json.dumps({"actions": actions}), flush=True)
        """
      try program.write(toFile: "\(directory)/loop.py", atomically: true, encoding: .utf8)
      try MeshRun.scenario.write(toFile: "\(directory)/small.yaml", atomically: true, encoding: .utf8)
      let words = ["score", "./small.yaml", "--seeds", "1..2", "--out", "out", "--set", MeshRun.noisyNeighbor]
      try check(
        try Tool.run(words + ["--replaces", "loop", "--command", command] + options, in: directory), directory)
    }
  }

  /// The policies and their scores, best first.
  private func ranking(_ result: Tool.ProcessResult) -> [(policy: String, score: Double)] {
    result.output.matches(of: /\| \d+\. (.+?) +\| +(-?[\d.]+)/).map { (String($0.1), Double($0.2) ?? .nan) }
  }

  @Test("A policy that never reacts scores at most 0, and the report ranks it below the default", .slow)
  func fixed() throws {
    try score(loop: "actions = [{'remediation': 'throttle'}]") { result, directory in
      let ranking = ranking(result)
      try #require(ranking.count == 3, "\(result.text)")
      #expect(ranking[0].policy == "guarded" && (20..<100).contains(ranking[0].score))
      #expect(ranking.dropFirst().allSatisfy { $0.score <= 0 })
      let files = try Tool.files(in: "\(directory)/out")
      // Three scored policies, one more fixed configuration and the oracle, with two seeds.
      #expect(files["score.html"] != nil && files["runs.csv"]?.count { $0 == UInt8(ascii: "\n") } == 1 + 5 * 2)
    }
  }

  @Test("The arguments of a program reach it unchanged, although YAML would parse them", .slow)
  func arguments() throws {
    let body = "actions = []; assert sys.argv[1:] == ['a,b', '[1]', '#x', 'k:']"
    try score(loop: body, command: "python3 loop.py a,b [1] #x k:") { result, _ in
      #expect(result.status == 0, "\(result.text)")
    }
  }

  @Test("A program that fails gets no score", .slow)
  func failure() throws {
    try score(loop: "sys.exit(1)") { result, directory in
      #expect(result.status == 1 && result.output.isEmpty && result.text.contains("there is no score"))
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/out/score.html"))
    }
  }

  @Test("A program whose processes share what they see through files gets no score, even without a sandbox", .slow)
  func sharedFiles() throws {
    let body = [
      "flag = f'busy-{os.getppid()}'", "busy = line['observation']['foreign_cpu'] > 0.5",
      "busy and open(flag, 'w')", "line['time'] < 3 and os.path.exists(flag) and os.remove(flag)",
      "actions = [{'remediation': 'failover', 'subject': 'n4'}] if line['node'] == 'n1' and os.path.exists(flag) else []",
    ]
    try score(loop: body.joined(separator: "; "), options: ["--no-sandbox"]) { result, _ in
      #expect(
        result.status == 1 && result.text.contains("information that is not in its requests"), "\(result.text)")
    }
  }

  @Test("A file cannot be hidden from a policy, and the error says so")
  func hiddenFile() throws {
    try Tool.within { directory in
      try MeshRun.scenario.write(toFile: "\(directory)/small.yaml", atomically: true, encoding: .utf8)
      let policy = "cluster.mesh.healing.policy={command: [cat], hide: [small.yaml]}"
      let result = try Tool.run(["run", "small.yaml", "--set", policy], in: directory)
      #expect(result.status == 65 && result.text.contains("expected a directory"), "\(result.text)")
    }
  }

  @Test("A score without a sandbox says so", .slow)
  func withoutSandbox() throws {
    try score(loop: "actions = []; open('log', 'a')", options: ["--no-sandbox"]) { result, _ in
      #expect(result.status == 0 && result.output.contains("without a sandbox"), "\(result.text)")
    }
  }

  private static let hasSandbox: ConditionTrait = .enabled(
    if: ServerRun.isSupported && FileManager.default.fileExists(atPath: "/usr/bin/bwrap"))

  @Test("A sandboxed program cannot write a file that another process could read", .slow, hasSandbox)
  func readOnly() throws {
    try score(loop: "actions = []; open('log', 'a')") { result, _ in
      #expect(result.status == 1 && result.text.contains("Read-only file system"), "\(result.text)")
      #expect(result.text.contains("--no-sandbox"))
    }
  }

  @Test(
    "A sandboxed program shares no temporary file or port, and sees neither the sweep nor its parent", .slow,
    hasSandbox)
  func isolation() throws {
    let firstRequest = [
      "server = socket.create_server(('127.0.0.1', 47000))", "open(os.environ['TMPDIR'] + '/log', 'x')",
      "assert os.listdir('out/sweep') == []", "assert len(glob.glob('/proc/[0-9]*')) == 2",
    ]
    let body = "actions = []\n    if 'server' not in dir(): " + firstRequest.joined(separator: "; ")
    try score(loop: body) { result, _ in
      #expect(result.status == 0 && !result.output.contains("without a sandbox"), "\(result.text)")
    }
  }

  @Test(
    "A program whose processes keep a log of the run in file locks gets no score", .slow, hasSandbox,
    arguments: [false, true])
  func sharedLocks(hasDecoys: Bool) throws {
    // A locked byte marks a second in which a node was busy. A replay that saw the locks would respond the same.
    let body = [
      "os.getsid(0) == os.getpid() or (os.setsid(), atexit.register(time.sleep, 60))",
      "own = globals().get('own') or os.open('loop.py', os.O_RDONLY)", "second = int(line['time'])",
      "lock = lambda kind, byte: struct.pack('hhqqi4x', kind, 0, byte, 1, 0)",
      "line['observation']['foreign_cpu'] > 0.5 and fcntl.fcntl(own, fcntl.F_OFD_SETLK, lock(fcntl.F_RDLCK, second))",
      "found = [fcntl.fcntl(own, fcntl.F_OFD_GETLK, lock(fcntl.F_WRLCK, byte))[0] for byte in range(second)]",
      "isDecoy = \(hasDecoys ? "True" : "False") and line['node'] in ('n1', 'n2', 'n3')",
      "actions = [{'remediation': 'throttle'}] if not isDecoy and fcntl.F_RDLCK in found else []",
      "isDecoy and print(' ' * (100 * int(line['node'][1:]) + second), end='')",
    ]
    // The processes leave their process group and outlive their input, so that the locks would still be held.
    // The two seeds would see each other's locks if they ran at the same time.
    try score(loop: body.joined(separator: "; "), options: ["--jobs", "1"]) { result, _ in
      #expect(
        result.status == 1 && result.text.contains("information that is not in its requests"), "\(result.text)")
    }
  }

  @Test("A program that uses host randomness is scored, and marked as nondeterministic", .slow)
  func hostRandomness() throws {
    try score(loop: "actions = [{random.choice(['remediation', 'revoke']): 'throttle'}]") { result, _ in
      #expect(ranking(result).contains { $0.policy == "python3 loop.py (nondeterministic)" }, "\(result.text)")
    }
  }

  // MARK: The generated suite

  private func generated(_ options: [String], in directory: String) throws -> [String: String] {
    let result = try Tool.run(["score", "--generate", "--out", "out"] + options, in: directory)
    try #require(result.status == 0, "\(result.text)")
    return try Tool.files(in: "\(directory)/out/scenarios").mapValues { String(decoding: $0, as: UTF8.self) }
  }

  @Test(
    "The scenarios of a suite version never change", .slow,
    arguments: [
      ("mesh", 2, "train", 309_996_396), ("mesh", 2, "test", 138_003_988), ("cluster", 3, "train", 232_989_631),
      ("cluster", 3, "test", 251_599_609),
    ])
  func version(system: String, version: Int, set: String, checksum: Int) throws {
    try Tool.within { directory in
      let files = try generated(["--system", system, "--suite", set, "--seeds", "1..8"], in: directory)
      let text = files.sorted { $0.key < $1.key }.map(\.value).joined()
      #expect(text.hasPrefix("# Generated by faultline score: suite \(version),"))
      let found = text.utf8.reduce(0) { ($0 * 257 + Int($1)) % 1_000_000_007 }
      #expect(found == checksum, "a change of the scenarios needs a new `Suite.version`")
    }
  }

  @Test("Four seeds cover 10 to 200 nodes and six kinds of topology")
  func variety() throws {
    try Tool.within { directory in
      let texts = try generated(["--seeds", "1..4"], in: directory).values
      let sizes = texts.compactMap { $0.firstMatch(of: /\n  nodes: (\d+)/).flatMap { Int($0.1) } }
      #expect(sizes.min() == 10 && sizes.max() == 200)
      #expect(Set(texts.compactMap { $0.firstMatch(of: /topology: \{?(\w+)/)?.1 }).count == 6)
    }
  }

  @Test(
    "The suite takes the user's topology and trace, and reports an invalid one once",
    arguments: [
      ("", "", nil), ("8 9\n", "", "expected a connected graph"), ("7\n", "", "ring.edges:9:"),
      ("", "-1\n", "load.delta:3:"), ("", "1 2\n", "load.delta:3:"),
    ] as [(String, String, String?)])
  func ownFiles(edges: String, intervals: String, error: String?) throws {
    try Tool.within { directory in
      let ring = (0..<8).map { "\($0) \(($0 + 1) % 8)\n" }.joined() + edges
      try ring.write(toFile: "\(directory)/ring.edges", atomically: true, encoding: .utf8)
      try ("0.5\n0.25\n" + intervals).write(toFile: "\(directory)/load.delta", atomically: true, encoding: .utf8)
      let options = ["--topology", "ring.edges", "--trace", "load.delta"]
      guard let error else {
        let texts = try generated(options, in: directory).values
        #expect(texts.count == 36 && texts.allSatisfy { $0.contains("nodes: 8\n") && $0.contains("load.delta") })
        return
      }
      let result = try Tool.run(["score", "--out", "out"] + options, in: directory)
      #expect(result.status == 65 && result.text.ranges(of: error).count == 1, "\(result.text)")
    }
  }
}
