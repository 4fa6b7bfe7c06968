import Foundation
import Testing

@Suite("Simulated machine", .enabled(if: ServerRun.isSupported))
struct MachineTests {
  @Test(
    "A program behaves the same natively and in the simulator", .slow,
    arguments: [("sockets.py", 85), ("processes.py", 15), ("system.py", 45)])
  func comparison(program: String, lines: Int) throws {
    let path = "\(Tool.root)/Tests/EndToEnd/Programs/\(program)"
    let native = try Tool.run(["-s", "KILL", "300", ServerRun.python, path], program: "/usr/bin/timeout")
    let expected = native.output.split(separator: "\n").map(String.init)
    let hosted = try ServerRun(String(contentsOfFile: path, encoding: .utf8)).lines
    #expect(native.status == 0 && expected.count >= lines && hosted.count == expected.count, "\(native.errors)")
    for (expected, found) in zip(expected, hosted) { #expect(expected == found) }
  }

  @Test("The scenario sets the date of clocks and files")
  func date() throws {
    let run = try ServerRun(
      "import time; sleep(2); print(time.strftime('%F %T'), time.gmtime(os.stat('/data').st_mtime).tm_year)",
      "clocks.start=2031-05-06T07:08:09Z")
    #expect(run.lines == ["2031-05-06 07:08:11 2031"])
    #expect(try ServerRun("", "clocks.start=2031-02-30").text.contains("expected a date from 1980 to 2199"))
  }

  @Test(
    "Standard tools describe the node, not the simulator",
    .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/ss")))
  func tools() throws {
    let run = try ServerRun(
      """
      listener = create_server(('', 80))
      print(os.getpid())
      os.system('ps -eo pid=,ppid=,stat=,comm=; pgrep -f node.py -o; ss -Hltnp; ip -br -4 address; hostname -I; cat /proc/1/cmdline; echo')
      """)
    let pid = try #require(run.lines.first.flatMap { Int($0) })
    let expected = [
      "\(pid)", "1 0 Ss init", "\(pid) 1 Ss python3", "\(pid + 1) \(pid) R sh", "\(pid + 2) \(pid + 1) R ps",
      "\(pid)",
      #"LISTEN 0 128 0.0.0.0:80 0.0.0.0:* users:(("python3",pid=\#(pid),fd=3))"#, "lo UNKNOWN 127.0.0.1/8",
      "eth0 UP 10.0.0.1/8", "10.0.0.1", "/sbin/init",
    ]
    #expect(run.lines.map { $0.split { $0 == " " || $0 < " " }.joined(separator: " ") } == expected)
  }

  @Test("Multicast datagrams reach group members, and connections follow a floating address")
  func addresses() throws {
    let program = """
      udp = socket(type=SOCK_DGRAM); udp.bind(('', 7000)); listener = create_server(('', 80))
      if name == 'n3':
          sleep(1); udp.sendto(b'hello', ('239.1.1.1', 7000))
          print(create_connection(('10.0.0.100', 80)).recv(9))
          sleep(40); print(create_connection(('10.0.0.100', 80)).recv(9))
          print(attempt(create_connection, ('10.0.0.101', 80)), attempt(udp.recv, 9, MSG_DONTWAIT))
      else:
          if name == 'n2': udp.setsockopt(0, IP_ADD_MEMBERSHIP, inet_aton('239.1.1.1') + bytes(4)); sleep(20)
          os.system('ip address add 10.0.0.100/8 dev eth0')
          listener.accept()[0].send(name.encode())
          os.system('ip address del 10.0.0.100/8 dev eth0')
          print(attempt(udp.recv, 9, MSG_DONTWAIT))
      """
    let run = try ServerRun(program, nodes: 3, "duration=50s", "network={codec: wire}")
    #expect(run.lines == ["EAGAIN", "b'n1'", "b'hello'", "b'n2'", "EHOSTUNREACH EAGAIN"], "\(run.text)")
  }

  @Test("A write with Linux AIO is durable only if it is also a sync")
  func asynchronousWrites() throws {
    let program = """
      import ctypes, struct
      if os.path.exists('b'): print([open(f).read() for f in 'ab'])
      else:
          call, context, data = ctypes.CDLL(None).syscall, ctypes.c_ulong(), ctypes.create_string_buffer(b'new')
          call(206, 8, ctypes.byref(context))
          for path, flags in ('a', 0), ('b', os.RWF_DSYNC):
              fields = 0, 0, flags, 1, 0, os.open(path, os.O_RDWR | os.O_CREAT), ctypes.addressof(data), 3
              request = ctypes.create_string_buffer(struct.pack('QIIHhIQQ24x', *fields))
              call(209, context, ctypes.c_long(1), struct.pack('Q', ctypes.addressof(request)))
      """
    #expect(
      try ServerRun(program, "faults=[{at: 1s, for: 1s, power: n1, keeps: nothing}]").lines.last == "['', 'new']")
  }

  @Test("A process exit does not make another process's `signalfd` readable")
  func signalDescriptor() throws {
    let program = """
      import ctypes, select
      events = select.epoll(); events.register(ctypes.CDLL(None).signalfd(-1, (1 << 16).to_bytes(128, "little"), 0))
      for _ in range(500):
          if not os.fork(): os._exit(0)
          os.wait(); events.poll(0.001)
      print("done")
      """
    #expect(try ServerRun(program).log == ["0.527 n1 done"])
  }

  // MARK: Diagnostics

  @Test("The summary and HTML report list rejected calls and approximations, and the log shows system calls")
  func report() throws {
    let scenario = """
      {faultline: 1, name: run, duration: 5s, expect: [safety], cluster: {nodes: 2, program: server, server: {command:
      "sleep 1; echo x >file; python3 -Sc 'import ctypes, mmap; ctypes.CDLL(None).syscall(999); mmap.mmap(3, 1)' 3<>file; sleep 9"}}}
      """
    try Tool.within { directory in
      try scenario.write(toFile: "\(directory)/run.yaml", atomically: true, encoding: .utf8)
      let plain = try Tool.run("run", "run.yaml", in: directory)
      for name in ["summary.json", "report.html"] {
        let text = String(
          decoding: try #require(Tool.files(in: directory).first { $0.key.hasSuffix(name) }).value, as: UTF8.self)
        let isListed =
          text.contains("The unknown system call 999 fails with ENOSYS.")
          && text.contains("Writes to a mapped file")
        #expect(isListed, "\(name)")
      }
      let logged = try Tool.run("run", "run.yaml", "--log", "--log-kind", "call", "--log-node", "n2", in: directory)
      #expect(logged.output.contains(/1\.000.* n2 \[\d+ sh\] write\(1<\/data\/file>, "x\\n", 2\) = 2/))
      #expect(!logged.output.contains("n1 ["))
      let digests = try [plain, logged].map { try #require($0.output.firstMatch(of: /digest +\w+/)).output }
      #expect(digests[0] == digests[1])
    }
  }

  @Test(
    "A node that exceeds a limit makes the run inconclusive",
    arguments: [
      ("while True: os.fork() or sleep(99)", "limits.threads"),
      ("kept = []\nwhile True: kept.append(b'x' * 10**7)", "limits.memory"),
      (
        "for _ in range(9): os.write(os.memfd_create(''), bytes(20 << 20))\nwhile True: sleep(1e-3); sum(range(9999))",
        "limits.memory"
      ),
    ])
  func limits(program: String, limit: String) throws {
    let run = try ServerRun(program, "cluster.server.limits={memory: 100MiB, threads: 20}")
    #expect(run.result.status == 2 && run.text.contains(limit), "\(run.text)")
  }

  @Test("A failure quotes an indented error")
  func explanations() throws {
    let run = try ServerRun("print('starting'); print('  [ERROR] no node id'); sys.exit(1)")
    #expect(run.text.contains("no node id"), "\(run.text)")
  }

  @Test(
    "A certificate that is newer than the run is named, and excuses only the failures that it causes",
    arguments: [
      ("openssl verify -CAfile $C $C >/dev/null 2>&1 && sleep 99", "[]", Int32(2)),
      ("sleep 2; openssl verify -CAfile $C $C >/dev/null 2>&1 && sleep 99", "[{at: 1s, for: 1s, pause: n1}]", 2),
      ("cat $C; false", "[]", 1),
      ("cat $C; mkdir lock && sync && sleep 99", "[{at: 1s, for: 1s, crash: n1}]", 1),
    ])
  func newCertificate(script: String, faults: String, status: Int32) throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: sh /scenario/node.sh}", files: ["node.sh": "C=/scenario/new.pem; \(script)"])
    let issue = "openssl req -x509 -newkey ed25519 -noenc -subj /CN=n1 -keyout key -out new.pem"
    try Tool.run(["-c", issue], in: workspace.directory, program: "/bin/sh")
    let settings = ["clocks.start=2020-01-01", "duration=5s", "faults=\(faults)"].flatMap { ["--set", $0] }
    let result = try Tool.run(["run", "run.yaml", "--no-report"] + settings, in: workspace.directory)
    #expect(result.status == status && result.text.contains("set `clocks.start`"), "\(result.text)")
  }

  @Test("Real programs start at a recent date")
  func recentDate() throws {
    #expect(try ServerRun("import time; print(time.gmtime().tm_year >= 2027)").lines == ["True"])
  }

  @Test(
    "Only a failure without faults lists the differences from Linux",
    arguments: [
      ("sys.exit(1)", "[]", true), ("", "[]", false), ("sys.exit(1)", "[{at: 1s, for: 1s, pause: n1}]", false),
    ])
  func differences(ending: String, faults: String, isListed: Bool) throws {
    let run = try ServerRun("os.statvfs('/data'); sleep(3); \(ending)", "faults=\(faults)")
    #expect(run.text.contains("statfs reports") == isListed, "\(run.text)")
  }

  @Test("Failures of several seeds are not blamed on differences from Linux if they had faults")
  func differencesOfSeeds() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: sh /scenario/node.sh}", files: ["node.sh": "stat -f /data; sleep 3; exit 1"])
    let options = ["--seeds", "1..2", "--set", "duration=5s", "--set", "faults=[{at: 1s, for: 1s, pause: n1}]"]
    let result = try Tool.run(["run", "run.yaml", "--no-report"] + options, in: workspace.directory)
    #expect(result.status == 1 && !result.text.contains("differences from Linux"), "\(result.text)")
  }

  @Test("Identifiers that differ in their leading zeros are different")
  func identifiers() throws {
    let run = try ServerRun(
      "", "cluster.server.client={generate: {command: 'printf 0 >>z; echo $(cat z)7'}}",
      "workload={type: unique-ids, think: 2s}")
    #expect(run.result.status == 0, "\(run.text)")
  }

  @Test(
    "A power loss resets the monotonic clock, and a crash does not",
    arguments: [("power", "10"), ("crash", "1006")])
  func uptime(fault: String, seconds: String) throws {
    let run = try ServerRun("import time; print(int(time.monotonic()))", "faults=[{at: 5s, for: 1s, \(fault): n1}]")
    #expect(run.lines == ["1000", seconds])
  }

  @Test("A datagram with fragmentation disabled must fit the interface's MTU")
  func fragments() throws {
    let program = """
      udp = socket(type=SOCK_DGRAM); udp.setsockopt(0, 10, 2)
      print([attempt(udp.sendto, bytes(size), (to, 9)) for to in ('10.0.0.9', 'n1') for size in (1472, 1473)])
      """
    #expect(try ServerRun(program).lines == ["[1472, 'EMSGSIZE', 1472, 1473]"])
  }

  @Test("32-bit system calls are rejected")
  func oldEntryPoint() throws {
    let program = """
      import ctypes, mmap
      page = mmap.mmap(-1, 4096, prot=7)
      page.write(bytes.fromhex('53b80d00000031dbcd805bc3'))
      print(ctypes.CFUNCTYPE(ctypes.c_int)(ctypes.addressof(ctypes.c_char.from_buffer(page)))())
      """
    #expect(try ServerRun(program).lines == ["-38"])
  }

  @Test("Names and numbers that the kernel chooses are the same in each run")
  func chosenNames() throws {
    let program = """
      s = socket(AF_UNIX); s.bind(''); reader, _ = os.pipe()
      print(s.getsockname(), os.readlink(f'/proc/self/fd/{reader}'), os.stat('/proc/self').st_ino)
      print(open('/proc/self/maps').read(), open('/proc/self/limits').read(), open('/proc/self/status').read())
      """
    let run = try ServerRun(program)
    #expect(try run.lines.count > 40 && run.log == ServerRun(program).log)
  }
}
