import FaultlineHealing
import FaultlineIncidents
import FaultlinePrimitives
import FaultlineRaft
import FaultlineScenarios

/// Passes the leaders and configurations of a Raft group to a `GroupRecorder`.
package struct RaftGroupRecorder: Sendable {
  /// A server lags if it lacks an entry that was committed this many seconds ago.
  private static let maxLagSeconds = 3

  package var recorder: GroupRecorder
  /// The commit index that each server last had, and whether it lags.
  private var progress: [(commit: LogIndex, isLagging: Bool)]
  /// The highest commit index in each of the last seconds, the oldest first.
  private var recentCommits = [LogIndex](repeating: 0, count: maxLagSeconds + 1)
  private var nextSampleAt = Instant.zero
  private var leader: (node: NodeID, term: Term)?
  private var proposals = 0
  private var commits = 0

  package init(_ scenario: Scenario, healing: ClusterHealingSettings?) {
    recorder = GroupRecorder(scenario, healing: healing)
    progress = Array(repeating: (0, false), count: scenario.cluster.nodes.count)
  }

  /// Records the commit index of a server after each of its steps.
  package mutating func observe(commit: LogIndex, of server: Int, at now: Instant) {
    progress[server].commit = commit
    if progress[server].isLagging { updateLag(of: server, at: now) }
    guard now >= nextSampleAt else { return }
    nextSampleAt = now + .seconds(1)
    recentCommits = recentCommits.dropFirst() + [progress.map(\.commit).max() ?? 0]
    for other in progress.indices { updateLag(of: other, at: now) }
  }

  private mutating func updateLag(of server: Int, at now: Instant) {
    let isLagging = progress[server].commit < recentCommits[0]
    guard exchange(&progress[server].isLagging, with: isLagging) != isLagging else { return }
    recorder.observe(isLagging: isLagging, of: NodeID(UInt32(server)), at: now)
  }

  /// Records the new configurations that `safety` has seen, and passes the recorder's violations to it.
  package mutating func synchronize(with safety: inout RaftSafety, at now: Instant) {
    safety.hasNewConfiguration = false
    for seen in safety.configurations.dropFirst(proposals) {
      observe(seen.configuration, isCommitted: false, at: now)
    }
    for each in safety.committedConfigurations.dropFirst(commits) { observe(each, isCommitted: true, at: now) }
    proposals = safety.configurations.count
    commits = safety.committedConfigurations.count
    for violation in recorder.takeViolations() {
      safety.record(violation.invariant, .init(process: violation.process, at: now), violation.detail)
    }
  }

  /// Records a change in the role, the term or the data loss of a server.
  package mutating func observe(_ status: ServerStatus, of node: NodeID, at now: Instant) {
    recorder.observe(status.isImpaired ? .damaged : .intact, of: node, at: now)
    if status.role == .leader, status.term >= leader?.term ?? 0 {
      leader = (node, status.term)
      recorder.observe(leader: node, at: now)
    } else if leader?.node == node {
      recorder.observe(leader: nil, at: now)
    }
  }

  private mutating func observe(_ configuration: Configuration, isCommitted: Bool, at now: Instant) {
    recorder.observe(
      voters: configuration.voters, outgoing: configuration.outgoing, learners: configuration.learners,
      isCommitted: isCommitted, at: now)
  }
}
