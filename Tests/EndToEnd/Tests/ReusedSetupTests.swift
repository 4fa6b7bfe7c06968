import Foundation
import Testing

@Suite("Setup shared across seeds", .enabled(if: ServerRun.isSupported))
struct ReusedSetupTests {
  private static let random = "mkdir -m 700 db; od -An -N8 -tx8 /dev/urandom >db/id; sleep 1"

  private func makeWorkspace(setup: String = random, _ keys: String = "") throws -> Workspace {
    try Workspace(
      """
      nodes: 2, server: {reuse_setup: true, setup: '\(setup)',
      command: 'echo id $(stat -c %a db) $(cat db/id); exec sleep 100'}
      """, keys)
  }

  @Test(
    "Each node gets its own files, identical across seeds, and starts when the setup would have finished")
  func shared() throws {
    let workspace = try makeWorkspace()
    let lines = try ["seed=1", "seed=2"].map {
      _ = try workspace.run($0)
      return try workspace.log("id ").sorted()
    }
    #expect(lines[0] == lines[1])
    #expect(Set(lines[0].map { $0.suffix(16) }).count == 2, "\(lines)")
    #expect(lines[0].allSatisfy { $0.hasPrefix("1.0 ") && $0.contains("id 700 ") }, "\(lines)")
  }

  @Test("A run has the same digest with a cold and a warm setup cache")
  func coldAndWarm() throws {
    let workspace = try makeWorkspace()
    let result = try workspace.faultline("run", "run.yaml", "--twice", "--artifacts", "none")
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("A disk that was wiped gets new files")
  func wiped() throws {
    let workspace = try makeWorkspace("disks: {budget: unlimited}\nfaults: [{at: 3s, for: 1s, wipe: n1}]")
    _ = try workspace.run()
    #expect(try Set(workspace.log("id ").map { $0.suffix(16) }).count == 3)
  }

  @Test("A setup that uses the network runs in each seed")
  func network() throws {
    let workspace = try makeWorkspace(
      setup: #"bash -c "echo >/dev/udp/n1/9; echo >/dev/udp/n2/9"; \#(Self.random)"#)
    let lines = try ["seed=1", "seed=2"].flatMap {
      _ = try workspace.run($0)
      return try workspace.log("id ")
    }
    #expect(Set(lines.map { $0.suffix(16) }).count == 4, "\(lines)")
  }
}
