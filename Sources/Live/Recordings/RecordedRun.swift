import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import Foundation

/// The recordings of all processes of a live run.
package struct RecordedRun: Sendable {
  private static let inputsName = "cluster" + InputRecording.suffix

  package let scenario: Scenario
  private let inputs: [UInt8]
  private let timeline: ProcessTimeline

  package init(_ scenario: Scenario, inputs: [UInt8], _ timeline: ProcessTimeline) {
    self.scenario = scenario
    self.inputs = inputs
    self.timeline = timeline
  }

  /// Loads a run directory, or returns nil if it does not contain a live run.
  package init?(directory: String) throws {
    guard let file = try? StoredRun.file(TimelineFile.name, of: directory) else { return nil }
    let timeline: ProcessTimeline = try TimelineFile.decode(file.bytes, at: file.path)
    self.init(
      try ScenarioReader.read(path: directory + "/scenario.yaml"),
      inputs: try StoredRun.file(Self.inputsName, of: directory).bytes, timeline)
  }

  /// Returns the files needed to replay the live run: the input recordings and the process timeline.
  package func files() throws -> [RunStore.File] {
    [.init(Self.inputsName, inputs), .init(TimelineFile.name, try TimelineFile.encode(timeline))]
  }

  /// Replays all recorded steps and checks the Raft invariants.
  package func replay(_ telemetry: TelemetryPlan = .off) throws -> (
    RecordedSimulation<RaftKV, RaftObserver>, Playback
  ) {
    let scenario = Run(scenario, telemetry: .off).scenario
    guard let raft = scenario.cluster.raft else {
      throw ScenarioError(at: FileLocation(file: "scenario.yaml"), "found an unsupported program; expected raft-kv")
    }
    var plan = raft.plan(scenario, seed: scenario.seed, telemetry)
    plan.eventRecording = .trace
    var playback = Playback(try InputRecording.read(inputs, file: Self.inputsName), timeline)
    let cluster = try playback.run(plan, checker: raft.checker(scenario, seed: scenario.seed))
    return (cluster, playback)
  }
}

/// The input recordings of standalone live nodes, which were not started by a scenario.
package struct RecordedNodes {
  /// A checker that does nothing. Invariant checks need the state of every node at every instant since its first
  /// start. Live recordings cannot provide that, because they may be partial and each node has its own clock.
  private struct NoOpChecker: ProgramChecker {
    let isViolated = false
    let violations: [Violation] = []

    func observe(
      _: Input<RaftKV>, effects: borrowing Effects<RaftKV>, program: borrowing RaftKV, process: Int, at: Instant
    ) {}
    func observeCrash(process: Int, at: Instant) {}
    func observeDataLoss(process: Int) {}
    static func run(_ simulation: inout Simulation<RaftKV, Self>, until end: Instant, budget: UInt64) -> StopReason
    { .reached }
  }

  package let recordings: [InputRecording]

  /// Loads a recording file or a directory of recordings. Returns nil if `path` is neither.
  package init?(path: String) throws {
    let names = try? FileManager.default.contentsOfDirectory(atPath: path)
    let files = (names?.sorted().map { "\(path)/\($0)" } ?? [path]).filter { $0.hasSuffix(InputRecording.suffix) }
    guard !files.isEmpty else { return nil }
    recordings = try files.flatMap { file in
      guard let data = FileManager.default.contents(atPath: file) else {
        throw ScenarioError(at: FileLocation(file: file), "the file cannot be read")
      }
      return try InputRecording.read(Array(data), file: file)
    }
    guard !recordings.isEmpty, recordings.allSatisfy({ $0.header.nodes.indices.contains($0.header.process) }) else {
      throw ScenarioError(
        at: FileLocation(file: path), "the recordings are empty or come from clients; use recordings of live nodes")
    }
  }

  package func replay() throws -> (result: RunResult, trace: EventTrace) {
    var playback = Playback(recordings, nil)
    let raft = RaftSettings()
    var scenario = Scenario(program: .init(raft))
    let name = recordings[0].header.cluster
    scenario.name = ScenarioReader.isName(name, limit: 64) ? name : "recording"
    scenario.description =
      "A replay of live node recordings. Invariants and linearizability are not checked, and message delivery to unrecorded processes is unknown."
    scenario.cluster.nodes = recordings.map(\.header.nodes).max { $0.count < $1.count } ?? []
    scenario.duration = playback.end - .zero + .milliseconds(1)
    let run = Run(scenario)
    let nodes = scenario.cluster.nodes
    let programs = (0...nodes.count).map {
      RaftKV(client: NodeID(UInt32($0)), settings: RaftKVSettings(servers: nodes.count))
    }
    var plan = SimulationPlan(
      seed: 1, programs: programs, nodes: nodes.count, names: nodes + ["clients"], duration: scenario.duration,
      telemetry: run.telemetry)
    plan.eventRecording = .trace
    let cluster = try playback.run(plan, checker: NoOpChecker())
    let findings = recordings.map { recording in
      let steps = HumanFormat.count(UInt64(recording.steps.count), "step")
      let digest = recording.steps.last?.digest ?? 0
      let start =
        if case .started(let disk) = recording.steps[0].input {
          " after \(HumanFormat.count(disk.restarts, "restart"))"
        } else { "" }
      let unread =
        "; the file ends with an incomplete block, whose \(recording.unreadBytes) bytes were not replayed"
      let detail =
        "\(steps) of \(nodes[recording.header.process])\(start) reproduced the recorded effects, "
        + "ending with digest \(Digest.hexadecimal(digest))" + (recording.unreadBytes == 0 ? "" : unread)
      let observation = Evidence.Observation(of: recording.header.process, at: cluster.simulation.now)
      return Finding(Finding.replay, .held(detail, Evidence(.nodes, [observation])))
    }
    guard let result = run.evaluate(cluster, adding: findings) else { throw Run.Interrupted() }
    return (result, cluster.simulation.eventTrace())
  }
}
