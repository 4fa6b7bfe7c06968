import Foundation
import Testing

/// Tests the detailed settling rules and their messages. Tests/System/sabotage covers gross failures across all workloads
/// and commands.
@Suite(
  "Settling and verification",
  .enabled(if: ServerRun.isSupported && FileManager.default.isExecutableFile(atPath: "/usr/bin/redis-server")))
struct SettleTests {
  private static let redis = "exec redis-server --protected-mode no --appendonly yes --appendfsync always --hz 1"
  private static let commands = """
    {get: {command: 'redis-cli -e -h ${server} get ${key}'}, put: {command: 'redis-cli -e -h ${server} set ${key} ${value}'}}
    """
  private static let workload = "workload: {type: register, keys: 2, think: 400ms}"
  private static let crash = "faults: [{at: 2s, for: 1s, crash: n1}]"

  /// - Parameter onRestart: a shell command that runs before each restart of Redis.
  private static func cluster(onRestart: String = ":", client: String = commands) -> String {
    """
    nodes: 1, server: {ready: {port: 6379}, client: \(client),
    command: 'if [ -e started ]; then \(onRestart); fi; touch started; sync; \(redis)'}
    """
  }

  private func expect(
    _ result: Tool.ProcessResult, exits status: Int32, saying words: String...,
    at location: SourceLocation = #_sourceLocation
  ) {
    #expect(result.status == status, "\(result.text)", sourceLocation: location)
    for phrase in words { #expect(result.text.contains(phrase), sourceLocation: location) }
  }

  @Test("A server that stops accepting writes seconds after its restart does not pass")
  func lateWriteFailure() throws {
    let cluster = Self.cluster(onRestart: "(sleep 4; redis-cli config set min-replicas-to-write 1) & :")
    let workspace = try Workspace(cluster, Self.workload, Self.crash)
    expect(try workspace.run("duration=4s", "settle.within=10s"), exits: 1, saying: "no `put` succeeded")
  }

  @Test("An operation that begins while its client is paused is not counted toward the recovery")
  func pausedClient() throws {
    let workspace = try Workspace(
      Self.cluster(client: "{builtin: redis}"), Self.workload, "faults: [{at: 2s, for: 1s, pause: c1}]")
    expect(try workspace.run("duration=4s", "settle.watch=1s"), exits: 0)
  }

  @Test("A run waits minutes for a slow recovery, unless the scenario sets a lower limit", .slow)
  func slowRecovery() throws {
    let workspace = try Workspace(Self.cluster(onRestart: "sleep 200"), Self.workload, Self.crash)
    expect(try workspace.run("expect=[linearizable]"), exits: 0, saying: "recovered in 3 min", "2 final reads")
    #expect(try workspace.file("summary.json").contains("“crash” at 2"))
    expect(try workspace.run("settle.within=1m"), exits: 1, saying: "service-recovers violated")
  }

  @Test(
    "A server that never recovers is a violation that quotes its new errors and shows where it is blocked", .slow)
  func deadServer() throws {
    let cluster = Self.cluster(onRestart: "echo error, stale lock; exec sleep 9999")
    let workspace = try Workspace(
      cluster.replacing("'if", with: "'echo error, harmless; if"), Self.workload, Self.crash)
    let result = try workspace.run()
    expect(result, exits: 1, saying: "n1 wrote “error, stale lock”", "sleep waits in clock_nanosleep")
    #expect(!result.text.contains("harmless"))
    expect(try workspace.run("settle.skip=[service-recovers]"), exits: 0)
  }

  @Test("The documented example fails as described")
  func example() throws {
    let page = try String(contentsOfFile: "\(Tool.root)/docs/reference/verdicts.md", encoding: .utf8)
    let scenario = try #require(page.firstMatch(of: /(?s)```yaml\n(.*?)```/)).1
    let workspace = try Workspace("", files: ["stuck.yaml": String(scenario)])
    expect(
      try workspace.faultline("run", "stuck.yaml", "--artifacts", "none"), exits: 1, saying: "service-recovers")
  }

  @Test("Automatic restarts are reported and can be forbidden, and a slow crash loop is a violation")
  func restarts() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {on_exit: restart, command: 'test -e once && exec sleep 9999; touch once; echo fatal; exit 1'}"
    )
    expect(try workspace.run(), exits: 0, saying: "n1 was restarted 1 time", "“fatal”")
    expect(try workspace.run("expect=[{measure: automatic_restarts, at_most: 0}]"), exits: 1)
    let loop = "cluster.server.command=sleep 8; exit 1"
    expect(try workspace.run(loop), exits: 1, saying: "no-crash-loop violated")
    expect(try workspace.run(loop, "settle.skip=no-crash-loop"), exits: 0)
  }

  @Test(
    "A worker that quits because of a fault is a violation, and a job that ends by itself is not",
    arguments: [("while redis-cli -e -h db blpop jobs 5; do :; done", Int32(1)), ("sleep 2.5", 0)])
  func worker(command: String, status: Int32) throws {
    let workspace = try Workspace(
      """
      roles: {db: {server: {command: \(Self.redis), ready: {port: 6379}}},
      worker: {server: {after: db, on_exit: finish, command: '\(command)'}}}
      """, "faults: [{at: 2s, for: 1s, crash: db}]")
    expect(try workspace.run(), exits: status)
  }

  @Test("A job that hangs only under faults is a violation, and a delayed job or an idle worker is not", .slow)
  func job() throws {
    func makeWorkspace(_ command: String) throws -> Workspace {
      try Workspace(
        """
        roles: {db: {server: {command: \(Self.redis), ready: {port: 6379}}},
        job: {server: {after: db, on_exit: finish, command: '\(command)'}}}
        """, "faults: [{at: 2s, for: 1s, crash: db}]")
    }
    let hung = try makeWorkspace("redis-cli -h db blpop nothing 5 || sleep 9999")
    expect(try hung.run(), exits: 1, saying: "service-recovers", "Without faults, it finishes")
    expect(try hung.run("settle.skip=service-recovers"), exits: 0)
    expect(try makeWorkspace("redis-cli -h db blpop nothing 5 || sleep 60").run(), exits: 0)
    expect(try makeWorkspace("sleep 9999").run(), exits: 0)
  }

  @Test(
    "A node that only seems to recover is a violation", .slow,
    arguments: [
      ("on_exit: restart, command: 'test -e pid && exit 0; touch pid; sleep 9999'", "no-crash-loop"),
      ("on_exit: restart, command: 'test -e lock && sleep 9999; touch lock; sleep 2; rm lock'", "it finishes"),
      ("command: 'test -e old && sleep 3 && exit 1; touch old; sleep 9999'", "process-runs"),
      ("command: 'redis-server & test -e old && sleep 3 && kill $!; touch old; sleep 9999'", "did not listen"),
    ])
  func apparentRecovery(server: String, message: String) throws {
    let workspace = try Workspace("nodes: 1, server: {\(server)}", "faults: [{at: 1s, for: 9s, crash: n1}]")
    expect(try workspace.run(), exits: 1, saying: message)
    expect(try workspace.run("faults=[{at: 1s, for: 9s, pause: n1}]"), exits: 0)
  }

  @Test(
    "Verification finds failures that begin after the workload's last operation", .slow,
    arguments: [
      ("(sleep 2; kill -STOP $$) & :", "service-recovers"),
      ("(sleep 0.1; redis-cli acl setuser default resetkeys ~k0 %R~k1) & :", "of the key k1"),
      ("(sleep 0.1; redis-cli set drops 1) & :", "linearizability violated"),
    ])
  func lateFailure(onRestart: String, message: String) throws {
    let client = Self.commands.replacing(
      "put: {command: '", with: "put: {command: 'redis-cli -h n1 get drops | grep -q 1 || ")
    let workspace = try Workspace(
      Self.cluster(onRestart: onRestart, client: client),
      "workload: {type: register, keys: 2, think: 400ms, stop: 8s}",
      "faults: [{at: 9s, for: 500ms, crash: n1}]")
    expect(try workspace.run("expect=[linearizable]", "settle.within=30s"), exits: 1, saying: message)
  }

  /// Redis fails one request in ten once the key `broken` exists, and forgets that key after a second without requests.
  private static let flaky = """
    {put: {fail: busy, command: "redis-cli -e -h n1 eval \\"if redis.call('expire', 'broken', 1) == 1 and
    redis.call('incr', 'n') % 10 == 0 then return redis.error_reply('busy') end\\" 0"}}
    """

  @Test("Errors that a pause would cure are a violation, however many requests succeed between them", .slow)
  func lastingErrors() throws {
    let workspace = try Workspace(
      Self.cluster(client: Self.flaky), "workload: {type: register, clients: 1, mix: {put: 100%}, think: 100ms}",
      "faults: [{at: 2s, run: {nodes: n1, command: redis-cli set broken 1 ex 1}}]", "settle: {within: 10s}")
    let result = try workspace.run("duration=3s")
    expect(result, exits: 1, saying: "attempts failed, after 10.0 s without a fault")
    #expect(result.text.contains(/╵ 0 s 1[34]\.\d+ s/), "the deadline is the only one")
    expect(try workspace.run("duration=3s", "faults.0.run.command=redis-cli set broken 1 px 1"), exits: 0)
  }

  @Test("A workload keeps its pace during the watch, which finds a late failure")
  func waiting() throws {
    let workspace = try Workspace(
      Self.cluster(client: "{builtin: redis}"), "workload: {type: register, clients: 1, think: 2ms}",
      "faults: [{at: 200ms, for: 10ms, crash: n1}]", "settle: {within: 6s, watch: 4s}")
    let healthy = try workspace.run("duration=400ms")
    #expect(healthy.status == 0 && healthy.text.contains(/in [89]\d\d attempts over 4\.\d+ s/), "\(healthy.text)")
    let late = "cluster.server.command=test -e started && (sleep 3; redis-cli client pause 99999) & touch started; "
    expect(try workspace.run("duration=400ms", late + Self.redis), exits: 1, saying: "service-recovers")
  }

  @Test("A job that may be hung does not pass if the baseline run fails")
  func failedBaseline() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {on_exit: finish, command: 'test -e old && sleep 9999; touch old; sleep 5; exit 1'}",
      Self.crash)
    expect(try workspace.run(), exits: 2, saying: "there is no baseline to compare with")
  }

  @Test("It is a violation if one of two identical servers rejects writes forever", .slow)
  func readOnlyServer() throws {
    let workspace = try Workspace(
      Self.cluster().replacing("nodes: 1", with: "nodes: 2"),
      "workload: {type: register, clients: 2, think: 400ms}",
      "faults: [{at: 7s, run: {nodes: n2, command: redis-cli acl setuser default -set}}]")
    expect(try workspace.run("settle.within=30s"), exits: 1, saying: "no `put` on n2 succeeded")
  }

  @Test("Skipping the crash loop check still requires the server to recover")
  func skippedCrashLoop() throws {
    let cluster = Self.cluster(onRestart: "exit 1").replacing("ready:", with: "on_exit: restart, ready:")
    let workspace = try Workspace(cluster, Self.crash)
    expect(try workspace.run("settle.skip=no-crash-loop"), exits: 1, saying: "service-recovers")
  }

  @Test("A node that no client probes must pass its readiness command again")
  func readiness() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: 'touch up; sleep 3; rm up; sleep 9999', ready: {command: test -e up}, client: {test: {command: 'true'}}}",
      "workload: {type: test, think: 3s}")
    expect(try workspace.run(), exits: 1, saying: "service-recovers")
  }

  @Test("A lock that is never released prevents a pass", .slow, arguments: [("", Int32(2)), ("ex 60", 0)])
  func stuckLock(expiry: String, status: Int32) throws {
    let workspace = try Workspace(
      Self.cluster(client: "{builtin: redis}"), "workload: {type: fenced-lock, clients: 2, think: 100ms, stop: 4s}",
      "faults: [{at: 2s, run: {nodes: n1, command: redis-cli set lock nobody \(expiry)}}, {at: 3s, for: 1s, crash: n1}]"
    )
    expect(try workspace.run(), exits: status)
  }

  @Test("Refusing to start with damaged files is not a violation")
  func damage() throws {
    let workspace = try Workspace(
      Self.cluster(onRestart: "exec sleep 9999"), Self.workload, "disks: {budget: unlimited}",
      "faults: [{at: 4s, damage: {nodes: n1, path: '*.aof', how: truncate}}, {at: 5s, for: 1s, crash: n1}]")
    expect(try workspace.run(), exits: 2, saying: "a fault had damaged the files of n1")
  }

  @Test("A client that never reconnects is not a server bug, but prevents a hunt from passing", .slow)
  func clientNeverReconnects() throws {
    let client = """
      trap '' PIPE
      exec 3<>/dev/tcp/n1/6379
      while sleep 0.5; do
        echo '{"type": "invoke", "f": "read", "key": "k"}'
        if echo ping >&3 && read -r -t 1 <&3; then echo '{"type": "ok", "value": null}'
        else echo '{"type": "fail", "error": "closed"}'; exec 3<&-; fi
      done
      """
    let workspace = try Workspace(
      Self.cluster(client: "{command: bash /scenario/client.sh}"), "workload: {type: own, clients: 1}",
      "settle: {within: 10s}", files: ["client.sh": client])
    expect(try workspace.run("faults=[{at: 2s, for: 1s, crash: n1}]"), exits: 2, saying: "c1 never reconnected")
    expect(try workspace.faultline("hunt", "run.yaml", "--runs", "4"), exits: 2)
  }

  /// A self-reporting client writes to a server that stops responding `hangsAfter` seconds after its start.
  ///
  /// - Parameter readOptions: the options with which the client waits for each response.
  private func hangingServer(hangsAfter: Int, readOptions: String = "", operations: Int = .max) throws -> Workspace
  {
    let client = """
      for ((count = 0; ; count++)); do
        echo '{"type": "invoke", "f": "put", "key": "k", "value": 1}'
        [ $count != \(operations) ] || exit 0
        if { exec 3<>/dev/tcp/n1/6379 && echo set k 1 >&3 && read -r \(readOptions) <&3; } 2>/dev/null
        then echo '{"type": "ok"}'; else echo '{"type": "info", "error": "no response"}'; fi
        read -r -t 0.2 <> <(:)
      done
      """
    return try Workspace(
      """
      nodes: 1, server: {ready: {port: 6379}, client: {command: bash /scenario/client.sh},
      command: '(sleep \(hangsAfter); redis-cli client pause 9000000) & \(Self.redis)'}
      """, "workload: {type: own, clients: 1}", "settle: {within: 10s}",
      files: ["client.sh": client])
  }

  @Test(
    "The end of a run does not hide an operation of a self-reporting client that hangs",
    arguments: [("", "never ended"), ("-t 3", "the last error was: no response")])
  func hangAtTheEnd(readOptions: String, message: String) throws {
    expect(try hangingServer(hangsAfter: 1, readOptions: readOptions).run("duration=2s"), exits: 1, saying: message)
    expect(try hangingServer(hangsAfter: 1_000, readOptions: readOptions).run("duration=2s"), exits: 0)
  }

  @Test("A recovery does not excuse a later hang under a self-reporting client")
  func hangAfterRecovery() throws {
    let result = try hangingServer(hangsAfter: 35).run("duration=40s", "faults=[{at: 1s, for: 100ms, crash: n1}]")
    expect(result, exits: 1, saying: "never ended")
  }

  @Test("A client that exits during an operation shows neither a hang nor a working server")
  func exitDuringOperation() throws {
    let workspace = try hangingServer(hangsAfter: 1_000, operations: 3)
    expect(try workspace.run("duration=2s"), exits: 2, saying: "the client exited")
  }

  @Test("Replicas may converge long after the heal", arguments: [("5m", Int32(0)), ("5s", 1)])
  func lateConvergence(limit: String, status: Int32) throws {
    let workspace = try Workspace(
      """
      nodes: 2, server: {ready: {port: 6379}, client: {builtin: redis},
      command: 'test ${name} = n1 || (sleep 60; redis-cli replicaof n1 6379) & \(Self.redis)'}
      """, "workload: {type: register, clients: 2, keys: 2, think: 400ms}")
    expect(try workspace.run("expect=[equal_replicas]", "settle.within=\(limit)"), exits: status)
  }

  @Test("A test that hangs on a half-open connection is a violation that names the connection")
  func hungTest() throws {
    let workspace = try Workspace(
      Self.cluster(client: "{test: {command: redis-cli -h n1 blpop nothing 2}}"),
      "workload: {type: test, think: 100ms, timeout: 12s}", "faults: [{at: 7s, for: 1s, power: n1}]")
    expect(
      try workspace.run(), exits: 1, saying: "hung until its timeout",
      "c1 has a connection to n1:6379 that the peer no longer has")
  }

  @Test(
    "`eventually` retries its command after the heal", .slow,
    arguments: [
      ("redis-cli -e ping", "1m", Int32(0)), ("redis-cli -e ping", "5s", 1),
      ("redis-cli -e ping || sleep 99", "5s", 1), ("sleep 99", "5s", 2), ("no-such-program", "5s", 2),
    ])
  func eventually(command: String, within: String, status: Int32) throws {
    let workspace = try Workspace(Self.cluster(onRestart: "sleep 30"), Self.crash)
    expect(try workspace.run("expect={eventually: {command: \(command), within: \(within)}}"), exits: status)
  }

  @Test("A hunt checks `eventually`, and names the expectations that it does not check", .slow)
  func hunt() throws {
    let workspace = try Workspace(Self.cluster(onRestart: "touch broken"))
    let expectations =
      "expect=[{eventually: {command: test ! -e broken, within: 1s}}, {measure: messages_sent, at_most: 9}]"
    let result = try workspace.faultline(
      "hunt", "run.yaml", "--runs", "3", "--shrink", "1ms", "--set", expectations)
    expect(result, exits: 1, saying: "eventually violated", "Not checked", "`messages_sent`")
  }

  @Test("A hunt in which nothing uses the servers is inconclusive, unless the scenario opts out")
  func idleHunt() throws {
    let workspace = try Workspace("nodes: 1, server: {command: sleep 999}")
    expect(try workspace.faultline("hunt", "run.yaml", "--runs=2"), exits: 2, saying: "Nothing used the servers")
    expect(try workspace.faultline("hunt", "run.yaml", "--runs=2", "--set=settle.skip=service-recovers"), exits: 0)
  }

  @Test("A server that recovers from a restart only while its clients are idle does not pass the survey")
  func recoveryWithoutLoad() throws {
    let rejectWritesUntilIdle = """
      (sleep 0.1; redis-cli config set min-replicas-to-write 1;
      while sleep 3; redis-cli info errorstats | grep NOREPLICAS; do redis-cli config resetstat; done;
      redis-cli config set min-replicas-to-write 0) & :
      """.replacing("\n", with: " ")
    func survey(onRestart: String) throws -> Tool.ProcessResult {
      let workspace = try Workspace(
        Self.cluster(onRestart: onRestart, client: "{builtin: redis}"), Self.workload, "settle: {within: 10s}",
        "hunt: {without: [power, disk]}")
      return try workspace.faultline(
        "hunt", "run.yaml", "--set=duration=20s", "--stages=survey", "--shrink=1ms", "--no-report")
    }
    expect(try survey(onRestart: rejectWritesUntilIdle), exits: 1, saying: "restart of all nodes under load")
    expect(try survey(onRestart: ":"), exits: 0, saying: "2 of 2 rows passed")
  }

  @Test("A hunt without any failover is inconclusive, unless the scenario opts out", .slow)
  func failover() throws {
    let workspace = try Workspace(
      "nodes: 2, server: {command: 'echo ${name} runs; exec sleep 999', leader: {from: n1 runs}, health: {command: 'true'}}"
    )
    let survey = "--stages=survey"
    expect(try workspace.faultline("hunt", "run.yaml", survey), exits: 2, saying: "no failover was tested")
    expect(try workspace.faultline("hunt", "run.yaml", survey, "--no-report"), exits: 2)
    expect(try workspace.faultline("hunt", "run.yaml", survey, "--set", "settle.skip=failover"), exits: 0)
  }

  @Test(
    "An interrupted action completes after the heal; one that cannot complete is not a server bug", .slow,
    arguments: [("redis-cli acl setuser default +get", Int32(0)), ("exit 1", 2)])
  func interruptedAction(lastCommand: String, status: Int32) throws {
    let actions =
      "[{run: {command: redis-cli acl setuser default -get}}, {wait: 1s}, {run: {command: \(lastCommand)}}]"
    let workspace = try Workspace(
      Self.cluster(), Self.workload,
      "faults: [{at: 3s, for: 2s, procedure: {nodes: n1, do: \(actions)}}, {at: 3500ms, for: 3s, pause: n1}]")
    expect(try workspace.run(), exits: status)
    #expect(try !workspace.log("resumes").isEmpty)
  }

  @Test(
    "Queue and write-only workloads can satisfy `recovers`", arguments: ["queue", "register, mix: {put: 100%}"])
  func recovers(workload: String) throws {
    let workspace = try Workspace(
      Self.cluster(client: "{builtin: redis}"), "workload: {type: \(workload), think: 100ms}", Self.crash)
    expect(try workspace.run("expect=[safety, recovers: {within: 2s}]"), exits: 0)
  }

  @Test("The final drain uses a new connection and detects a lost queue")
  func drain() throws {
    let workspace = try Workspace(
      Self.cluster(onRestart: "rm -r appendonlydir", client: "{builtin: redis}"),
      "workload: {type: queue, think: 20ms, stop: 1s}", "faults: [{at: 2s, for: 1s, power: n1}]")
    expect(try workspace.run(), exits: 1, saying: "no-element-is-lost")
  }

  @Test("An unparsable value is a violation, even with a custom PYTHONPATH")
  func garbage() throws {
    let workspace = try Workspace(
      Self.cluster(client: "{builtin: redis}"), "workload: {type: register, keys: 1, think: 100ms, stop: 1s}",
      "faults: [{at: 2s, run: {nodes: n1, command: redis-cli set k0 39xx}}]")
    expect(try workspace.run("cluster.server.environment.PYTHONPATH=/scenario"), exits: 1, saying: "found '39xx'")
  }

  @Test("A restart is followed by a read of old data, however often clients write")
  func witness() throws {
    let workspace = try Workspace(
      Self.cluster(onRestart: "rm -r appendonlydir"),
      "workload: {type: register, keys: 1, think: 400ms, mix: {get: 1%, put: 99%}}", Self.crash)
    expect(try workspace.run("expect=[linearizable]"), exits: 1, saying: "got nothing")
  }

  @Test(
    "Lost data is reported only if the run passes without the loss, and only for the relevant file",
    arguments: [true, false])
  func blame(isCause: Bool) throws {
    let check = isCause ? "test -s c" : "false"
    let command =
      "if [ -e a ]; then \(check) || exit 1; else touch a b c d e; sync; for f in a b c d e; do echo x >$f; done; fi; sleep 999"
    let workspace = try Workspace(
      "nodes: 1, server: {command: '\(command)'}", "faults: [{at: 1s, for: 1s, power: n1, keeps: nothing}]")
    let result = try workspace.run()
    expect(result, exits: 1)
    #expect(result.text.matches(of: /n1: (\w) has 0 of/).map(\.1) == (isCause ? ["c"] : []), "\(result.text)")
    #expect(try !workspace.faultline("run", "run.yaml", "--no-diagnosis").text.contains("has 0 of"))
  }

  @Test(
    "If several nodes lose the same file, the verdict names the loss on the failed node", arguments: ["n1", "n2"])
  func blamedNode(first: String) throws {
    let recovery = "test ${name} = \(first) || sleep 1; test -s id || exit 1"
    let workspace = try Workspace(
      "nodes: 2, server: {command: 'if [ -e id ]; then \(recovery); else touch id; sync; echo x >id; fi; sleep 999'}",
      "faults: [{at: 1s, for: 1s, power: all, keeps: nothing}]")
    let result = try workspace.run()
    #expect(result.text.matches(of: /(n\d): id has 0 of/).map { String($0.1) } == [first], "\(result.text)")
  }

  @Test(
    "A file that the error names is tried first, but is blamed only if its loss causes the failure",
    arguments: [("test -s a -a -s b", "a", "a"), ("test -s a -a -s b", "b", "b"), ("test -s a", "b", "a")])
  func namedFile(check: String, named: String, blamed: String) throws {
    let recovery = "\(check) || { echo error in \(named); exit 1; }"
    let workspace = try Workspace(
      "nodes: 1, server: {command: 'if [ -e a ]; then \(recovery); else touch a b; sync; echo x | tee a b; fi; sleep 999'}",
      "faults: [{at: 1s, for: 1s, power: n1, keeps: nothing}]")
    let result = try workspace.run()
    #expect(result.text.matches(of: /n1: (\w) has 0 of/).map { String($0.1) } == [blamed], "\(result.text)")
  }
}
