import Foundation
import Testing

@Suite("Healing real servers", .enabled(if: ServerRun.isSupported))
struct ServerHealingTests {
  /// A server that responds with the content of its files, so that a test can change what it reports.
  private static let server = """
    import socket
    listener = socket.create_server(("", 8080))
    while True:
        with listener.accept()[0] as client:
            path = client.recv(9999).split()[1][1:]
            try: client.sendall(b"HTTP/1.1 200 OK\\r\\n\\r\\n" + open(path, "rb").read())
            except OSError: client.sendall(b"HTTP/1.1 404 Not Found\\r\\n\\r\\n")
            if open("health").read() == "exit": break
    """

  private let workspace: Workspace

  init() throws {
    workspace = try Workspace(
      """
      nodes: [n1, n2, n3, manager], server: {command: \(ServerRun.python) -S /scenario/server.py, ready: {port: 8080},
      files: {state: '{"leader": "n1", "index": 1, "all": ["n1", "n2", "n3"]}', metrics: 'size{db="a"} 1', health: ok},
      values: {leader: {request: &state 'GET http://${node}:8080/state', field: leader},
        index: {request: *state, field: index}, all: {request: *state, field: all},
        size: {request: 'GET http://${node}:8080/metrics', metric: 'size{db="a"}'},
        health: {request: 'GET http://${node}:8080/health'}},
      membership: {leader: leader, log_index: index, members: all},
      healing: {node: manager, thresholds: {size: 5, silence: 1s},
        sensors: {size: {value: size, cause: bloated}, unhealthy: {failing: health, cause: sick}},
        custom_remediations: {compact: [files: {write: {metrics: 'size{db="a"} 1'}}]},
        actions: {restart: [stop, start]}, playbook: {bloated: [rebuild, compact]}}}
      """, files: ["server.py": Self.server])
  }

  @Test(
    "A manager that crashes after it has removed an etcd member completes the replacement", .slow,
    .enabled(if: FileManager.default.fileExists(atPath: "/usr/bin/etcd")))
  func etcd() throws {
    let result = try workspace.faultline(
      "run", "\(Tool.root)/Tests/Fixtures/Scenarios/healing/etcd/cluster-api-4365.yaml", "--no-report")
    #expect(result.status == 0 && result.text.contains("✓ redundancy"), "\(result.text)")
    let decisions = try workspace.log("[healing] decided").map { $0.split(separator: " ")[5] }
    #expect(decisions == ["replace", "add_voter"])
  }

  @Test(
    "A declared sensor leads to a declared remediation, an unmapped one is skipped, and the run can be replayed",
    .slow)
  func declared() throws {
    let fault = #"faults=[{at: 1s, for: 1s, files: {nodes: n2, write: {metrics: 'size{db="a"} 9'}}}]"#
    let result = try workspace.faultline("run", "run.yaml", "--set", fault, "--format", "json")
    #expect(try workspace.log("decided").map { $0.hasSuffix("compact n2") } == [true])
    #expect(try workspace.log("resolved bloated on n2").count == 1)
    let replay = try workspace.faultline("replay", "\(Tool.object(result.output)["artifacts"] ?? "")")
    #expect(replay.status == 0, "\(replay.text)")
  }

  @Test(
    "An earlier or unrelated fault does not hide that etcd was never repaired", .slow,
    .enabled(if: FileManager.default.fileExists(atPath: "/usr/bin/etcd")),
    arguments: [
      // A loop that only removes members.
      ("remove", "{at: 2s, retire: n3}, {at: 4s, run: {nodes: n1, command: 'true'}}"),
      // A loop that only restarts members, which repairs the first fault.
      ("restart", "{at: 1s, for: 1s, signal: {nodes: n1, name: STOP}}, {at: 11s, retire: n3}"),
      ("restart", "{at: 1s, for: 1s, wipe: manager}, {at: 3s, retire: n3}"),
    ])
  func unrepaired(remediation: String, faults: String) throws {
    let settings = [
      "faults=[\(faults)]", "duration=23s", "heal_at=23s", "expect=[redundancy: {within: 10s}]",
      "cluster.server.healing.thresholds={silence: 1s}", "cluster.server.healing.remediations=[\(remediation)]",
      "cluster.server.healing.disable_safeguards=[minimum_size]",
    ]
    let scenario = "\(Tool.root)/scenarios/healing/etcd/replace-a-member.yaml"
    let result = try Tool.run(["run", scenario, "--artifacts", "none"] + settings.flatMap { ["--set", $0] })
    #expect(result.status == 1 && result.text.contains("✗ redundancy"), "\(result.text)")
  }

  @Test("A planner that exits at once fails even if no incident calls it")
  func unusedPolicy() throws {
    let result = try workspace.faultline(
      "run", "run.yaml", "--set", "cluster.server.healing.policy={command: [/bin/false]}")
    #expect(result.status == 1 && result.text.contains("was never called"), "\(result.text)")
  }

  @Test(
    "An order reaches neither a partitioned node nor a retired one", .slow,
    arguments: ["partition: {from: manager, to: n2}", "retire: n2"])
  func unreachable(fault: String) throws {
    _ = try workspace.run("faults=[{at: 1s, for: 8s, \(fault)}]", "settle.watch=1s")
    #expect(try workspace.log("failed restart n2: n2 is unreachable").count == 1)
  }

  @Test("A server may exit only if it was removed", .slow, arguments: [("n3", Int32(0)), ("n2", 1)])
  func exit(node: String, status: Int32) throws {
    let state = #"'{"leader": "n1", "index": 2, "all": ["n1", "n2"]}'"#
    let result = try workspace.run(
      "faults=[{at: 1s, for: 1s, files: {nodes: \(node), write: {health: exit}}}, "
        + "{at: 2s, for: 1s, files: {nodes: n1, write: {state: \(state)}}}]")
    #expect(result.status == status && !result.text.contains("foreground"), "\(result.text)")
  }

  @Test(
    "A mapping that never works is inconclusive", .slow,
    arguments: [
      (#"values.size.metric=size{db="b"}"#, "never read the value 'size'"),
      ("values.health.request=GET http://${node}:8080/none", "never read the value 'health'"),
      ("healing.sensors.size.value=all", "needs a number in the value 'all'"),
      ("values.index.field=indx", "did you mean 'index'"), ("values.leader.field=boss", "no server named itself"),
    ])
  func blind(setting: String, reason: String) throws {
    let result = try workspace.run("cluster.server.\(setting)", "duration=3s")
    #expect(result.status == 2 && result.text.contains(reason), "\(result.text)")
  }

  @Test(
    "An unknown name is rejected with a suggestion",
    arguments: [
      ("sensors.sync_tim={mean: a}", "sync_time"), ("sensors.size.value=sise", "size"),
      ("actions.restrat=[stop]", "restart"),
      ("playbook.bloated=[compakt]", "compact"), ("actions.restart=[start: {variant: bose}]", "base"),
      ("actions.remove=[run: {command: 'echo ${leadr}'}]", "leader"),
    ])
  func unknown(setting: String, suggestion: String) throws {
    let result = try workspace.run("cluster.server.healing.\(setting)")
    #expect(result.status == 65 && result.text.contains("did you mean '\(suggestion)'"), "\(result.text)")
  }
}
