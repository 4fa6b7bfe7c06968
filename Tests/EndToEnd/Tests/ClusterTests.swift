import Testing

@Suite("Cluster startup", .enabled(if: ServerRun.isSupported))
struct ClusterTests {
  private static let twoRoles = """
    server: {command: 'echo begins; sleep 1; echo up; sleep 999', ready: {line: ^up}, init: 'echo all of ${nodes|%name}'},
    roles: {app: {count: 2, server: {after: db}}, db: {server: {init: 'sleep 1; echo schema for ${app|%name=%ip| and }'}}}
    """

  @Test("Roles start in order, each init runs once, and fault times are relative to the end of startup")
  func order() throws {
    let workspace = try Workspace(Self.twoRoles, "faults: [{at: 1s, for: 1s, crash: db}]")
    let result = try workspace.run()
    #expect(result.status == 0 && result.text.contains("ready at 3"), "\(result.text)")
    #expect(
      try workspace.log("| begins").sorted() == [
        "0.0 db begins", "2.0 app1 begins", "2.0 app2 begins", "5.0 db begins",
      ])
    #expect(try workspace.log("] schema") == ["2.0 db [init] schema for app1=10.0.0.1 and app2=10.0.0.2"])
    #expect(try workspace.log("] all of") == ["3.0 app1 [init] all of app1,app2,db"])
  }

  @Test("The stored scenario reproduces the run")
  func stored() throws {
    let workspace = try Workspace(Self.twoRoles, "faults: [{at: 1s, for: 3s, upgrade: {nodes: app}}]")
    let directory = try Tool.object(workspace.faultline("run", "run.yaml", "--format", "json").output)["artifacts"]
    let replay = try workspace.faultline("replay", "\(directory ?? "")")
    #expect(replay.status == 0, "\(replay.text)")
  }

  @Test("A role that depends on itself is rejected with its line number")
  func cycle() throws {
    let workspace = try Workspace(
      "server: {command: sleep 9},\nroles: {a: {server: {after: b}}, b: {server: {after: a}}}")
    let result = try workspace.run()
    #expect(
      result.status == 65 && result.text.contains("run.yaml:7:") && result.text.contains("itself"), "\(result.text)"
    )
  }

  @Test(
    "A cluster that does not become ready is reported with the last error",
    arguments: [
      ("ready: {command: 'echo no quorum; false'}", "no quorum"), ("ready: {port: 80}", "port 80"),
      ("ready: {line: serving}", "serving"), ("init: 'echo no such table; exit 3'", "no such table"),
    ])
  func neverReady(key: String, reason: String) throws {
    let result = try Workspace("nodes: 1, server: {command: sleep 999, ready_within: 2s, \(key)}").run()
    #expect(result.status == 2 && result.text.contains("ready") && result.text.contains(reason), "\(result.text)")
    #expect(!result.text.contains("✓"))
  }

  @Test("Each role has its own leader, detected by a log line with a placeholder or by a command")
  func leaders() throws {
    let workspace = try Workspace(
      """
      server: {command: 'echo a2 leads; sleep 999'},
      roles: {a: {count: 3, server: {leader: {from: '${name} leads'}}}, 
        b: {count: 3, server: {values: {role: {command: 'echo ${name}', names: {b3: leader}}}}}}
      """,
      "faults: [{at: 2s, for: 1s, crash: {role: a, select: leader}}, {at: 5s, for: 1s, crash: {role: b, select: leader}}]"
    )
    #expect(try workspace.run().status == 0)
    #expect(try workspace.log("| a2 leads").dropFirst(6) == ["3.0 a2 a2 leads", "6.0 b3 a2 leads"])
  }

  @Test("A cluster needs no settings besides those of its roles")
  func rolesAlone() throws {
    #expect(try Workspace("roles: {db: {server: {command: sleep 99}}}").run().status == 0)
  }

  @Test("An additional process that exits is a violation")
  func furtherProcess() throws {
    let result = try Workspace("nodes: 1, server: {command: sleep 999, processes: {exporter: 'sleep 2; exit 4'}}")
      .run()
    #expect(result.status == 1 && result.text.contains("exporter"), "\(result.text)")
  }
}

@Suite("Actions", .enabled(if: ServerRun.isSupported))
struct ActionTests {
  /// A server that takes one second each to start and stop, and exits if its reloaded configuration says so.
  private static let server = """
    trap 'sleep 1; echo stops; exit' TERM
    trap 'cat conf; grep -q exit conf && exit 1' HUP
    sleep 1; echo version $VERSION
    while true; do sleep 99 & wait; done
    """

  private func makeWorkspace(_ faults: String, more: String = "") throws -> Workspace {
    let cluster = """
      nodes: 3, server: {command: [sh, /scenario/server.sh], environment: {VERSION: 1}, ready: {line: version}\(more)},
      variants: {new: {server: {environment: {VERSION: 2}}}}
      """
    return try Workspace(cluster, "faults: [\(faults)]", files: ["server.sh": Self.server])
  }

  @Test("An upgrade waits for each node to stop and to be ready")
  func upgrade() throws {
    let workspace = try makeWorkspace("{at: 1s, for: 7s, upgrade: {nodes: all, variant: new}}")
    #expect(try workspace.run().status == 0)
    #expect(try workspace.log("| version 2") == ["4.0 n1 version 2", "6.0 n2 version 2", "8.0 n3 version 2"])
  }

  @Test("A server that does not stop in time is killed")
  func stopLimit() throws {
    let workspace = try makeWorkspace("{at: 1s, for: 2s, stop: {nodes: n1, within: 500ms}}")
    #expect(try workspace.run().status == 0)
    #expect(try workspace.log("| stops").isEmpty && workspace.log("| version").last == "5.0 n1 version 1")
  }

  @Test("A procedure changes a file and sends a signal, replaces a node, and runs a command on another one")
  func procedure() throws {
    let actions =
      "{files: {write: {conf: \"for ${name}\\n\"}}}, {signal: {name: HUP}}, {wait: 1s}, retire, {start: n3}, "
      + "{run: {nodes: others, command: 'echo forgets ${node}'}}"
    let workspace = try makeWorkspace(
      "{at: 1s, for: 5s, procedure: {nodes: n1, do: [\(actions)]}}", more: ", absent: n3")
    #expect(try workspace.run().status == 0)
    #expect(try workspace.log("for n1").last?.hasPrefix("2.0 n1 for n1") == true)
    #expect(try workspace.log("| version").last == "4.0 n3 version 1")
    #expect(try workspace.log("] forgets") == ["4.0 n2 [run] forgets n1"])
  }

  @Test(
    "A failed action reports the reason, and the run does not pass",
    arguments: [
      ("{at: 1s, for: 3s, crash: n1}, {at: 2s, run: {nodes: n1, command: 'true'}}", "on n1: it is down"),
      ("{at: 1s, run: {nodes: n2, command: 'echo no space; false'}}", "no space"),
      ("{at: 1s, for: 3s, upgrade: {nodes: all}}", "when its time (`for`) was over"),
      ("{every: 2s, between: [0s, 8s], one_of: [{run: {nodes: n1, command: 'echo mistyped; false'}}]}", "mistyped"),
    ])
  func failure(faults: String, reason: String) throws {
    let workspace = try makeWorkspace(faults)
    let result = try workspace.run()
    #expect(result.status == 2 && result.text.contains(reason), "\(result.text)")
    #expect(try workspace.file("ledger.json").contains(reason))
  }

  @Test("A signal reaches a server in a shell pipeline, which restarts as soon as it exits")
  func pipeline() throws {
    let workspace = try makeWorkspace("{at: 1s, signal: {nodes: n1, name: TERM}}")
    #expect(try workspace.run("cluster.server.command=sh /scenario/server.sh | cat").status == 0)
    #expect(try workspace.log("| stops") == ["3.0 n1 stops"])
  }

  @Test("A signal excuses only the exit of its receiver")
  func excuse() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: 'sleep 3; exit 9', processes: {x: \"trap '' INT; sleep 99\"}}",
      "faults: [{at: 1s, signal: {nodes: n1, name: INT, process: x}}]")
    #expect(try workspace.run().status == 1)
  }

  @Test(
    "A history with no read after a server exit is inconclusive",
    arguments: ["procedure: {nodes: n1, do: [stop, start]}", "signal: {nodes: n1, name: KILL}"])
  func unread(action: String) throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: sleep 99, client: {get: {command: 'cat k || true'}, put: {command: 'echo ${value} >k'}}}",
      "workload: {type: register, clients: 1, keys: 1, think: 100ms, stop: 2s, final_reads: none}",
      "faults: [{at: 3s, \(action)}]")
    let result = try workspace.run("expect=[linearizable]")
    #expect(result.status == 2 && result.text.contains("it can lose data"), "\(result.text)")
  }

  @Test("Random actions with random durations shrink to those that the failure needs", .slow)
  func shrinks() throws {
    let workspace = try makeWorkspace(
      """
      {every: 500ms..1s, between: [0s, 8s], one_of: [{run: {nodes: random, command: 'true'}}, {pause: n3, for: 10ms..300ms}]},
        {at: 3s, files: {nodes: n2, write: {conf: exit}}}, {at: 5s, signal: {nodes: n2, name: HUP}}
      """)
    #expect(try workspace.run().status == 1)
    let result = try workspace.faultline("shrink", "run.yaml", "--for", "1h", "--out", "small.yaml")
    let small = try workspace.file("small.yaml")
    #expect(
      small.contains("name: HUP") && small.contains("conf") && !small.contains("pause"), "\(result.text)\(small)")
    #expect(try workspace.faultline("run", "small.yaml").status == 1)
  }
}
