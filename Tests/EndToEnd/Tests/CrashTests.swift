import Foundation
import Testing

@Suite("Crash states and fault triggers", .enabled(if: ServerRun.isSupported))
struct CrashTests {
  /// The directory in which the stores from `scenarios/servers/crashes` are built.
  private static let stores: String? = {
    let directory = FileManager.default.temporaryDirectory.path + "/faultline-test-stores"
    let source = "\(Tool.root)/scenarios/servers/crashes"
    let script = "rm -rf '\(directory)' && cp -r '\(source)' '\(directory)' && sh '\(directory)/build.sh'"
    guard let shell = try? Process.run(URL(fileURLWithPath: "/bin/sh"), arguments: ["-c", script]) else {
      return nil
    }
    shell.waitUntilExit()
    return shell.terminationStatus == 0 ? directory : nil
  }()

  /// Runs the program and returns its output lines, without those that Faultline adds.
  private func printed(_ program: String, _ faults: String, _ settings: String = "name=run") throws -> [String] {
    try ServerRun(program, "faults=[\(faults)]", settings).lines.filter { !$0.hasPrefix("(") }
  }

  // MARK: Crash states

  @Test("A power loss undoes renames, links and removals of files and directories")
  func names() throws {
    let program = """
      if not os.path.exists("d") and not os.path.exists("e"):
          os.mkdir("d"); open("d/f", "w").write("1"); os.link("d/f", "g"); os.symlink("d/f", "s"); os.chmod("d", 0o500); os.sync()
          os.chmod("d", 0o700); os.rename("d", "e"); os.remove("e/f"); os.remove("s"); os.mkdir("new"); os.link("g", "new/h")
      else: print(sorted(os.listdir()), open("s").read(), os.stat("g").st_nlink, os.stat("d/f").st_uid)
      """
    #expect(try printed(program, "{at: 1s, for: 1s, power: n1, keeps: nothing}") == ["['d', 'g', 's'] 1 2 1000"])
  }

  @Test("A file keeps its inode and timestamps when a rename is undone")
  func identity() throws {
    let program = """
      if not os.listdir(): os.mkdir("d"); open("/proc/self/cwd/d/f", "w"); os.utime("d/f", (5, 5)); os.sync(); os.rename("d", "e")
      for name in os.listdir(): print(name, os.stat(name + "/f").st_ino, os.stat(name + "/f").st_mtime)
      """
    let lines = try printed(program, "{at: 1s, for: 1s, power: n1, keeps: nothing}")
    #expect(lines.count == 2 && lines[1] == "d" + lines[0].dropFirst() && lines[1].hasSuffix(" 5.0"), "\(lines)")
  }

  @Test(
    "Changes to a mapped file are written back after a delay, or when it replaces another file",
    arguments: ["sleep(40)", "os.rename('t', 'f'); os.fsync(os.open('.', 0))"])
  func mapped(step: String) throws {
    let program = """
      import mmap
      if os.listdir(): print(open(max(os.listdir())).read())
      else:
          open("f", "w"); file = os.open("t", os.O_RDWR | os.O_CREAT); os.ftruncate(file, 1); os.sync()
          mmap.mmap(file, 1).write(b"m"); \(step); print("done")
      """
    #expect(
      try printed(program, "{when: {line: done}, for: 1s, power: n1, keeps: nothing}", "duration=50s") == [
        "done", "m",
      ])
  }

  @Test(
    "Trying all crash points finds a torn synchronous write, a final write, and the pages of a failed sync", .slow,
    arguments: [
      "os.pwrite(os.open('f', os.O_RDWR | os.O_DSYNC), b'n' * 8192, 0)", "os.pwrite(file, b'n', 0)",
      "sleep(1); os.pwrite(file, b'n' * 8192, 0); attempt(os.fsync, file); sleep(1); os.fsync(file); open('done', 'w'); os.sync()",
    ])
  func allPoints(step: String) throws {
    let program = """
      import os
      from time import sleep
      def attempt(call, file):
          try: call(file)
          except OSError: pass
      data = open("f").read()
      assert len(set(data)) == 1 and (data[0] == "n" or not os.path.exists("done"))
      if not os.path.exists("used"):
          open("used", "w"); os.sync(); file = os.open("f", os.O_RDWR); \(step)
      sleep(99)
      """
    let faults =
      step.contains("attempt") ? "{at: 900ms, for: 200ms, io_error: {nodes: n1, calls: sync, path: f}}" : ""
    let scenario = """
      {faultline: 1, name: run, duration: 5s, expect: [safety], faults: [\(faults)], cluster: {nodes: 1, program: server,
      server: {command: python3 -S /scenario/node.py, files: {f: \(String(repeating: "o", count: 8_192))}}}}
      """
    try Tool.within { directory in
      try program.write(toFile: "\(directory)/node.py", atomically: true, encoding: .utf8)
      try scenario.write(toFile: "\(directory)/run.yaml", atomically: true, encoding: .utf8)
      let result = try Tool.run("crashes", "run.yaml", "--shrink", "1ms", in: directory)
      #expect(result.status == 1 && !result.text.contains("inconclusive"), "\(result.text)")
    }
  }

  @Test("`crashes` fails even if it stops early and writes no report, and a rerun completes the work", .slow)
  func failFast() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: 'test -e a && exit 1; sleep 1; touch a b c d; sleep 999'}")
    let first = try workspace.faultline("crashes", "run.yaml", "--fail-fast", "--no-report", "--jobs", "1")
    #expect(first.status == 1 && first.text.contains("were not run"), "\(first.text)")
    #expect(try workspace.file("finding-1.yaml").isEmpty)
    let second = try workspace.faultline("crashes", "run.yaml", "--shrink", "1ms")
    #expect(second.status == 1 && second.text.contains("have a result"), "\(second.text)")
    #expect(try !workspace.file("finding-1.yaml").isEmpty)
  }

  @Test("A program may exit after a short write, and file size is limited")
  func shortWrite() throws {
    let program =
      "file = os.open('f', os.O_RDWR | os.O_CREAT); print(attempt(os.pwrite, file, b'x', 2**63 - 2)); assert os.write(file, b'12') == 2"
    let run = try ServerRun(
      "sleep(1); " + program, "faults=[{at: 1ms, for: 2s, io_error: {nodes: n1, error: short}}]")
    #expect(
      run.result.status == 0 && run.lines.contains("EFBIG") && run.lines.contains("AssertionError"), "\(run.text)")
  }

  @Test("The verdict lists the data lost in a power loss, even on a node that was down")
  func losses() throws {
    let run = try ServerRun(
      "assert not os.path.exists('f') or open('f').read()\nfile = open('f', 'w'); os.sync(); sleep(1); file.write('412'); file.close()",
      "faults=[{at: 2s, for: 2s, crash: n1}, {at: 3s, for: 1s, power: n1, keeps: nothing}]")
    #expect(run.result.status == 1)
    #expect(
      run.text.contains("with the semantics of ext4, n1: f has 0 of 3 bytes; written at 1.001 s, never synced"),
      "\(run.text)")
  }

  @Test(
    "Files are damaged at the next start",
    arguments: [("flip", "600 1"), ("zero", "600 512"), ("truncate", "short"), ("remove", "missing")])
  func damage(how: String, line: String) throws {
    let program = """
      if not os.path.exists("other"): open("a.wal", "w").write("x" * 512 + "\\0" * 88); open("other", "w").write("x")
      elif not os.path.exists("a.wal"): print("missing")
      else: data = open("a.wal", "rb").read(); print(f"{len(data)} {512 - data.count(b'x')}" if len(data) == 600 else "short")
      """
    let faults = "{at: 1s, damage: {nodes: n1, path: '*.wal', how: \(how)}}, {at: 2s, restart: n1}"
    #expect(try printed(program, faults, "disks.budget=unlimited") == [line])
  }

  @Test(
    "I/O errors affect only the selected system calls and files",
    arguments: [
      ("error: short", "2 None None 4"), ("error: ENOSPC", "ENOSPC None None 4"),
      ("calls: [sync, rename]", "4 EIO EIO 4"),
    ])
  func errors(settings: String, line: String) throws {
    let program = """
      a, b = (os.open(name, os.O_RDWR | os.O_CREAT) for name in ["a.wal", "b"]); sleep(2)
      print(attempt(os.write, a, b"1234"), attempt(os.fsync, a), attempt(os.rename, "a.wal", "c"), attempt(os.write, b, b"1234"))
      """
    #expect(try printed(program, "{at: 1s, for: 2s, io_error: {nodes: n1, path: '*.wal', \(settings)}}") == [line])
  }

  // MARK: Triggers

  @Test(
    "A triggered crash occurs between two system calls", .slow,
    arguments: [
      ("before: write, path: b", "['a', 'b'] 0"), ("after: write, nth: 2", "['a', 'b'] 1"),
      ("before: rename", "['a', 'b'] 1"),
      ("after: rename, path: c", "['a', 'c'] 1"), ("line: '^wrote b'", "['a', 'b'] 1"),
      ("function: rename", "['a', 'b'] 1"),
    ])
  func trigger(when: String, files: String) throws {
    let program = """
      if os.listdir(): print(sorted(os.listdir()), os.path.getsize(max(os.listdir())))
      else:
          for name in "ab": os.write(os.open(name, os.O_WRONLY | os.O_CREAT), b"x"); print("wrote", name)
          os.rename("b", "c"); os.remove("c")
      """
    #expect(try printed(program, "{when: {\(when)}, for: 1s, crash: n1}").last == files)
  }

  @Test("Data sent before the trigger arrives, and the log has the stack trace")
  func sent() throws {
    let program = """
      s = socket(AF_INET, SOCK_DGRAM); s.bind(("", 9))
      while name == "n2": print(s.recv(9))
      if not os.listdir(): sleep(1); s.sendto(b"before", ("n2", 9)); os.mkdir("d"); s.sendto(b"after", ("n2", 9))
      """
    let run = try ServerRun(program, nodes: 2, "faults=[{when: {after: create}, for: 1s, crash: random}]")
    #expect(run.lines.filter { !$0.hasPrefix("(") } == ["b'before'"])
    #expect(
      run.log[0].contains(/n1 \(fault triggered after the creation of d, in \w*mkdir ← .*Py_BytesMain/),
      "\(run.log)"
    )
  }

  @Test("A held thread is paused while other threads continue")
  func hold() throws {
    let program = """
      import threading
      threading.Thread(target=lambda: (sleep(1), os.mkdir("d"), print("held"))).start(); sleep(2); print("other")
      """
    let run = try ServerRun(program, "faults=[{when: {before: create}, for: 3s, hold_thread: n1}]")
    #expect(run.log.dropFirst() == ["2.000 n1 other", "4.000 n1 held"] && run.result.status == 0)
  }

  @Test(
    "A trigger that never fires makes the run inconclusive",
    arguments: [
      ("before: create, nth: 5", "no fault was triggered before the 5th create on n1: the run had only 1"),
      ("function: fdatasink", "defines this function; similar names: fdatasync"),
    ])
  func neverReached(when: String, words: String) throws {
    let run = try ServerRun("os.mkdir('d')", "faults=[{when: {\(when)}, for: 1s, crash: n1}]")
    #expect(run.result.status == 2 && run.text.contains(words), "\(run.text)")
  }

  @Test(
    "An invalid trigger is rejected",
    arguments: [
      ("{when: {function: store.put}, for: 1s, crash: n1}", "functions run by python3 are not native code"),
      ("{when: {line: '('}, for: 1s, crash: n1}", "expected a regular expression"),
      ("{when: {before: send, path: a}, for: 1s, crash: n1}", "a path applies only to file system calls"),
      ("{when: {before: sync}, crash: n1}", "'when' requires 'for'"),
      ("{at: 1s, for: 1s, hold_thread: n1}", "add a 'when' key"),
    ])
  func rejected(fault: String, words: String) throws {
    let run = try ServerRun("", "faults=[\(fault)]")
    #expect(run.result.status == 65 && run.text.contains(words), "\(run.text)")
  }

  @Test(
    "A goroutine of a stripped program can be held at a function", .slow,
    .enabled(if: FileManager.default.fileExists(atPath: "/usr/bin/etcd")))
  func goroutine() throws {
    let run = try ServerRun(
      "", "duration=3s", "cluster.server.command=etcd --heartbeat-interval 10 --election-timeout 100",
      "faults=[{when: {function: 'raft.(*raft).becomeLeader'}, for: 1s, hold_thread: n1}]")
    let held = try #require(
      run.log.first { $0.contains("in raft.(*raft).becomeLeader ← raft.(*raft).campaign") }, "\(run.text)")
    let leads = try #require(run.log.first { $0.contains("became leader") })
    #expect((1.0..<1.01).contains(Double(leads.prefix(5))! - Double(held.prefix(5))! + 0.001))
  }

  @Test("A correct store passes although its slow disk makes some requests time out, with or without faults", .slow)
  func slowDisk() throws {
    let settings = [
      "cluster.server.environment.DEFECT=new-folder-not-synced", "cluster.server.environment.TWIN=twin",
      "disks.sync=1400us..5600us", "faults=[{at: 100ms, for: 2ms, power: n1}]", "settle={within: 40s, watch: 30s}",
    ]
    // With this seed, a few reads time out, while only writes do in the baseline run.
    let command = ["run", try #require(Self.stores) + "/general.yaml", "--seed", "7", "--artifacts", "none"]
    try Tool.within { directory in
      let result = try Tool.run(command + settings.flatMap { ["--set", $0] }, in: directory)
      #expect(result.status == 0, "\(result.text)")
    }
  }

  // MARK: Searching

  @Test("Random faults find a bug between two system calls, and shrinking isolates its trigger", .slow)
  func search() throws {
    let scenario = try #require(Self.stores) + "/general.yaml"
    try Tool.within { directory in
      // A power loss can expose this bug long after the two calls, so only a crash needs a trigger.
      let settings = [
        "--set", "cluster.server.environment.DEFECT=remove-then-rename", "--set", "duration=300ms",
        "--set", "faults=[{every: 40ms..80ms, between: [10ms, 260ms], one_of: [{crash: n1, for: 2ms}]}]",
      ]
      let seed = try #require(
        (1...20).first {
          try Tool.run(["run", scenario, "--seed", "\($0)", "--artifacts", "none"] + settings, in: directory).status
            == 1
        })
      // The search must end by itself, because the result at a time limit depends on the load of the machine.
      _ = try Tool.run(
        ["shrink", scenario, "--seed", "\(seed)", "--out", "small.yaml", "--for", "5m"] + settings, in: directory)
      #expect(try String(contentsOfFile: "\(directory)/small.yaml", encoding: .utf8).contains("when: {"))
      #expect(try Tool.run("run", "small.yaml", "--twice", in: directory).status == 1)
    }
  }

  @Test("Shards cover all crash points, and a failure is shrunk to a minimal scenario", .slow)
  func crashes() throws {
    let command = [
      "crashes", try #require(Self.stores) + "/general.yaml", "--set", "faults=[]", "--set", "duration=100ms",
      "--until", "20ms",
      "--shrink", "2s",
    ]
    try Tool.within { directory in
      let first = try Tool.run(command + ["--shard", "1/2"], in: directory)
      #expect(first.text.contains("trials were not run"), "\(first.text)")
      let whole = try Tool.run(command, in: directory)
      #expect(whole.status == 1 && whole.text.contains("trials have a result"), "\(whole.text)")
      #expect(whole.text.contains("was undone: the directory was not synced"))
      #expect(try Tool.run("run", "results/crashes/general/finding-1.yaml", in: directory).status == 1)
      // Results from a different program are not reused.
      let fixedVersion = try Tool.run(command + ["--set", "cluster.server.environment.TWIN=twin"], in: directory)
      #expect(
        fixedVersion.status == 0 && fixedVersion.text.contains(/(\d+) runs: \1 passed/), "\(fixedVersion.text)"
      )
    }
  }
}
