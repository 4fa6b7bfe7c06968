import FaultlineTesting
import Foundation
import Testing
import TwoPhaseCommit

/// Four nodes commit transactions while messages are lost and nodes crash.
private func commit(storesCommits: Bool) async throws {
  let cluster = Cluster(nodes: 4) { _ in Participant(storesCommits: storesCommits) }
  cluster.messages(every: .milliseconds(100), until: .seconds(10)) { .begin($0) }
  cluster.inject(
    oneOf: [.crash(), .loss(0.3)], every: .milliseconds(300)..<(.seconds(1)), between: .seconds(1)..<(.seconds(9)),
    for: .milliseconds(300))
  cluster.always("no transaction is both committed and aborted") { nodes in
    var known: [Int: Bool] = [:]
    for node in nodes {
      for (transaction, commits) in node.decisions where known.updateValue(commits, forKey: transaction) == !commits
      {
        return false
      }
    }
    return true
  }
  try await cluster.run(for: .seconds(15))
}

@Test("All nodes decide alike", .simulated(seeds: 1...50))
func decidesAlike() async throws { try await commit(storesCommits: true) }

@Test("The simulation detects a coordinator that does not persist its commits")
func findsTheBug() async throws {
  var found: [String] = []
  for seed: UInt64 in 1...50 {
    do { try await Simulated(seed: seed, name: "bug").run { try await commit(storesCommits: false) } } catch {
      found.append("\(error)")
    }
  }
  // The documentation shows this failure.
  let page = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../../docs/how-to/your-own-nodes.md")
    .standardized
  let first = try #require(found.first)
  #expect(try String(contentsOf: page, encoding: .utf8).contains(first))
}
