import Foundation
import Testing

/// Shell scripts play three replicas. Each reports the same values, unless the test gives one of them a bug.
@Suite("Invariants across nodes", .enabled(if: ServerRun.isSupported))
struct InvariantTests {
  private static let replica = """
    test -p never || mkfifo never
    pause() { read -r -t "$1" _ <>never; }
    [ "$1" = 1 ] && role=leader || role=follower
    term=1
    [ -e started ] && [ "$BUG" = forgets-term ] && term=0
    [ -e started ] && [ "$BUG" = hangs-after-restart ] && read -r _ <>never
    [ "$1$BUG" = 3silent ] && read -r _ <>never
    : >started
    echo '{"values": {"cluster": 1700000000000000000}}'
    [ "$1$BUG" = 2two-leaders ] && role=leader
    echo "node became $role in term $term"
    for index in 1 2 3 4 5; do
      pause 0.2
      sum=$((index * 7))
      case "$1$BUG$index" in
        3diverges4) sum=0 ;;
        3regresses4) index=1 sum=7 ;;
        3lags3 | 3loops3) break ;;
      esac
      echo "{\\"values\\": {\\"commit\\": $index, \\"applied\\": $index, \\"checksum\\": $sum}}"
      echo "position $index" >status
    done
    while [ "$1$BUG" = 3loops ]; do echo 'installed a snapshot'; pause 0.2; done
    read -r _ <>never
    """

  private static let preset = "expect=[safety, consensus: {durable: term}]"

  private func workspace(_ keys: String = "") throws -> Workspace {
    try Workspace(
      """
      nodes: 3, server: {command: [bash, /scenario/replica.sh, '${number}'], environment: {BUG: none}, values: {
      term: 'in term (\\d+)', role: 'became (\\w+)', installs: {log: installed a snapshot, optional: true}}}
      """, "settle: {within: 20s}", keys, files: ["replica.sh": Self.replica])
  }

  @Test("Correct replicas pass, also after a restart, and the report plots their values")
  func correct() throws {
    let workspace = try workspace("faults: [{at: 2s, for: 1s, crash: follower}]")
    let result = try workspace.run(Self.preset)
    #expect(result.status == 0 && result.text.contains("checksum agreed for 5 values"), "\(result.text)")
    #expect(try workspace.file("report.html").contains("<h2>Node values</h2>"))
  }

  @Test(
    "Each bug violates its own rule", .slow,
    arguments: [
      ("two-leaders", "term 1 has two leaders"), ("diverges", "“checksum” differs for applied 4"),
      ("regresses", "“commit” fell from 3"), ("forgets-term", "after a restart"), ("lags", "n3 did not catch up"),
      ("loops", "n3 repeats work without progress"),
    ])
  func bugs(bug: String, message: String) throws {
    let workspace = try workspace("faults: [{at: 2s, for: 1s, crash: n2}]")
    let result = try workspace.run(Self.preset, "cluster.server.environment.BUG=\(bug)")
    #expect(result.status == 1 && result.text.contains(message), "\(result.text)")
  }

  @Test("A node that stops reporting has not caught up", arguments: ["silent", "hangs-after-restart"])
  func silence(bug: String) throws {
    let workspace = try workspace("faults: [{at: 2s, for: 1s, crash: n3}]")
    let result = try workspace.run(Self.preset, "cluster.server.environment.BUG=\(bug)")
    #expect(result.status == 2 && result.text.contains("n3 did not report 'commit'"), "\(result.text)")
  }

  @Test(
    "Values from before a restart say nothing about the restarted node",
    arguments: ["agree: {value: checksum, for_each: applied}", "monotonic: {value: term, durable: true}"])
  func staleEvidence(expectation: String) throws {
    let workspace = try workspace("faults: [{at: 2s, for: 1s, crash: n3}]")
    #expect(try workspace.run("expect=[\(expectation)]").status == 0)
    #expect(
      try workspace.run("expect=[\(expectation)]", "cluster.server.environment.BUG=hangs-after-restart").status == 2
    )
  }

  @Test("The result of a probe that began before a restart does not count after it")
  func probeAcrossRestart() throws {
    let workspace = try Workspace(
      """
      nodes: 1, server: {command: 'trap exit TERM; n=0; while echo $n >count; do n=$((n + 1)); sleep 0.1; done',
      values: {count: {command: 'n=$(cat count); sleep 0.3; echo $n', every: 10ms}}}
      """, "faults: [{at: 2s, for: 1s, upgrade: {nodes: n1}}]")
    let result = try workspace.run("expect=[monotonic: {value: count}]", "duration=4s")
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("A hunt rejects a varied setting that every node overrides")
  func overriddenSetting() throws {
    let workspace = try Workspace(
      "server: {command: sleep 99}, roles: {db: {server: {environment: {Y: 1}}}}",
      "hunt: {vary: {cluster.server.environment.X: 1..9}}")
    let result = try workspace.faultline("hunt", "run.yaml", "--runs", "1")
    #expect(result.status == 65 && result.text.contains("has no effect"), "\(result.text)")
  }

  @Test("A value that is not durable may start again after a restart")
  func volatile() throws {
    let workspace = try workspace("faults: [{at: 2s, for: 1s, crash: n2}]")
    let result = try workspace.run(
      "expect=[monotonic: {value: term}]", "cluster.server.environment.BUG=forgets-term")
    // Each start reports one term, so there is nothing to compare.
    #expect(result.status == 2 && result.text.contains("twice"), "\(result.text)")
    #expect(try workspace.run("expect=[monotonic: {value: commit}]").status == 0)
  }

  @Test(
    "A check without evidence is inconclusive, and says what is missing", .slow,
    arguments: [
      ("cluster.server.values.term='in term=(\\d+)'", "The nearest were “node became"),
      ("cluster.server.values.role='became (follower)'", "no node reported the role 'leader'"),
      ("expect=[agree: {value: checksum, for_each: term}]", "no single line"),
      ("expect=[eventually: {converges: comit, within: 30s}]", "no node reported the value 'comit'"),
      ("expect=[monotonic: {value: role}]", "expected a number"),
    ])
  func inconclusive(setting: String, message: String) throws {
    let result = try workspace().run(Self.preset, setting)
    #expect(result.status == 2 && result.text.contains(message), "\(result.text)")
  }

  @Test("A probe command provides a value for checks, and a step strikes the node whose value changes", .slow)
  func probe() throws {
    let workspace = try workspace(
      "faults: [{when: {value: position, is: 2, nodes: n3}, for: 10ms, crash: event_node}]")
    let source = "cluster.server.values.position={command: cat status, match: 'position (\\d+)', every: 100ms}"
    let settings = (source, "expect=[eventually: {converges: position, within: 30s}]", "duration=3s")
    #expect(try workspace.run(settings.0, settings.1, settings.2).status == 0)
    #expect(try workspace.log("n3").count { $0.contains("became") } == 2)
    let lagging = try workspace.run(settings.0, settings.1, settings.2, "cluster.server.environment.BUG=lags")
    #expect(lagging.status == 1 && lagging.text.contains("its position was 2"), "\(lagging.text)")
  }

  @Test(
    "Invalid values and settings get one error",
    arguments: [
      ("cluster.server.values.commit={metric: commit_index}", "add `metrics`"),
      ("cluster.server.values.commit={log: a, command: b}", "log"), ("expect=[agree]", "a map such as"),
      ("expect=[consensus: {durable: role}]", "term, commit or applied"),
      ("hunt.vary={duration: 1s..2s}", "cannot vary"),
      ("hunt.vary={cluster.restart_after: 2s..1s}", "ascending range"),
      ("hunt.vary={cluster.nodes: 3..5}", "sweep.vary"), ("hunt.vary={cluster.server.treads: [random]}", "threads"),
    ])
  func invalid(setting: String, message: String) throws {
    let result = try workspace().faultline("hunt", "run.yaml", "--runs", "1", "--set", setting)
    #expect(result.status == 65 && result.text.contains(message), "\(result.text)")
  }
}
