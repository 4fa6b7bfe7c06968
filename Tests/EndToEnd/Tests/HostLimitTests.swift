import Foundation
import Testing

@Suite("Simulator limitations are not reported as program bugs", .enabled(if: ServerRun.isSupported))
struct HostLimitTests {
  @Test(
    "A calibration loop terminates", .slow,
    arguments: [("perf_counter_ns", 1_001), ("process_time_ns", 10_000_000)])
  func calibration(clock: String, nanoseconds: Int) throws {
    let run = try ServerRun(
      """
      from time import \(clock) as now
      rounds = 8
      while True:
          start = now(); sum(range(rounds))
          if now() - start >= \(nanoseconds): break
          rounds *= 2
      print("done")
      """, "duration=1s")
    #expect(run.lines == ["done"] && run.result.status == 0, "\(run.text)")
    #expect(run.text.contains("preempted") == (nanoseconds > 1_001), "\(run.text)")
  }

  @Test("A computation of several seconds is not preempted for another thread's timer", .slow)
  func longComputation() throws {
    // The speed of the host determines how many rounds take four seconds.
    let start = ContinuousClock.now
    let sample = "import hashlib; hashlib.pbkdf2_hmac('sha256', b'a', b'b', 2_000_000)"
    try Process.run(URL(fileURLWithPath: ServerRun.python), arguments: ["-c", sample]).waitUntilExit()
    let rounds = Int(2_000_000 * (Duration.seconds(4) / (ContinuousClock.now - start)))
    let run = try ServerRun(
      """
      import hashlib, threading
      threading.Thread(target=lambda: [sleep(0.05) for _ in range(99)]).start()
      hashlib.pbkdf2_hmac("sha256", b"a", b"b", \(rounds))
      print("done")
      """, "duration=1s")
    #expect(run.lines == ["done"] && !run.text.contains("preempted"), "\(run.text)")
  }

  @Test("Clock reads never make time go backward, or a timer fire early")
  func clockReads() throws {
    let run = try ServerRun(
      """
      import select, signal
      from time import monotonic_ns as now
      def late(): return [now() for _ in range(500)][-1]
      reader, writer = os.pipe()
      if not os.fork(): os.write(writer, b"%d" % late()); os._exit(0)
      print(int(os.read(reader, 99)) < now())
      signal.signal(signal.SIGALRM, lambda *_: 0)
      for wait in sleep, lambda time: select.select([], [], [], time), lambda time: (signal.setitimer(0, time), signal.pause()):
          sleep(1); start = late(); wait(0.01); print(0 <= now() - start - 10**7 < 10**5)
      """)
    #expect(run.lines == ["True", "True", "True", "True"])
  }

  @Test("Two threads that read the clock get different times, because programs seed random generators with them")
  func distinctClockReads() throws {
    let run = try ServerRun(
      """
      import threading, time
      times = []
      threads = [threading.Thread(target=lambda: times.extend([time.time_ns(), time.time_ns()])) for _ in range(4)]
      for thread in threads: thread.start()
      for thread in threads: thread.join()
      print(len(set(times)))
      """)
    #expect(run.lines == ["8"])
  }

  @Test("Process IDs and start times differ between nodes and seeds, and the clocks agree")
  func individuality() throws {
    let program = "import time; print(os.getpid(), time.time(), time.monotonic(), int(time.time()))"
    let lines: [String] = try (1...2).flatMap { try ServerRun(program, nodes: 3, "seed=\($0)").lines }
    let rows = lines.map { $0.split(separator: " ") }.filter { $0.count == 4 }
    #expect((0..<4).map { column in Set(rows.map { $0[column] }).count } == [6, 6, 6, 2])
    let spread = try ServerRun("import time; print(int(time.time()))", nodes: 3, "cluster.server.start_spread=15s")
    #expect(spread.lines.count == 3 && Set(spread.lines).count > 1, "\(spread.text)")
  }

  @Test("Python compiles a read-only module at most once", arguments: ["missing", "valid", "stale"])
  func bytecode(state: String) throws {
    let main = """
      import sys, time
      sys.addaudithook(lambda event, facts: event == "compile" and "library" in str(facts[1]) and print("compiled"))
      import library
      time.sleep(99)
      """
    let workspace = try Workspace(
      "nodes: 1, server: {command: \(ServerRun.python) -Su /scenario/main.py}",
      "faults: [{at: 1s, for: 1s, crash: n1}]",
      files: ["main.py": main, "library.py": state == "stale" ? "pass" : "print('current')"])
    if state != "missing" {
      try Tool.run(["-m", "compileall", "."], in: workspace.directory, program: ServerRun.python)
    }
    if state == "stale" {
      try "print('current')".write(toFile: "\(workspace.directory)/library.py", atomically: true, encoding: .utf8)
    }
    #expect(try workspace.run().status == 0)
    #expect(
      try workspace.log("compiled").count == (state == "valid" ? 0 : 1) && workspace.log("current").count == 2)
    #expect(FileManager.default.fileExists(atPath: "\(workspace.directory)/__pycache__") == (state != "missing"))
  }

  @Test("Compiled sources keep their timestamps in images and volumes", .enabled(if: ComposeProject.isSupported))
  func copiedSources() throws {
    let project = try ComposeProject(
      """
      services:
        a: {image: ./root, volumes: ['./lib:/ro:ro', './lib:/rw'], command: sh -c 'echo say $$(stat -c %Y /ro/a.py /rw/a.py /app/a.py); sleep 99'}
      """, files: ["lib/a.py": "", "lib/__pycache__/a.pyc": ""])
    try project.shell("touch -d @1234567890.5 lib/a.py; cp -a lib root/app")
    _ = try project.run()
    #expect(try project.printedLines() == ["1234567890 1234567890 1234567890"])
  }

  @Test("Unix datagrams have virtual timestamps")
  func timestamps() throws {
    let run = try ServerRun(
      """
      import struct, time
      for option, unit in (29, 1e6), (35, 1e9), (63, 1e6), (64, 1e9):
          one, other = socketpair(type=SOCK_DGRAM)
          other.setsockopt(SOL_SOCKET, option, 1); other.setsockopt(SOL_SOCKET, SO_PASSCRED, 1); sleep(0.3); one.send(b"x")
          seconds, fraction = struct.unpack("ll", other.recvmsg(9, 99)[1][0][2])
          print(0 <= time.time() + 1e-6 - seconds - fraction / unit < 0.01)
      """)
    #expect(run.lines == ["True", "True", "True", "True"])
  }

  @Test("A socket option that is stored but not simulated is reported")
  func storedOptions() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: \(ServerRun.python) -S /scenario/main.py; sleep 99}",
      files: ["main.py": "import socket\nfor name in 2, 29, 42, 46: socket.socket().setsockopt(1, name, 1)"])
    _ = try workspace.run()
    let listed = try workspace.file("summary.json").matches(of: /socket option (\w+)/).map { String($0.1) }
    #expect(listed.sorted() == ["46", "SO_PEEK_OFF", "SO_TIMESTAMP"])
  }

  @Test("A node without an image has a name server, which leaves port 53 free")
  func nameServer() throws {
    let run = try ServerRun(
      """
      own, asker = socket(type=SOCK_DGRAM), socket(type=SOCK_DGRAM); own.bind(('', 53))
      asker.sendto(bytes.fromhex('000101000001000000000000026e310000010001'), (open('/etc/resolv.conf').read().split()[1], 53))
      response, sender = asker.recvfrom(99); print(inet_ntoa(response[-4:]), sender)
      """)
    #expect(run.lines == ["10.0.0.1 ('127.0.0.11', 53)"])
  }

  // MARK: Restricted hosts

  @Test("Volumes do not depend on the host's /dev/shm", .slow, arguments: ["noexec", "ro", "size=4k"])
  func sharedMemory(option: String) throws {
    let script = "mount -t tmpfs -o \(option) shm /dev/shm && \"$0\" doctor"
    let result = try Tool.run(["-Urm", "sh", "-c", script, Tool.path], program: "/usr/bin/unshare")
    #expect(result.output.contains("✓ two runs"), "\(result.text)")
  }

  /// Runs Faultline under a seccomp filter that fails one system call with EPERM.
  private func faultline(_ arguments: String..., denying call: Int, in directory: String? = nil) throws
    -> Tool.ProcessResult
  {
    let launcher = """
      import ctypes, os, struct, sys
      code = ctypes.create_string_buffer(struct.pack("HBBI" * 4, 32, 0, 0, 0, 21, 0, 1, \(call), 6, 0, 0, 0x50001, 6, 0, 0, 0x7FFF0000))
      prctl = ctypes.CDLL(None).prctl
      assert not prctl(38, 1, 0, 0, 0) and not prctl(22, 2, struct.pack("HP", 4, ctypes.addressof(code)))
      os.execv(sys.argv[1], sys.argv[1:])
      """
    return try Tool.run(["-c", launcher, Tool.path] + arguments, in: directory, program: ServerRun.python)
  }

  @Test(
    "A system call that the host denies is reported by name",
    arguments: [(310, "process_vm_readv"), (311, "process_vm_writev"), (437, "openat2")])
  func deniedCall(number: Int, name: String) throws {
    let workspace = try Workspace("nodes: 1, server: {command: sleep 99}")
    defer { extendLifetime(workspace) }
    let result = try faultline("run", "run.yaml", denying: number, in: workspace.directory)
    #expect(result.status == 69 && result.text.contains(name), "\(result.text)")
  }

  @Test("doctor detects address space randomization", .slow)
  func randomAddresses() throws {
    let personality = 135
    let result = try faultline("doctor", denying: personality)
    #expect(result.status == 69 && result.output.contains("✗ two runs"), "\(result.text)")
  }
}
