import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineScenarioLanguage
import FaultlineSystem

/// A record of when the processes of a live run were killed, paused and resumed. Times are relative to `origin`.
package struct ProcessTimeline: Sendable {
  package struct Change: Sendable {
    package enum Kind: Sendable { case killed, stopped, continued }
    let kind: Kind
    let process: Int
    let at: Int64
  }

  /// The host's monotonic time at the start of the run, in nanoseconds.
  let origin: Int64
  var changes: [Change] = []

  package init(origin: Instant) { self.origin = origin.nanoseconds }

  package mutating func add(_ kind: Change.Kind, _ process: Int, at monotonic: Instant) {
    changes.append(Change(kind: kind, process: process, at: monotonic.nanoseconds - origin))
  }
}

/// Replays recorded inputs through the programs and verifies that each step produces the recorded effects.
package struct Playback {
  /// The error thrown when a replayed step's effects differ from the recording.
  package struct Divergence: Error, CustomStringConvertible {
    package let description: String
    /// The Faultline version that made the recording.
    package let version: String
  }

  private enum Event {
    case step(recording: Int, number: Int)
    case change(ProcessTimeline.Change.Kind, process: Int)
  }

  private let recordings: [InputRecording]
  private var events: [(at: Instant, event: Event)] = []
  /// The number of times a process was killed, in total and during a disk sync.
  package private(set) var kills = (all: 0, duringSync: 0)

  /// The time of the last event.
  var end: Instant { events.last?.at ?? .zero }

  /// Merges the recordings into one sequence of events, ordered by time.
  ///
  /// - Parameter timeline: the timeline of the recorded processes, or nil if they may have run on different hosts.
  ///   Without a timeline, the recordings are aligned by the wall-clock time of their first step.
  package init(_ recordings: [InputRecording], _ timeline: ProcessTimeline?) {
    self.recordings = recordings
    let earliest = recordings.map(\.steps[0].wall).min() ?? .zero
    var previousEnd: [Int: Instant] = [:]
    for (index, recording) in recordings.enumerated() {
      let process = recording.header.process
      let first = recording.steps[0]
      let start = max(
        timeline.map { first.monotonic - Nanoseconds($0.origin) } ?? .zero + (first.wall - earliest),
        previousEnd[process] ?? .zero)
      for (number, step) in recording.steps.enumerated() {
        events.append((start + (step.monotonic - first.monotonic), .step(recording: index, number: number)))
      }
      let kill = timeline?.changes.first {
        $0.kind == .killed && $0.process == process && $0.at >= start.nanoseconds
      }
      // A process may take a few more steps before the signal reaches it.
      let ended = max(end, Instant(nanoseconds: kill?.at ?? 0))
      let next = recordings[(index + 1)...].first { $0.header.process == process }
      guard kill != nil || next != nil else { continue }
      let restart = timeline.flatMap { timeline in next.map { $0.steps[0].monotonic - Nanoseconds(timeline.origin) }
      }
      events.append((ended < restart ?? .never ? ended : end, .change(.killed, process: process)))
      previousEnd[process] = end
    }
    for change in timeline?.changes ?? [] where change.kind != .killed {
      events.append((Instant(nanoseconds: change.at), .change(change.kind, process: change.process)))
    }
    // The sort is stable.
    events.sort { $0.at < $1.at }
  }

  /// Replays all events through `checker` and returns the resulting simulation.
  ///
  /// - Throws: `Divergence`, or `ScenarioError` if the recordings do not match the plan.
  package mutating func run<J: Checker<RaftKV>>(
    _ plan: SimulationPlan<RaftKV>, checker: J
  ) throws -> RecordedSimulation<RaftKV, J> {
    var cluster = RecordedSimulation(plan, checker: checker)
    var states = recordings.map {
      (choices: Choices(seed: $0.header.seed), draws: DrawCounters(), effects: Digest())
    }
    var policies = [PolicyProcesses?](repeating: nil, count: recordings.count)
    for (time, event) in events where time <= .zero + plan.duration {
      cluster.advance(to: time)
      switch event {
      case .change(.killed, let process):
        kills = (kills.all + 1, kills.duringSync + (cluster.kill(process) ? 1 : 0))
      case .change(let kind, let process):
        if plan.names.indices.contains(process) { cluster.set(process, isPaused: kind == .stopped) }
      case .step(let index, let number):
        let header = recordings[index].header
        let step = recordings[index].steps[number]
        if number == 0 {
          let program = try program(header, plan)
          policies[index] = program.policyProcesses
          cluster.load(program, into: header.process)
        }
        policies[index]?.recordedResponses = step.policyResponses[...]
        var context = StepContext(
          monotonic: step.monotonic, wall: step.wall, telemetry: plan.telemetry != .off,
          choices: states[index].choices,
          process: Entities(0), draws: states[index].draws)
        states[index].effects.fold(cluster.step(step.input, of: header.process, context: &context))
        states[index].draws = context.draws
        guard states[index].effects.words.low != step.digest else { continue }
        throw Divergence(
          description: "\(plan.names[header.process]) diverged in step \(number + 1), at "
            + "\(HumanFormat.moment(time.nanoseconds)), from the recording made by version \(header.version)",
          version: header.version)
      }
    }
    cluster.finish(at: .zero + plan.duration)
    return cluster
  }

  private func program(_ header: InputRecording.Header, _ plan: SimulationPlan<RaftKV>) throws -> RaftKV {
    let location = FileLocation(file: "the recording")
    guard header.nodes.elementsEqual(plan.names.prefix(header.nodes.count)),
      plan.names.indices.contains(header.process),
      header.raft != nil || plan.workload != nil
    else {
      throw ScenarioError(at: location, "the recorded processes do not match; use recordings of one cluster or run")
    }
    guard let text = header.raft, let tree = try YAMLTree.read(text: text, file: location.file) else {
      return plan.programs[header.process]
    }
    var section = try TrustBoundary.enclose { () throws(ScenarioError) in
      // The command of a policy is parsed, but never run.
      TrustBoundary.current.trust(source: location.file)
      return try RaftSettings.keys(header.nodes).read(
        Field(name: "raft", keyLocation: location, value: tree))
    }
    if let healing = section.healing {
      guard let prepared = header.layout?.value.prepare(healing, nodes: header.nodes) else {
        throw ScenarioError(at: location, "the header is corrupt; expected the size and zones of the cluster")
      }
      section.healing = prepared
    }
    return RaftKV(server: NodeID(UInt32(header.process)), of: header.nodes.count, section)
  }
}
