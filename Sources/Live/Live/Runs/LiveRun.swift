#if Live
import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRecordings
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import Foundation
import NIOPosix

/// A completed run of a scenario on real processes. It is checked afterward by replaying the recorded steps through
/// the checkers.
package struct LiveRun: Sendable {
  package let live: LiveScenario
  /// A short description of the setup, such as "5 processes over gRPC".
  package let description: String
  private let cluster: ControlledCluster
  private let recorded: RecordedRun

  /// Runs the scenario, blocking until it finishes.
  ///
  /// - Parameters:
  ///   - parent: the directory that holds the nodes' temporary data.
  ///   - progress: called with the elapsed time; returns false to cancel the run.
  package init(
    _ live: LiveScenario, over transport: TransportKind, usesTLS: Bool, in parent: String, version: String,
    progress: (Nanoseconds) -> Bool
  ) throws {
    let scenario = live.scenario
    let local = try LocalCluster.temporary(
      in: parent, name: scenario.name, nodes: scenario.cluster.nodes, transport, usesTLS: usesTLS)
    defer { local.remove() }
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let cluster: ControlledCluster
    do {
      defer { try? group.syncShutdownGracefully() }
      cluster = try ControlledCluster(live, local, version: version, on: group.next())
      defer { cluster.stop() }
      try cluster.start()
      while case let time = cluster.now - Instant.zero, time < scenario.duration {
        guard progress(time) else { throw Run.Interrupted() }
        usleep(50_000)
      }
    }
    var inputs: [UInt8] = []
    for name in ((try? FileManager.default.contentsOfDirectory(atPath: cluster.recordings)) ?? []).sorted() {
      inputs += InputRecording.completeBlocks(of: try StoredRun.file(name, of: cluster.recordings).bytes)
    }
    self.live = live
    self.cluster = cluster
    recorded = RecordedRun(scenario, inputs: inputs, cluster.timeline)
    description =
      HumanFormat.count(UInt64(scenario.cluster.nodes.count), one: "process", many: "processes")
      + " over \(transport.title)\(local.access.tls == nil ? "" : " with mutual TLS")"
  }

  /// Returns the output files that are specific to live runs.
  package func files() throws -> [RunStore.File] {
    try recorded.files() + [
      .init("nodes.log", Array(cluster.output.utf8)), .init("resources.csv", Array(cluster.usage.utf8)),
    ]
  }

  package func evaluate() throws -> (result: RunResult, trace: EventTrace) {
    let run = Run(live.scenario)
    var (replayed, playback) = try recorded.replay(run.telemetry)
    replayed.adopt(from: cluster.control)
    let (all, duringSync) = playback.kills
    let kills =
      all == 0
      ? ""
      : "; \(HumanFormat.count(UInt64(all), "kill")) of a running program, \(HumanFormat.count(UInt64(duringSync))) during a write"
    let watched = run.scenario.cluster.nodes.indices.map {
      Evidence.Observation(of: $0, at: replayed.simulation.now)
    }
    let exits = cluster.failures.first.map { CheckResult.violated($0) }
    var findings = [Finding("processes", exits ?? .held("no unexpected exits" + kills, Evidence(.nodes, watched)))]
    if !live.omissions.isEmpty {
      findings.append(
        Finding(inconclusive: "left_out", "the run had no " + live.omissions.joined(separator: "; no ")))
    }
    guard var result = run.evaluate(replayed, adding: findings) else { throw Run.Interrupted() }
    // Bounds such as a minimum number of elections may depend on the omitted faults.
    for index in result.findings.indices
    where !live.omissions.isEmpty && result.findings[index].outcome == .violated {
      if Scenario.measures.contains(where: { result.findings[index].name.hasPrefix($0.name) }) {
        result.findings[index] = Finding(inconclusive: result.findings[index].name, result.findings[index].detail)
      }
    }
    return (result, replayed.simulation.eventTrace())
  }
}
#endif
