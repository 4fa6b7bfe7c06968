import Foundation
import Testing

@Suite("Unmodified servers", .enabled(if: ServerRun.isSupported))
struct ServerTests {
  @Test("A setup command that outlasts the run makes it inconclusive")
  func endlessSetup() throws {
    let run = try ServerRun("", "cluster.server.setup=sleep 999")
    #expect(run.result.status == 2 && run.text.contains("n1 never started its server"))
  }

  @Test("A server with a frozen clock responds to packets")
  func frozenClock() throws {
    let program = """
      s = socket(type=SOCK_DGRAM)
      s.bind(('', 7000))
      if name == 'n1': s.sendto(*s.recvfrom(9))
      else: sleep(5); s.sendto(b'echo', ('n1', 7000)); print(s.recv(9))
      """
    let run = try ServerRun(program, nodes: 2, "faults=[{at: 2s, for: 10s, clock: {nodes: n1, freeze: true}}]")
    #expect(run.lines == ["b'echo'"] && run.log.first?.hasPrefix("5.") == true, "\(run.text)")
  }

  // MARK: The network

  /// A program in which n2 connects at 1 s, sends 10 kB at 3 s, and waits for the echo.
  private static let echo = """
    if name == "n1":
        peer = create_server(("", 80)).accept()[0]
        attempt(lambda: peer.send(peer.recv(10000, MSG_WAITALL)[:1]))
    else:
        sleep(1); peer = create_connection(("n1", 80)); sleep(1.998)
        peer.send(bytes(10000))
        print(attempt(lambda: len(peer.recv(1))))
    """

  @Test(
    "Faults delay, stall or end a connection as they do with real TCP", .slow,
    arguments: [
      ("latency: {from: n2, to: n1, add: 50ms}", "3.052 n2 1"),
      ("link: {from: n2, to: n1, bandwidth: 100kB/s}", "3.102 n2 1"),
      // Retransmissions leave 202, 606 and 1,414 ms after the first attempt.
      ("partition: halves", "4.416 n2 1"),
      ("partition: {from: n1, to: n2}", "4.416 n2 1"),
      ("link: {from: n2, to: n1, drop: 100%}", "4.416 n2 1"),
      ("partition: halves, flap: {down: 1100ms, up: 500ms}", "3.204 n2 1"),
      ("partition: halves, hold: true", "4.001 n2 1"),
      ("pause: n1", "4.001 n2 1"),
      ("link: {from: n2, to: n1, loss: 100%}", "3.000 n2 ECONNRESET"),
      ("crash: n1", "3.000 n2 0"),
      ("power: n1", "4.416 n2 ECONNRESET"),
    ])
  func faults(fault: String, line: String) throws {
    let run = try ServerRun(Self.echo, nodes: 2, "faults=[{at: 2s, for: 2s, \(fault)}]", "network={codec: wire}")
    #expect(run.log == [line])
    #expect(run.result.status == 0, "\(run.text)")
  }

  @Test(
    "The user timeout and keepalive options close an unresponsive connection",
    arguments: [
      ("peer.setsockopt(6, TCP_USER_TIMEOUT, 4000); sleep(2); peer.send(b'x')", "7.002"),
      ("peer.setsockopt(SOL_SOCKET, SO_KEEPALIVE, 1); [peer.setsockopt(6, o, 3) for o in (4, 5, 6)]", "13.002"),
    ])
  func silence(options: String, time: String) throws {
    let program = """
      listener = create_server(("", 80)); sleep(1)
      if name == "n2": peer = create_connection(("n1", 80)); \(options); print(attempt(peer.recv, 1))
      """
    #expect(
      try ServerRun(program, nodes: 2, "faults=[{at: 2s, partition: halves}]").log == ["\(time) n2 ETIMEDOUT"])
  }

  @Test("A host refuses connections while its server is down, and datagrams carry their source address")
  func refusal() throws {
    let program = """
      udp = socket(type=SOCK_DGRAM); udp.bind(("", 53)); listener = create_server(("", 80))
      if name == "n1": print(udp.recvfrom(9))
      else: udp.sendto(b"hello", ("n1", 53)); sleep(2); print(attempt(create_connection, ("n1", 80)))
      """
    let run = try ServerRun(program, nodes: 2, "faults=[{at: 1s, crash: n1}]")
    #expect(run.log == ["0.001 n1 (b'hello', ('10.0.0.2', 53))", "2.002 n2 ECONNREFUSED"])
  }

  // MARK: Disks and clocks

  @Test(
    "Only a power loss discards unsynced data",
    arguments: [
      ("{at: 1s, for: 1s, crash: n1}", "[b'setup', b'aX\\x00\\x00later', b'mM', b'never'] ['t']"),
      ("{at: 1s, for: 1s, power: n1, keeps: nothing}", "[b'setup', b'aX\\x00\\x00', b'm\\x00', b''] []"),
      ("{at: 1s, for: 1s, power: n1, keeps: everything}", "[b'setup', b'aX\\x00\\x00later', b'mM', b'never'] []"),
      (
        "{at: 1s, for: 1s, crash: n1}, {at: 3s, for: 1s, power: n1, keeps: nothing}",
        "[b'setup', b'aX\\x00\\x00', b'm\\x00', b''] []"
      ),
    ])
  func durability(faults: String, files: String) throws {
    let program = """
      import mmap
      if os.path.exists("d"): print([open(f, "rb").read() for f in "abcd"], [f for f in os.listdir("/tmp") if f == "t"])
      else:
          b, c, d, t = (os.open(f, os.O_RDWR | os.O_CREAT) for f in ["b.new", "c", "d", "/tmp/t"])
          os.write(b, b"a" * 9000); os.fsync(b); os.rename("b.new", "b")
          os.ftruncate(b, 2); os.ftruncate(b, 4); os.pwrite(b, b"X", 1); os.fdatasync(b); os.pwrite(b, b"later", 4)
          os.ftruncate(c, 2); os.fsync(c); memory = mmap.mmap(c, 2); memory.write(b"m"); os.fsync(c); memory.write(b"M")
          os.write(d, b"never")
      """
    #expect(
      try ServerRun(program, "faults=[\(faults)]", "cluster.server.setup=printf setup >a").lines.last == files)
  }

  @Test(
    "Disk faults affect the server, and the ledger records their effects",
    arguments: [
      ("sync: 500ms", "2.500 n1 1 None"), ("failure: 100%", "2.001 n1 1 EIO"),
      ("full: true", "2.001 n1 ENOSPC ENOSPC"),
    ])
  func disk(change: String, line: String) throws {
    let program =
      "file = os.open('f', os.O_WRONLY | os.O_CREAT); sleep(2); print(attempt(os.write, file, b'x'), attempt(os.fsync, file))"
    let run = try ServerRun(program, "faults=[{at: 1s, for: 3s, disk: {nodes: n1, \(change)}}]")
    #expect(run.log.last == line && run.result.status == 0, "\(run.text)")
  }

  @Test("Each node has its own clocks")
  func clocks() throws {
    let run = try ServerRun(
      "import time; sleep(2); print(time.strftime('%T'))", nodes: 2,
      "faults=[{at: 1s, clock: {nodes: n2, step: 1h}}]")
    #expect(run.log == ["2.000 n1 00:00:02", "2.000 n2 01:00:02"])
  }

  @Test("No host information leaks to a server")
  func facts() throws {
    let run = try ServerRun(
      """
      print(os.getppid(), os.getuid(), os.getcwd(), os.cpu_count(), os.uname().release, os.statvfs("/usr").f_bavail)
      print(open("/proc/self/statm").read().split()[1], open("/proc/meminfo").read().split()[4], os.path.exists("/home"))
      sleep(5); open("f", "w").write("x"); sleep(5)
      print(int(os.stat("f").st_mtime), int(os.stat("/scenario/node.py").st_mtime))
      print(attempt(open, "/scenario/new", "w"), os.stat("f").st_dev == os.stat("/dev/shm").st_dev)
      """, "clocks.start=2000-01-01")
    #expect(
      run.lines == ["1 1000 /data 1 6.1.0 8388608", "16384 4194304 False", "946684805 946684800", "EROFS False"])
  }

  @Test("A sync covers its own file, however the file was changed, and no other file")
  func otherChanges() throws {
    let program = """
      import mmap
      if os.path.exists("c"): print([open(f, "rb").read() for f in "abc"])
      else:
          a, b, c = (os.open(f, os.O_RDWR | os.O_CREAT) for f in "abc")
          for file in a, b, c: os.write(file, b"o"); os.fsync(file)
          os.write(a, b"lost"); memory = mmap.mmap(b, 1); memory.write(b"n"); memory.flush()
          os.truncate("c", 0); os.truncate("c", 1); os.fsync(c)
      """
    #expect(
      try ServerRun(program, "faults=[{at: 1s, for: 1s, power: n1, keeps: nothing}]").lines.last
        == "[b'o', b'n', b'\\x00']")
  }

  @Test(
    "A server may exit after a disk error, but must not crash",
    arguments: [("sys.exit(1)", Int32(0)), ("os.kill(os.getpid(), 11)", 1)])
  func diskError(end: String, status: Int32) throws {
    let run = try ServerRun(
      "sleep(2); attempt(os.fsync, os.open('f', os.O_CREAT)) and \(end)",
      "faults=[{at: 1s, for: 2s, disk: {nodes: n1, failure: 100%}}]")
    #expect(run.result.status == status, "\(run.text)")
  }

  @Test("A peer learns of a crash that happened during a partition")
  func hiddenCrash() throws {
    let run = try ServerRun(
      "listener = create_server(('', 80))\nif name == 'n1': peer = listener.accept()\nelse: print(create_connection(('n1', 80)).recv(1))",
      nodes: 2,
      "faults=[{at: 2s, for: 1s, partition: halves}, {at: 2500ms, for: 1s, crash: n1}]")
    #expect(run.log == ["3.501 n2 b''"])
  }

  // MARK: Processes

  @Test("A mounted directory is listed in name order")
  func listing() throws {
    let run = try ServerRun("names = os.listdir('/usr/bin'); print(len(names) > 100, names == sorted(names))")
    #expect(run.lines == ["True True"])
  }

  @Test("A process cannot start a child that is not traced")
  func untracedChild() throws {
    let run = try ServerRun("import ctypes; print(ctypes.CDLL(None).syscall(56, 0x800000 | 17, 0, 0, 0, 0))")
    #expect(run.lines == ["-1"])
  }

  // MARK: Errors

  @Test(
    "The verdict explains why a server exited", .slow,
    arguments: [
      ("a = create_server(('', 80)); create_server(('', 80))", "use port 80, which is in use on the same node"),
      ("create_connection(('10.0.0.9', 80))", "reach 10.0.0.9:80, which is not a host in the scenario"),
      ("create_connection(('1.1.1.1', 80))", "reach 1.1.1.1:80, but only hosts in the scenario are reachable"),
      ("gethostbyname('n9')", "Only the names of the scenario's hosts can be resolved"),
      ("os.fork() and sys.exit()", "A server must stay in the foreground"),
      ("a = create_server(('', 80)); os.fork() and sys.exit()", "A server must stay in the foreground"),
    ])
  func ends(program: String, explanation: String) throws {
    let run = try ServerRun(program)
    #expect(run.result.status == 1 && run.text.contains(explanation), "\(run.text)")
  }

  @Test(
    "A scenario that cannot run is rejected with a one-sentence error",
    arguments: [
      ("cluster.server.command=no-such-server -v", 69, "there is no program 'no-such-server'"),
      ("cluster.server.command=./server", 69, "the scenario directory as /scenario"),
      ("cluster.server.command=sleep ${n2.ip}", 65, "found the placeholder ${n2.ip}"),
      ("cluster.server.highlight=(", 65, "expected a regular expression"),
      ("cluster.server.files={../a: b}", 65, "expected a file name"),
      ("cluster.server.mounts=[/]", 65, "expected an absolute path outside of"),
      ("workload={type: commands, rate: 1/s}", 65, "there is no command for 'get'"),
      ("workload={type: own}", 65, "the clients have no program"),
      ("workload={type: echo, rate: 1/s}", 65, "this workload needs a long-running client"),
    ] as [(String, Int32, String)])
  func rejections(setting: String, status: Int32, message: String) throws {
    let run = try ServerRun("", setting)
    #expect(run.result.status == status && run.text.contains(message), "\(run.text)")
  }

  // MARK: Clients

  @Test(
    "A command's exit code and output determine the operation's outcome", .slow,
    arguments: [
      ("command: 'true'", "4 of 4 operations"), ("command: 'false'", "5 unknown"),
      ("command: sleep 2", "5 unknown"),
      ("command: echo busy, ok: ^OK$", "5 unknown"), ("command: echo refused >&2, fail: refused", "5 failed"),
      ("command: echo no key; exit 1, absent: no key", "4 of 4 operations"),
      ("command: echo v=7, ok: 'v=(.*)'", "read k0 = 7"),
      ("command: echo v=7", "expected an integer or nothing"),
    ])
  func outcomes(command: String, expected: String) throws {
    // The workload's three operations are followed by the final read, which is retried once.
    let run = try ServerRun(
      "", "cluster.server.client={get: {\(command)}}", "expect=[linearizable]", "settle.within=1ms",
      "workload={type: commands, rate: 5/s, mix: {get: 100%}, keys: 1, only: [0, 1, 2]}")
    #expect(run.text.contains(expected), "\(run.text)")
  }

  @Test(
    "A client can write its own history",
    arguments: [
      ("value=1", "passed ("), ("value=2", "linearizability violated"), ("", "expected the `value` that was read"),
    ])
  func ownHistory(response: String, expected: String) throws {
    let program = """
      import json
      def report(**fields): print(json.dumps(fields)); sleep(1)
      report(type="invoke", f="read", key="list"); report(type="ok", value=[])
      report(type="invoke", f="write", key="x", value=1); report(type="ok")
      report(type="invoke", f="read", key="x"); report(type="ok", \(response))
      """
    let run = try ServerRun(
      program, "cluster.server.client={command: python3 -u /scenario/node.py}", "workload={type: own}",
      "expect=[safety, linearizable]")
    #expect(run.text.contains(expected), "\(run.text)")
  }

  @Test(
    "The first documented scenario passes; without syncs, its failure can be shrunk, replayed and read", .slow,
    .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/redis-server")))
  func documentation() throws {
    let page = try String(contentsOfFile: "\(Tool.root)/docs/how-to/servers.md", encoding: .utf8)
    let yaml = try #require(page.firstMatch(of: /```yaml\n([\s\S]*?)```/)).output.1
    try Tool.within { directory in
      try yaml.write(toFile: "\(directory)/right.yaml", atomically: true, encoding: .utf8)
      try yaml.replacing("fsync always", with: "fsync no").write(
        toFile: "\(directory)/wrong.yaml", atomically: true, encoding: .utf8)
      #expect(try Tool.run("run", "right.yaml", "--artifacts", "none", in: directory).status == 0)
      try Tool.run("shrink", "wrong.yaml", "--for", "1h", "--out", "small.yaml", in: directory)
      let small = try Tool.run("run", "small.yaml", in: directory).output
      #expect(small.contains("linearizability violated"), "\(small)")
      #expect(try String(contentsOfFile: "\(directory)/small.yaml", encoding: .utf8).contains(/only: \[\d+\]/))
      let run = String(try #require(small.firstMatch(of: /results\/runs\/\S+/)).output)
      #expect(try Tool.run("replay", run, in: directory).status == 1)
      let report = try String(contentsOfFile: "\(directory)/\(run)/report.html", encoding: .utf8)
      let isTold = report.contains("Ready to accept connections") && report.contains("answered by n1")
      #expect(isTold)
    }
  }
}

@Suite("Scenarios that extend others")
struct ExtensionTests {
  @Test(
    "A scenario inherits missing keys from the scenario that it extends",
    arguments: [
      ("{name: a, extends: \(Tool.leaderCrash), seed: 99}", "seed: 99\nduration: 20s"),
      ("{name: a, extends: \(Tool.leaderCrash), cluster.nodes: 7}", "nodes: 7"),
      ("{name: a, extends: \(Tool.leaderCrash), cluster.nodse: 7}", "did you mean 'nodes'"),
      ("{extends: \(Tool.leaderCrash)}", "has no key 'name'"), ("{name: a, extends: a.yaml}", "expected no cycle"),
      ("{name: a, extends: b.yaml}", "a.yaml:1:20: extends: b.yaml"),
    ])
  func extends(scenario: String, expected: String) throws {
    try Tool.within { directory in
      try scenario.write(toFile: "\(directory)/a.yaml", atomically: true, encoding: .utf8)
      let result = try Tool.run("validate", "--show", "a.yaml", in: directory)
      #expect((result.output + result.errors).contains(expected))
    }
  }
}
