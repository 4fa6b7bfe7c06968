import Foundation
import Testing

@Suite("A setup that all seeds share", .enabled(if: ServerRun.isPossible))
struct ReusedSetupTests {
  private static let random = "mkdir -m 700 db; od -An -N8 -tx8 /dev/urandom >db/id; sleep 1"

  private func workspace(setup: String = random, _ keys: String = "") throws -> Workspace {
    try Workspace(
      """
      nodes: 2, server: {reuse_setup: true, setup: '\(setup)',
      command: 'echo id $(stat -c %a db) $(cat db/id); exec sleep 100'}
      """, keys)
  }

  @Test(
    "Each node has files of its own, which are the same in all seeds, and starts when the setup would have ended")
  func shared() throws {
    let place = try workspace()
    let lines = try ["seed=1", "seed=2"].map {
      _ = try place.run($0)
      return try place.log("id ").sorted()
    }
    #expect(lines[0] == lines[1])
    #expect(Set(lines[0].map { $0.suffix(16) }).count == 2, "\(lines)")
    #expect(lines[0].allSatisfy { $0.hasPrefix("1.0 ") && $0.contains("id 700 ") }, "\(lines)")
  }

  @Test("A run that makes the files has the digest of one that finds them")
  func coldAndWarm() throws {
    let place = try workspace()
    let answer = try place.faultline("run", "run.yaml", "--twice", "--artifacts", "none")
    #expect(answer.status == 0, "\(answer.text)")
  }

  @Test("A disk that was wiped gets new files")
  func wiped() throws {
    let place = try workspace("disks: {budget: unlimited}\nfaults: [{at: 3s, for: 1s, wipe: n1}]")
    _ = try place.run()
    #expect(try Set(place.log("id ").map { $0.suffix(16) }).count == 3)
  }

  @Test("A setup that uses the network runs in each seed")
  func network() throws {
    let place = try workspace(setup: #"bash -c "echo >/dev/udp/n1/9; echo >/dev/udp/n2/9"; \#(Self.random)"#)
    let lines = try ["seed=1", "seed=2"].flatMap {
      _ = try place.run($0)
      return try place.log("id ")
    }
    #expect(Set(lines.map { $0.suffix(16) }).count == 4, "\(lines)")
  }
}
