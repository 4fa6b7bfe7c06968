import Foundation
import Testing

@Suite("Test commands without a scenario", .enabled(if: ServerRun.isSupported))
struct FlakyTestTests {
  private static let hasPytest = FileManager.default.isExecutableFile(atPath: "/usr/bin/pytest-3")
  private static let hasGo = FileManager.default.isExecutableFile(atPath: "/usr/bin/go")

  @Test("A race fails with some seeds, and the printed command reproduces it", .slow, .enabled(if: hasPytest))
  func race() throws {
    let tests = """
      import os, threading
      def test_race():
          files = []
          threads = [threading.Thread(target=lambda: files or files.append(open(os.devnull))) for _ in range(2)]
          for thread in threads: thread.start()
          for thread in threads: thread.join()
          assert len(files) == 1
      """
    let workspace = try Workspace("", files: ["test_a.py": tests])
    let result = try workspace.faultline("run", "--seeds", "1..30", "--fail-fast", "--", "/usr/bin/pytest-3")
    let match = result.text.firstMatch(of: #/--seed (\d+) -- \S+\s+(results/runs/tests/\S+)/#)
    let (_, seed, directory) = try #require(match, "\(result.text)").output
    let again = try workspace.faultline("run", "--seed", String(seed), "--", "/usr/bin/pytest-3")
    #expect(result.status == 1 && again.status == 1 && again.text.contains(directory), "\(again.text)")
  }

  /// Runs a Python script with many seeds, and returns the exit code and the output.
  private func run(_ script: String, seeds: Int) throws -> Tool.ProcessResult {
    let workspace = try Workspace("", files: ["a.py": script])
    return try workspace.faultline(
      "run", "--seeds", "1..\(seeds)", "--fail-fast", "--", "/usr/bin/python3", "-S", "a.py")
  }

  @Test(
    "Some seeds wake a thread late, but not by much", .slow, arguments: [(0.02, 1), (0.4, 0)] as [(Double, Int32)])
  func stalls(margin: Double, status: Int32) throws {
    let script = """
      import time
      start = time.monotonic()
      for _ in range(10): time.sleep(0.001)
      assert time.monotonic() - start < \(margin)
      """
    let result = try run(script, seeds: 40)
    #expect(result.status == status, "\(result.text)")
  }

  @Test("Some seeds starve a ready process without letting time pass", .slow)
  func starvation() throws {
    let script = """
      import mmap, os, time
      counts = mmap.mmap(-1, 2)
      index = int(os.fork() == 0)
      counts[index] = 1
      while not counts[1 - index]: os.sched_yield()
      start, other = time.monotonic(), counts[1 - index]
      for count in range(2, 200): counts[index] = count; os.stat(".")
      was_alone = 0 < other == counts[1 - index] < 199 and time.monotonic() - start < 1e-5
      assert not was_alone and (index or os.wait()[1] == 0)
      """
    let result = try run(script, seeds: 40)
    #expect(result.status == 1 && result.text.contains("AssertionError"), "\(result.text)")
  }

  @Test("Data on loopback is readable as soon as it is sent", .slow)
  func loopback() throws {
    let script = """
      import socket
      listener = socket.create_server(("127.0.0.1", 0))
      listener.setblocking(False)
      client = socket.create_connection(listener.getsockname())
      server = listener.accept()[0]
      client.send(b"a")
      assert server.recv(1, socket.MSG_DONTWAIT) == b"a"
      """
    let result = try run(script, seeds: 5)
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("The pytest plugin loads with the hooks of pytest 4.6")
  func oldPytest() throws {
    let script = """
      import inspect, sys, types
      sys.modules["pytest"] = types.SimpleNamespace(fixture=lambda function: function)
      sys.path += __import__("os").environ["PATH"].split(":")[-1:]
      import faultline_faults as plugin
      hooks = [hook for name, hook in vars(plugin).items() if name.startswith("pytest_")]
      assert all("pluginmanager" not in inspect.signature(hook).parameters for hook in hooks)
      plugin._Reporter().pytest_sessionfinish(1)
      """
    let result = try run(script, seeds: 2)
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("Tests write to a copy of the project, which only a failed run keeps, without secrets")
  func writtenFiles() throws {
    let workspace = try Workspace("")
    try Tool.run(["-c", "mkdir sub && printf old >sub/old"], in: workspace.directory, program: "/bin/sh")
    let secret = UUID().uuidString
    func run(_ ending: String) throws -> Tool.ProcessResult {
      let script = "test ! -e sub/new && echo $TOKEN | tee sub/new >>sub/old && test ${#TOKEN} = 36 && \(ending)"
      let arguments = ["run", "--seeds", "1..2", "--jobs", "1", "--", "sh", "-c", script]
      return try Tool.run(arguments, in: workspace.directory, environment: ["TOKEN": secret])
    }
    let passed = try run("true")
    #expect(passed.status == 0, "\(passed.text)")
    #expect(!FileManager.default.fileExists(atPath: "\(workspace.directory)/results"))
    let failed = try run("false")
    #expect(failed.status == 1 && failed.text.contains(/may\s+not\s+be\s+flaky/), "\(failed.text)")
    let files = try Tool.files(in: workspace.directory)
    #expect(files["sub/old"] == Data("old".utf8) && files["sub/new"] == nil)
    #expect(files.filter { $0.key.hasSuffix("written/sub/new") && $0.value == Data("***\n".utf8) }.count == 2)
    for (path, data) in files { #expect(data.range(of: Data(secret.utf8)) == nil, "\(path)") }
  }

  @Test("A mistake in the command gets one message", arguments: [["ls", "--wrong"], ["cat", "missing"]])
  func badInput(command: [String]) throws {
    let workspace = try Workspace("")
    let result = try Tool.run(["run", "--seeds", "1..100", "--"] + command, in: workspace.directory)
    #expect(result.status == 2 && result.text.ranges(of: "inconclusive").count == 1, "\(result.text)")
    #expect(result.text.contains("Only 10 of 100 runs were made, because none of them ran a test"))
  }

  @Test("A seed that runs no test does not hide the failures of later seeds")
  func unluckyFirstSeed() throws {
    let workspace = try Workspace("")
    let script = "test $(od -An -N1 -tu1 /dev/urandom) -lt 128 && echo 'ok 1 # skip' || echo 'not ok 1'"
    func status(_ seeds: String) throws -> Int32 {
      try workspace.faultline("run", "--seeds", seeds, "--artifacts", "none", "--", "sh", "-c", script).status
    }
    let unlucky = try #require((1...20).first { try status("\($0)..\($0)") == 2 })
    #expect(try status("\(unlucky)..\(unlucky + 9)") == 1)
  }

  @Test(
    "pytest's code for an empty run is a failure once a test has run", arguments: [("true", 2), ("echo ok 1", 1)])
  func noTestsCode(tests: String, status: Int) throws {
    let result = try Workspace("").faultline("run", "--", "sh", "-c", "\(tests); exit 5")
    #expect(result.status == status, "\(result.text)")
  }

  @Test(
    "Results are read from the output of Rust, Python and Swift, and a run without tests does not pass",
    arguments: [
      (
        "test a ... ok\ntest b ... FAILED\nthread 'b' panicked at b.rs:1:\nwrong\nfailures:\n    b\n", 1,
        "b failed: b.rs:1: wrong"
      ),
      ("test a ... ok\ntest result: ok. 1 passed\ntest result: ok. 0 passed\n", 0, "1 passed"),
      ("test result: ok. 0 passed; 0 failed\n", 2, "no test ran"), ("test a ... ignored\n", 2, "1 skipped"),
      ("test_a (m.T) ... ok\ntest_b (m.T) ... ", 1, "ended before the summary"),
      ("test_a (m.T) ... ok\nRan 1 test in 0.000s\nOK\n", 0, "1 passed"),
      ("x Test a() passed after 1 s.\nx Test \"B c\" passed after 1 s.\n", 0, "2 passed"),
      ("x Test a() recorded an issue at A.swift:1: no\nx Test a() failed after 1 s.\n", 1, "failed: A.swift:1: no"),
      ("x Test run with 0 tests passed after 1 s.\n", 2, "no test ran"),
      ("testing: warning: no tests to run\nPASS\n", 2, "no test ran"),
    ] as [(String, Int32, String)])
  func output(text: String, status: Int32, message: String) throws {
    let workspace = try Workspace("", files: ["output": text])
    let result = try workspace.faultline("run", "--", "cat", "output")
    #expect(result.status == status && result.text.contains(message), "\(result.text)")
  }

  @Test("`go test` is built once, and reports each test without -v", .slow, .enabled(if: hasGo))
  func go() throws {
    let tests =
      "package a\nimport \"testing\"\nfunc TestA(t *testing.T) {}\nfunc TestB(t *testing.T) { t.Fail() }\n"
    let workspace = try Workspace("", files: ["go.mod": "module a\n", "a_test.go": tests])
    let result = try workspace.faultline("run", "--seeds", "1..2", "--", "/usr/bin/go", "test")
    #expect(result.status == 1 && result.text.contains("TestA passed in all 2 runs"), "\(result.text)")
    #expect(try workspace.faultline("run", "--", "/usr/bin/go", "test", "./missing").status == 65)
  }
}
