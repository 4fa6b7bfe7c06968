import Foundation
import Testing

/// Tests whether a process exit counts as a violation, as a Faultline limitation, or as allowed.
@Suite("Failure attribution", .enabled(if: ServerRun.isSupported))
struct BlameTests {
  private static func child(diesOf signal: String) -> String {
    "import signal\nif os.fork() == 0: sleep(2); os.kill(os.getpid(), signal.\(signal))"
  }

  @Test(
    "The crash of any process violates safety", .slow,
    arguments: ["SIGSEGV", "SIGABRT", "SIGBUS", "SIGILL", "SIGFPE"])
  func crash(signal: String) throws {
    let run = try ServerRun(Self.child(diesOf: signal))
    #expect(run.result.status == 1, "\(run.text)")
    #expect(run.lines.first?.hasPrefix("(python3 crashed in kill ← ") == true)
    #expect(run.lines.dropFirst() == ["(python3 died of \(signal))"])
  }

  @Test("Processes may terminate each other", arguments: ["SIGTERM", "SIGKILL"])
  func termination(signal: String) throws {
    #expect(try ServerRun(Self.child(diesOf: signal)).result.status == 0)
  }

  @Test(
    "A scenario allows only the crashes that it names", .slow,
    arguments: [("python3", Int32(0)), ("SIGSEGV", 0), ("[SIGABRT, helper]", 1)])
  func allowed(names: String, status: Int32) throws {
    let run = try ServerRun(Self.child(diesOf: "SIGSEGV"), "cluster.server.allow_crashes=\(names)")
    #expect(run.result.status == status, "\(run.text)")
  }

  @Test(
    "A server that is allowed to exit must still not crash",
    arguments: [("sys.exit(1)", Int32(0)), ("os.abort()", 1)])
  func restarts(end: String, status: Int32) throws {
    #expect(
      try ServerRun("sleep(8); \(end)", "cluster.server.on_exit=restart", "settle.skip=no-crash-loop").result.status
        == status)
  }

  @Test(
    "A race detector or sanitizer report violates safety", .slow,
    arguments: [
      ("WARNING: DATA RACE", Int32(1)), ("==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x1", 1),
      ("WARNING: ThreadSanitizer: data race (pid=7)", 1), ("a.c:3:5: runtime error: signed integer overflow", 1),
      ("built with AddressSanitizer: no", 0), ("recovered: runtime error: index out of range", 0),
    ])
  func reports(line: String, status: Int32) throws {
    let run = try ServerRun("print('\(line)', file=sys.stderr)")
    #expect(run.result.status == status, "\(run.text)")
  }

  @Test(
    "A Faultline limitation is reported and makes the run inconclusive", .slow,
    arguments: [
      ("os.setuid(0)", "(no root)"), ("open('/dev/nvidia0')", "(no GPU)"),
      ("import ctypes; sys.exit(ctypes.CDLL(None).syscall(425, 1, 0))", "(the system call io_uring_setup)"),
      ("socket(AF_INET, SOCK_STREAM, IPPROTO_SCTP)", "(the system call socket)"),
      // The tracer does not follow this symlink, so it does not see the pipe.
      ("os.mkfifo('pipe'); open('/proc/thread-self/cwd/pipe')", "(waiting in openat)"),
      ("print('\\n' * 300000)", "(the amount of output)"),
    ])
  func limits(program: String, limit: String) throws {
    let run = try ServerRun(program)
    #expect(run.result.status == 2, "\(run.text)")
    #expect(run.text.contains("the run hit a Faultline limit \(limit)"), "\(run.text)")
    #expect(!run.text.contains("✓"))
  }

  @Test(
    "A rejected system call that the server tolerated does not excuse a later exit",
    arguments: ["[os.stat('.') for _ in range(500)]", "sleep(10)"])
  func handledRejection(work: String) throws {
    let run = try ServerRun(
      "import ctypes; ctypes.CDLL(None).syscall(206, 1, 0); \(work); sys.exit('error: lease 7 is not yet valid')")
    #expect(run.result.status == 1, "\(run.text)")
    #expect(!run.text.contains("io_setup"))
  }

  @Test(
    "A rejected system call does not excuse a failed recovery if the server tolerated it before the crash",
    arguments: [("syscall(425, 1, 0)", Int32(1)), ("unshare(0x10000000)", 2)])
  func rejectionAtEachStart(call: String, status: Int32) throws {
    // `unshare` has several uses, and the next one may be needed.
    let run = try ServerRun(
      """
      import ctypes; ctypes.CDLL(None).\(call)
      if os.path.exists('log'): sys.exit('error: the log is damaged')
      open('log', 'w'); sleep(2); os.stat('log')
      """, "faults=[{at: 5s, for: 1s, crash: n1}]")
    #expect(run.result.status == status && run.text.contains("the log is damaged"), "\(run.text)")
  }

  @Test("A rejected system call that the server tolerated still excuses another process on its node")
  func rejectionInHelper() throws {
    let run = try ServerRun(
      """
      import ctypes
      if len(sys.argv) == 1: ctypes.CDLL(None).syscall(425, 1, 0); sleep(2); open('log', 'w')
      elif os.path.exists('log'): sys.exit(ctypes.CDLL(None).syscall(425, 1, 0))
      """, "cluster.server.processes={helper: \(ServerRun.python) -Su /scenario/node.py helper}",
      "faults=[{at: 5s, for: 1s, crash: n1}]")
    #expect(run.result.status == 2 && run.text.contains("(the system call io_uring_setup)"), "\(run.text)")
  }

  @Test(
    "The verdict quotes the log line that explains why a server exited", .slow,
    arguments: [
      (
        "panic: tocommit(9) is out of range",
        #"goroutine 1 [running]:\n" + "main.f(0x1)\n\t/a.go:3 +0x1\n" * 300 + ""#
      ),
      (
        "Caused by: java.io.IOException: No snapshot found",
        #"\tat a.B.c(B.java:3)\n\t... 3 more\nERROR Exiting JVM with code 1"#
      ),
      ("a.rb:3:in `f`: no leader (RuntimeError)", #"\tfrom a.rb:7:in `g`\n" * 9 + ""#),
      ("[ERROR] Unknown database", #"[ERROR] Aborting\n[Note] Shutdown complete"#),
    ])
  func reason(line: String, rest: String) throws {
    let run = try ServerRun(
      "print('an error at the start'); sleep(1); print('\(line)'); print(\"\(rest)\"); sys.exit(2)")
    #expect(run.text.contains("It wrote “\(line)”."), "\(run.text)")
  }

  @Test(
    "The verdict for a crash quotes the crash report, not an older log line",
    arguments: [
      ("print('crashed by signal: 11'); print('register\\n' * 80)", "It wrote “crashed by signal: 11”"),
      ("pass", "died of SIGSEGV. Seed"),
    ])
  func reasonOfCrash(report: String, words: String) throws {
    let run = try ServerRun("print('cannot raise a limit'); sleep(3); \(report); os.kill(os.getpid(), 11)")
    #expect(run.text.contains(words), "\(run.text)")
  }
}

@Suite("Node sandbox", .enabled(if: ServerRun.isSupported))
struct IsolationTests {
  /// Runs a command on a node, after a script has prepared the scenario's directory. Returns the lines of its output.
  private static func lines(of command: String, after script: String, in directory: String) throws -> [String] {
    let scenario = "{faultline: 1, name: s, duration: 2s, expect: [safety], cluster: {nodes: 1, program: server}}"
    try scenario.write(toFile: "\(directory)/s.yaml", atomically: true, encoding: .utf8)
    try command.write(toFile: "\(directory)/node.py", atomically: true, encoding: .utf8)
    let run =
      "\(Tool.path) run s.yaml --quiet --no-report --set 'cluster.server.command=python3 -Su /scenario/node.py; sleep 9'"
    let result = try Tool.run(["-c", script.replacing("RUN", with: run)], in: directory, program: "/bin/sh")
    try #require(result.status == 0, "\(result.text)")
    let log = try #require(try Tool.files(in: "\(directory)/results").first { $0.key.hasSuffix("output.log") })
    return String(decoding: log.value, as: UTF8.self).split(separator: "\n").map {
      String($0.split(separator: "| ")[1])
    }
  }

  private static let attempt = """
    import errno, os, socket
    def attempt(call, *arguments):
        try: call(*arguments); print("ok")
        except OSError as error: print(errno.errorcode[error.errno])

    """

  @Test(
    "A node cannot read root-only files when Faultline runs as root", .enabled(if: geteuid() == 0),
    arguments: ["755", "700"])
  func rootsFiles(mode: String) throws {
    try Tool.within { directory in
      let lines = try Self.lines(
        of: Self.attempt + "for name in 'open', 'secret', 'group': attempt(open, '/scenario/' + name)",
        after: "touch open secret group; chmod 600 secret; chmod 060 group; chmod \(mode) .; RUN", in: directory)
      #expect(lines == ["ok", "EACCES", "EACCES"])
    }
  }

  @Test("A node cannot reach a host process through a socket or pipe in a mounted directory")
  func realEndpoints() throws {
    try Tool.within { directory in
      let listener = """
        import os, socket, subprocess, sys
        os.umask(0)
        stream, datagram = socket.socket(1), socket.socket(1, 2)
        stream.bind("stream"); stream.listen(); datagram.bind("datagram"); os.mkfifo("pipe")
        pipe = os.open("pipe", os.O_RDWR); os.write(pipe, b"secret")
        sys.exit(subprocess.run(sys.argv[1:]).returncode or os.read(pipe, 99) != b"secret")
        """
      try listener.write(toFile: "\(directory)/real.py", atomically: true, encoding: .utf8)
      let node = """
        connect = lambda path: attempt(socket.socket(1).connect, path)
        os.symlink("/scenario/stream", "link"); connect("/scenario/stream"); connect("link")
        attempt(socket.socket(1, 2).sendto, b"x", "/scenario/datagram")
        attempt(socket.socket(1, 2).sendmsg, [b"x"], [], 0, "../scenario/datagram")
        attempt(os.open, "/scenario/pipe", os.O_RDWR)
        # The check of the path does not follow this link.
        pipe = os.open("/proc/self/root/scenario/pipe", os.O_RDWR)
        attempt(os.write, pipe, b"x"); attempt(os.read, pipe, 9)
        connect("/proc/self/fd/%d" % os.open("link", os.O_PATH))
        own = socket.socket(1); own.bind("own"); own.listen(); connect("own")
        connect("/proc/self/fd/%d/own" % os.open(".", os.O_PATH))
        # A decoy at the path that the name of a deleted directory leads to.
        os.makedirs("/tmp/a/b"); os.mkdir("/tmp/scenario"); open("/tmp/scenario/stream", "w"); os.mkdir("x")
        os.symlink("/tmp/a/b", "x (deleted)"); os.chdir("x"); os.rmdir("../x"); connect("../../scenario/stream")
        # An address that the kernel can read and a tracer cannot.
        import ctypes, mmap
        page = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, mmap.PROT_WRITE); page.write(b"\\1\\0/scenario/stream")
        client, address = socket.socket(1), ctypes.byref(ctypes.c_char.from_buffer(page))
        print(ctypes.CDLL(None).connect(client.fileno(), address, 110))
        """
      let lines = try Self.lines(of: Self.attempt + node, after: "\(ServerRun.python) real.py RUN", in: directory)
      #expect(lines == Array(repeating: "EACCES", count: 8) + ["ok", "ok", "ENOENT", "-1"])
    }
  }

  @Test("32-bit system calls, which would bypass tracing, are rejected")
  func otherArchitecture() throws {
    // The code is `getpid`: mov eax, 20; int 0x80; ret. A kernel without 32-bit system calls raises SIGSEGV.
    let program = """
      import ctypes, mmap
      libc = ctypes.CDLL(None)
      code = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, 7); code.write(bytes.fromhex("b814000000cd80c3"))
      getpid = ctypes.CFUNCTYPE(ctypes.c_int)(ctypes.addressof(ctypes.c_char.from_buffer(code)))
      if not os.fork(): libc.signal(11, libc._exit); os._exit(getpid() != -errno.ENOSYS)
      print("refused" if os.waitstatus_to_exitcode(os.wait()[1]) in (0, 11) else "made")
      """
    #expect(try ServerRun(program).lines == ["refused"])
  }

  @Test(
    "All files of a node are on its disk, except the temporary ones",
    arguments: [
      ("crash", "[b'x', b'x', b'x', b'x']"), ("keeps: nothing, power", "[b'', b'', b'', b'x']"),
      ("wipe", "['ENOENT']"),
    ])
  func disk(fault: String, files: String) throws {
    let program = """
      import time
      paths = ["/var/lib/db/a", "/var/tmp/a", "/srv/a", "/var/lib/db/synced"]
      if time.time() % 100 > 1:
          found = [attempt(lambda: open(path, "rb").read()) for path in paths]
          print(["ENOENT"] if set(found) == {"ENOENT"} else found, gethostbyname("n1"), os.path.isdir("/var/log"))
      else:
          for path in paths: os.makedirs(os.path.dirname(path), exist_ok=True); file = os.open(path, 65); os.write(file, b"x")
          os.fsync(file)
      """
    let run = try ServerRun(program, "faults=[{at: 1s, for: 1s, \(fault): n1}]", "disks={budget: unlimited}")
    #expect(run.lines.last == "\(files) 10.0.0.1 True", "\(run.text)")
  }

  @Test("A variant's files replace the base files and are durable")
  func variantFiles() throws {
    let run = try ServerRun(
      "print(open('conf').read(), open('state').read()); file = open('state', 'w'); file.write('changed'); file.flush(); os.fsync(file)",
      "cluster.server.files={conf: one, state: first}",
      "cluster.variants={next: {server: {files: {conf: two, state: first}}}}",
      "faults=[{at: 1s, rolling_restart: {nodes: all, each: 500ms, between: 500ms, variant: next}}, {at: 5s, for: 1s, power: n1}]"
    )
    #expect(run.lines == ["one first", "two changed", "two changed"], "\(run.text)")
  }
}
