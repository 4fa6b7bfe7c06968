import Foundation
import Testing

@Suite("Replaying and interrupting real processes", .enabled(if: ServerRun.isSupported))
struct LongRunTests {
  private static func write(_ command: String, duration: String = "3s", as name: String = "s", in directory: String)
    throws
  {
    let scenario = """
      {faultline: 1, name: \(name), duration: \(duration), expect: [safety],
      cluster: {nodes: 1, program: server, server: {command: '\(command)'}}}
      """
    try scenario.write(toFile: "\(directory)/\(name).yaml", atomically: true, encoding: .utf8)
  }

  @Test("`--twice` exits with 3 if a server is nondeterministic, and shows the line that differs")
  func twice() throws {
    try Tool.within { directory in
      // The code is `rdrand eax; ret`.
      let program = """
        import ctypes, mmap
        page = mmap.mmap(-1, 4096, prot=7); page.write(bytes.fromhex("0fc7f0c3"))
        print("chance", ctypes.CFUNCTYPE(ctypes.c_int)(ctypes.addressof(ctypes.c_char.from_buffer(page)))())
        """
      try program.write(toFile: "\(directory)/chance.py", atomically: true, encoding: .utf8)
      try Self.write("sleep 1; python3 /scenario/chance.py; exec sleep 99", in: directory)
      let result = try Tool.run("run", "s.yaml", "--twice", in: directory)
      #expect(result.status == 3)
      #expect(result.errors.matches(of: /(first|second) .* n1 writes: chance/).count == 2, "\(result.errors)")
    }
  }

  @Test("`replay` names the script that has changed since the run")
  func replay() throws {
    try Tool.within { directory in
      try Self.write("sh /scenario/server.sh", in: directory)
      try "echo one; exec sleep 99".write(toFile: "\(directory)/server.sh", atomically: true, encoding: .utf8)
      let run = try #require(
        try Tool.object(Tool.run("run", "s.yaml", "--format", "json", in: directory).output)["artifacts"] as? String
      )
      let summary = try Tool.object(String(contentsOfFile: "\(directory)/\(run)/summary.json", encoding: .utf8))
      let machine = try #require(summary["machine"] as? [String: Any])
      #expect(Set(machine.keys) == ["kernel", "processor", "executables"])
      #expect(try Tool.run("replay", run, in: directory).status == 0)
      try "echo two; exec sleep 99".write(toFile: "\(directory)/server.sh", atomically: true, encoding: .utf8)
      let result = try Tool.run("replay", run, in: directory)
      #expect(result.status == 65)
      #expect(
        result.errors.contains("cannot be replayed: \(directory)/server.sh has changed\n"), "\(result.errors)")
    }
  }

  @Test("A node cannot make Faultline hash a file outside its mounts")
  func hashedFiles() throws {
    try Tool.within { directory in
      try Self.write("/bin/true /usr/..\(Tool.root)/Package.swift; exec sleep 99", in: directory)
      #expect(try Tool.run("run", "s.yaml", in: directory).status == 0)
      let summary = try #require(try Tool.files(in: directory).first { $0.key.hasSuffix("summary.json") }).value
      let machine = try #require(
        try Tool.object(String(decoding: summary, as: UTF8.self))["machine"] as? [String: Any])
      let paths = try #require(machine["executables"] as? [[String: String]]).compactMap { $0["path"] }
      #expect(paths.contains { $0.hasSuffix("/true") } && !paths.contains { $0.hasSuffix("Package.swift") })
    }
  }

  @Test(
    "A signal ends a run, and keeps its output, the finished runs and their JUnit file", .slow,
    arguments: [
      ("INT", "while sleep 1; do :; done"), ("TERM", "while :; do i=$((i + 1)); done"),
      ("TERM", "mkfifo p; cat /proc/thread-self/cwd/p"),
    ])
  func interruption(signal: String, rest: String) throws {
    try Tool.within { directory in
      try Self.write("sleep 99", as: "a", in: directory)
      try Self.write("echo started; sleep 1; \(rest)", duration: "100h", as: "b", in: directory)
      let script = """
        \(Tool.path) run a.yaml b.yaml --jobs 1 --junit junit.xml --out out & run=$!
        until grep -qs started out/b/1-unfinished/output.log; do kill -0 $run || exit; sleep 0.1; done
        # Twice, as `timeout` does. The shell would report a process that has ended already.
        kill -\(signal) $run; kill -\(signal) $run 2>/dev/null; wait $run
        """
      let result = try Tool.run(["-c", script], in: directory, program: "/bin/sh")
      #expect(result.status == 130, "\(result.text)")
      let files = try Tool.files(in: directory).mapValues { String(decoding: $0, as: UTF8.self) }
      #expect(files["out/b/1-unfinished/output.log"] == "0.000000000 n1 | started\n")
      #expect(files["junit.xml"]?.contains("<testsuite name=\"a\" tests=\"1\"") == true)
      #expect(files.keys.contains { $0.hasPrefix("out/a/1-") && $0.hasSuffix("summary.json") })
      #expect(!files.keys.contains { $0.hasPrefix("out/a/1-unfinished") })
    }
  }
}
