import Foundation
import Testing

/// Hunts in a worker that polls Redis. Each bug of the worker needs another fault, and is absent from the fixed worker.
@Suite(
  "Hunts in services",
  .enabled(if: ServerRun.isSupported && FileManager.default.isExecutableFile(atPath: "/usr/bin/redis-server")))
struct ServiceHuntTests {
  private static let worker = """
    trap '' PIPE
    [ "$1" != acknowledges-at-sigterm ] || trap 'echo "{\\"assert\\": \\"unreachable\\", \\"name\\": \\"lost job\\"}"' TERM
    host=db failures=0
    [ "$1" != resolves-once ] || read -r host _ < <(getent hosts db)
    while [ "$1" != gives-up ] || [ $failures -lt 40 ]; do
      if exec {socket}<>/dev/tcp/$host/6379; then
        failures=0
        while echo 'blpop jobs 2' >&$socket; do
          read -r -t 4 _ <&$socket
          code=$?
          if [ $code = 0 ]; then echo ok >/tmp/healthy; continue; fi
          : >/tmp/healthy
          [ "$1" = keeps-silent-connections ] && [ $code -gt 128 ] || break
        done
        [ "$1" = leaks ] || exec {socket}>&-
      fi
      : >/tmp/healthy
      failures=$((failures + 1))
      read -r -t 2 _ <>/tmp/never
    done 2>/dev/null
    read -r _ <>/tmp/never
    """

  private func workspace(bug: String, _ keys: String = "") throws -> Workspace {
    try Workspace(
      """
      roles: {
      db: {server: {command: [redis-server, --protected-mode, 'no', --hz, '1'], ready: {port: 6379}}},
      worker: {server: {after: db, command: 'test -p /tmp/never || mkfifo /tmp/never; exec bash /scenario/worker.sh \(bug)',
      health: {command: [test, -s, /tmp/healthy], every: 5s}}}}
      """, keys, files: ["worker.sh": Self.worker])
  }

  private func hunt(_ workspace: Workspace, runs: Int, _ options: String...) throws -> Tool.ProcessResult {
    let arguments = ["hunt", "run.yaml", "--set", "hunt.longest_outage=2m", "--runs", "\(runs)", "--no-report"]
    return try Tool.run(arguments + options, in: workspace.directory)
  }

  @Test(
    "One fault on one dependency finds the bug, and the matrix names that fault", .slow,
    arguments: [
      ("gives-up", "long outage"), ("keeps-silent-connections", "forgotten connections"),
      ("resolves-once", "new address"), ("acknowledges-at-sigterm", "SIGTERM"),
    ])
  func bugs(bug: String, fault: String) throws {
    let result = try hunt(workspace(bug: bug, "settle: {within: 20s}"), runs: 16, "--fail-fast", "--jobs", "1")
    #expect(try result.status == 1 && result.text.contains(Regex("\(fault) [^✓✗]*✗")), "\(result.text)")
  }

  @Test("The fixed worker passes every experiment, and `compare` shows what a change breaks", .slow)
  func fixedVersion() throws {
    let workspace = try workspace(bug: "none", "settle: {within: 20s}")
    let first = try hunt(workspace, runs: 2, "--out", "fixed")
    #expect(first.status == 2 && first.text.contains("The survey is unfinished"), "\(first.text)")
    let rest = try hunt(workspace, runs: 99, "--stages", "survey", "--out", "fixed")
    #expect(rest.status == 0 && !rest.text.contains("have not run"), "\(rest.text)")
    #expect(rest.text.ranges(of: "long outage").count == 1 && rest.text.contains("lost response: blpop jobs"))
    #expect(rest.text.contains("silence after: blpop jobs"))
    #expect(try workspace.faultline("compare", "fixed", "fixed", "--threshold", "errors=+0").status == 0)

    let changed = Self.worker.replacing("\"$1\" != gives-up", with: "-z \"$1\"")
    try changed.write(toFile: "\(workspace.directory)/worker.sh", atomically: true, encoding: .utf8)
    #expect(try hunt(workspace, runs: 2, "--out", "broken").status == 1)
    let comparison = try workspace.faultline("compare", "fixed", "broken", "--threshold", "failures=+0")
    #expect(comparison.status == 1 && comparison.text.contains("→ not reached"), "\(comparison.text)")
    // Rows that the later hunt has not reached cannot pass a threshold.
    #expect(try workspace.faultline("compare", "fixed", "broken", "--threshold", "failures=+9").status == 2)
  }

  @Test("Accepting the failure of one row does not accept that of another row with the same fault", .slow)
  func acceptedRow() throws {
    let workspace = try workspace(bug: "gives-up", "settle: {within: 20s}")
    #expect(try hunt(workspace, runs: 2, "--update-findings").status == 1)
    let path = "\(workspace.directory)/findings.yaml"
    let findings = try String(contentsOfFile: path, encoding: .utf8)
    try #require(findings.contains(#"rows: ["worker → db:6379: long outage"]"#), "\(findings)")
    try findings.replacing("status: open", with: "status: accepted\n    reason: rare")
      .write(toFile: path, atomically: true, encoding: .utf8)
    #expect(try hunt(workspace, runs: 2, "--fresh").status == 2)

    try Self.worker.replacing("-lt 40", with: "-lt 1")
      .write(toFile: "\(workspace.directory)/worker.sh", atomically: true, encoding: .utf8)
    let result = try hunt(workspace, runs: 2, "--fresh", "--junit", "j.xml")
    let junit = try String(contentsOfFile: "\(workspace.directory)/j.xml", encoding: .utf8)
    #expect(result.status == 1 && junit.contains(/name="worker → db:6379: crash".*<failure/), "\(junit)")
    #expect(junit.contains(/name="worker → db:6379: long outage".*<skipped/), "\(junit)")
  }

  @Test("A hunt leaves out the faults that the scenario rules out", .slow)
  func excludedFaults() throws {
    let workspace = try workspace(bug: "none", "hunt: {without: [partition, latency, pause, power]}")
    let byAddress = Self.worker.replacing("host=db", with: "host=10.0.0.1")
    try byAddress.write(toFile: "\(workspace.directory)/worker.sh", atomically: true, encoding: .utf8)
    let result = try hunt(workspace, runs: 99, "--stages", "survey")
    #expect(result.status == 0 && result.text.contains("long outage"), "\(result.text)")
    #expect(!result.text.contains("new address") && !result.text.contains("forgotten"), "\(result.text)")
  }

  @Test(
    "Descriptors that grow with each fault are a leak, but only enough faults can show that",
    arguments: [("leaks", 5, 1), ("none", 5, 0), ("leaks", 2, 2)] as [(String, Int, Int32)])
  func leaks(bug: String, faults: Int, status: Int32) throws {
    let resets = (1...faults).map { "{at: \($0 * 6)s, forget: {nodes: db, reset: true}}" }.joined(separator: ", ")
    let result = try workspace(bug: bug).run(
      "duration=40s", "faults=[\(resets)]", "expect=[no_leaks]", "settle.within=10s")
    #expect(result.status == status, "\(result.text)")
    #expect(result.text.contains("the descriptors of worker grew with each fault") == (status == 1))
  }

  @Test("A hunt that has not checked for leaks, or has seen no call, says so", .slow)
  func untested() throws {
    let leaks = try hunt(workspace(bug: "leaks"), runs: 1, "--set", "expect=[no_leaks]")
    #expect(leaks.status == 2 && leaks.text.contains("No run checked `no_leaks`"), "\(leaks.text)")
    let idle = try Workspace("nodes: [api, db], server: {command: sleep 1000}")
    #expect(try hunt(idle, runs: 1).text.contains("no dependency was tested"))
  }

  @Test("The calls of a sidecar are its own dependency", .slow)
  func sidecar() throws {
    let workspace = try workspace(bug: "gives-up", "settle: {within: 20s}")
    let result = try hunt(
      workspace, runs: 2, "--set", "cluster.roles.pod={server: {command: sleep 100000}}", "--set",
      "cluster.roles.worker.server.network_of=pod")
    #expect(result.status == 1 && result.text.contains("worker → db:6379 long outage"), "\(result.text)")
  }

  @Test(
    "A fault can select a call by its position",
    arguments: [
      ("lose_request: {nodes: db, request: 2}", "1 0 1"), ("lose_response: {nodes: db, request: 2}", "1 1 1"),
    ])
  func position(fault: String, executed: String) throws {
    let script = """
      sleep 1
      for key in one two six; do redis-cli -h db incr $key >/dev/null 2>&1 || echo failed $key; done
      echo executed $(for key in one two six; do redis-cli -h db exists $key; done)
      exec sleep 999
      """
    let workspace = try Workspace(
      """
      roles: {db: {server: {command: [redis-server, --protected-mode, 'no'], ready: {port: 6379}}},
      app: {server: {command: sh /scenario/app.sh}}}
      """, "faults: [{at: 100ms, for: 5s, \(fault)}]", files: ["app.sh": script])
    _ = try workspace.run()
    #expect(try workspace.log("| failed").map { $0.suffix(3) } == ["two"])
    #expect(try workspace.log("executed \(executed)").count == 1)
  }

  @Test("A node finds its present address in `/etc/hosts`")
  func ownAddress() throws {
    let workspace = try Workspace(
      "nodes: [db], server: {command: 'grep -x \"${ip} db\" /etc/hosts && sleep 1000'}",
      "faults: [{at: 1s, for: 1s, new_address: db}]")
    #expect(try workspace.run().status == 0)
    #expect(try workspace.file("output.log").contains("10.2.0.1 db"))
  }

  @Test("A verdict names the call that was interrupted")
  func interruptedCall() throws {
    let result = try workspace(bug: "keeps-silent-connections", "settle: {within: 20s}").run(
      "duration=20s", "faults=[{at: 3s, for: 5s, lose_request: {nodes: db, request: blpop, reset: false}}]")
    #expect(result.status == 1, "\(result.text)")
    #expect(result.text.contains("worker got no response to “blpop jobs” from db:6379"), "\(result.text)")
  }

  // The command also fails in the baseline run, so its failure is inconclusive.
  @Test("The keepalive sysctls let a program notice a forgotten connection", arguments: [(7_200, 2), (5, 0)])
  func keepalive(seconds: Int, status: Int32) throws {
    let listener = """
      import socket, pathlib
      connection = socket.create_connection(("db", 6379))
      connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
      assert pathlib.Path("/proc/sys/net/ipv4/tcp_keepalive_time").read_text() == "\(seconds)\\n"
      try:
          connection.recv(1)
      except TimeoutError:
          pathlib.Path("noticed").touch()
      socket.create_connection(("db", 6379)).recv(1)
      """
    let workspace = try Workspace(
      """
      roles: {db: {server: {command: [redis-server, --protected-mode, 'no', --hz, '1'], ready: {port: 6379}}},
      app: {server: {after: db, command: python3 /scenario/app.py, sysctls: {net.ipv4.tcp_keepalive_time: \(seconds),
      net.ipv4.tcp_keepalive_intvl: 1}}}}
      """, "faults: [{at: 2s, forget: {nodes: db}}]", files: ["app.py": listener])
    let result = try workspace.run("expect=[eventually: {command: test -e noticed, node: app, within: 10s}]")
    #expect(result.status == status, "\(result.text)")
  }
}
