import Foundation
import Testing

/// Uses the small Raft server in Benchmarks/scoreboards/protocol.
@Suite("Protocol bugs in a real server", .enabled(if: ServerRun.isSupported), .serialized)
struct ProtocolHuntTests {
  private static let directory = "\(Tool.root)/Benchmarks/scoreboards/protocol"
  private static let build = Result { try Tool.run(["\(directory)/build.sh"], program: "/bin/sh").status }

  init() throws { try #require(try Self.build.get() == 0) }

  private func run(_ file: String, defect: String, _ options: String...) throws -> Tool.ProcessResult {
    let setting = "cluster.server.environment.DEFECT=\(defect)"
    return try Tool.run(["run", file, "--set", setting, "--artifacts", "none", "--no-diagnosis"] + options)
  }

  @Test("Figure 8 shows as diverged replicas, and the correct server passes the same faults", .slow)
  func figure8() throws {
    let file = "\(Self.directory)/written/figure-8.yaml"
    #expect(try run(file, defect: "figure-8").text.contains("“checksum” differs"))
    #expect(try run(file, defect: "none").status == 0)
  }

  @Test("A burst leaves many uncommitted entries on a partitioned leader", .slow)
  func burst() throws {
    let faults =
      "faults=[{at: 2s, for: 2s, partition: {isolate: leader}}, {then: 0s, for: 300ms, burst: {nodes: previous_target, timeout: 10ms}}]"
    let result = try run("\(Self.directory)/raft.yaml", defect: "none", "--set", faults, "--twice")
    let sent = result.text.firstMatch(of: /(\d+) operations sent/).flatMap { Int($0.1) }
    #expect(result.status == 0 && sent ?? 0 > 40, "\(result.text)")
  }

  @Test("A burst of reads reaches a partitioned leader whose lease outlasts its term", .slow)
  func readBurst() throws {
    let faults = """
      faults=[{at: 2s, for: 3s, burst: {nodes: leader, reads: true, think: 20ms, timeout: 200ms}}, \
      {then: 200ms, for: 2500ms, partition: {isolate: previous_target}}, \
      {then: 0s, clock: {nodes: previous_target, step: -5s}}]
      """
    let file = "\(Self.directory)/raft.yaml"
    let stale = try run(file, defect: "D45-wall-clock-lease", "--set", faults)
    #expect(stale.text.contains("linearizability violated"), "\(stale.text)")
    #expect(try run(file, defect: "none", "--set", faults).status == 0)
  }

  @Test("The next episode waits for a stuck follower, which an election would repair", .slow)
  func stuckFollower() throws {
    try Tool.within { directory in
      let written = try String(
        contentsOfFile: "\(Self.directory)/written/D14-stale-rejection-obeyed.yaml", encoding: .utf8)
      let election = "  - {then: 0s, when: recovered, for: 1s, partition: {isolate: leader}}\n"
      let file = "\(directory)/stuck.yaml"
      let text = written.replacing("../raft.yaml", with: "\(Self.directory)/raft.yaml") + election
      try text.write(toFile: file, atomically: true, encoding: .utf8)
      let stuck = try run(file, defect: "D14-stale-rejection-obeyed", "--set", "duration=8s")
      #expect(stuck.text.contains("did not catch up"), "\(stuck.text)")
      #expect(try run(file, defect: "none", "--set", "duration=8s").status == 0)
    }
  }

  @Test(
    "A failed action excuses an outage, unless the cluster has kept working long after it", .slow,
    arguments: [("2500ms", Int32(2)), ("8s", 1)])
  func failedAction(outage: String, status: Int32) throws {
    let faults = """
      faults=[{at: 2s, for: 100ms, run: {nodes: n1, command: 'false'}}, \
      {at: \(outage), for: 100ms, signal: {nodes: all, name: STOP}}]
      """
    let file = "\(Self.directory)/raft.yaml"
    let result = try run(file, defect: "none", "--set", faults, "--set", "duration=12s", "--set", "expect=[safety]")
    #expect(result.status == status, "\(result.text)")
  }

  @Test("`validate` rejects a varied setting that a hunt would reject", .slow)
  func invalidVariedSetting() throws {
    let result = try Tool.run([
      "validate", "\(Self.directory)/raft.yaml", "--set", "hunt.vary={cluster.nodes: 3..5}",
    ])
    #expect(result.status == 65)
    #expect(result.errors.contains("hunt.vary: cluster.nodes=5 changes the nodes"))
  }

  @Test("A hunt finds diverged replicas, and the correct server passes the finding", .slow)
  func hunt() throws {
    try Tool.within { out in
      let defect = "cluster.server.environment.DEFECT=D20-heartbeat-commit-unlimited"
      let hunt = ["hunt", "\(Self.directory)/raft.yaml", "--set", defect, "--fail-fast", "--out", out]
      let result = try Tool.run(hunt + ["--runs", "60", "--shrink", "4s"], in: out)
      #expect(result.status == 1 && result.text.contains("agree-checksum"), "\(result.text)")
      // A second attempt to shrink continues from the result of the first.
      let countLines = { try String(contentsOfFile: "\(out)/finding-1.yaml", encoding: .utf8).count { $0 == "\n" } }
      let lines = try countLines()
      #expect(try Tool.run(hunt + ["--runs", "0", "--shrink", "1ms"], in: out).status == 1)
      #expect(try countLines() <= lines)
      #expect(try run("\(out)/finding-1.yaml", defect: "none", "--set", "finding.seeds=1").status == 0)
    }
  }
}
