import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry
import FaultlineWorld

/// A place at which a real program can crash, with some of the states in which that can leave its files.
package struct CrashPoint: Hashable, Sendable {
  package struct State: Hashable, Sendable {
    /// nil if only the processes end.
    package let survival: Survival?
    /// Equal for states of one node that have the same files.
    package let identity: UInt64

    package init(survival: Survival?, identity: UInt64) {
      self.survival = survival
      self.identity = identity
    }
  }

  package let place: FaultPlace
  /// That of a crash of the processes, that with nothing unsynced, and then the partial ones.
  package let states: [State]
  package var at = Instant.zero

  package init(_ place: FaultPlace, states: [State]) {
    self.place = place
    self.states = states
  }
}

/// Something that a real program has done, from which a search can learn.
package struct Sighting: Hashable, Sendable {
  package enum Event: Hashable, Sendable {
    /// The path of a `send` is empty.
    case call(FaultPlace.Call, path: String)
    /// The first call in a process.
    case function(String)
    /// An assertion has held, or the program has said how close it is to one. A greater score is closer.
    case progress(String, score: Double)
  }

  package let event: Event
  package let process: Int
  package let at: Instant

  package init(_ event: Event, on process: Int, at: Instant) {
    self.event = event
    self.process = process
    self.at = at
  }
}

/// An executable file of a node, with the functions that count for coverage.
package struct ProgramFile: Hashable, Sendable {
  package let name: String
  package let functions: [String]

  package init(name: String, functions: [String]) {
    self.name = name
    self.functions = functions
  }

  /// The number by which a search knows a function.
  package static func behavior(of function: String) -> UInt64 {
    var digest = Digest()
    digest.fold(bytes: Array(function.utf8))
    return digest.words.low
  }
}

/// The results of the health check of one node.
package struct HealthRecord: Sendable {
  package let process: Int
  /// By how much the check can pass later than the node has recovered.
  package let delay: Nanoseconds
  /// A failure is a clause about the command.
  package var results: [(at: Instant, failure: String?)] = []

  package init(process: Int, delay: Nanoseconds) {
    self.process = process
    self.delay = delay
  }
}

/// A server has exited by itself, and the scenario allows that.
package struct ProcessExit: Hashable, Sendable {
  package enum Reason: Sendable { case failure, diskError, workDone }

  package let process: Int
  package let at: Instant
  package let uptime: Nanoseconds
  package let reason: Reason
  /// Words that follow the name of the node.
  package let detail: String

  package init(process: Int, at: Instant, uptime: Nanoseconds, reason: Reason, detail: String) {
    self.process = process
    self.at = at
    self.uptime = uptime
    self.reason = reason
    self.detail = detail
  }
}

extension Scenario.Measure {
  package static let automaticRestarts = Scenario.Measure(
    "automatic_restarts", .count, "How often a real server exited by itself and was restarted.")
}

/// What a checker has seen of real processes, besides their effects.
package struct ProcessReport: Sendable {
  /// Why a repetition of the run may differ; nil if it cannot.
  package var notRepeatable: String?
  /// The real paths that may name an executable file or a script of the run.
  package var startedFiles: Set<String> = []
  /// In the order in which programs have first met them.
  package private(set) var approximations: [Approximation] = []
  /// What may explain a failure, as a clause; nil if nothing does.
  package var remark: String?
  /// Why the run proves less than it should, one sentence each.
  package var doubts: [String] = []
  /// One sentence for each place of a fault that was not reached.
  package var missedPlaces: [String] = []
  /// Reads that Faultline has made to watch the nodes. They count for no measure, but their answers must be right too.
  package var watchingReads: [HistoryEvent] = []
  /// In their order; empty unless `TelemetryPlan.crashStates` asks for them.
  package var crashPoints: [CrashPoint] = []
  /// Both are empty unless `TelemetryPlan.knownBehaviors` asks for them.
  package var sightings: [Sighting] = []
  package var files: [ProgramFile] = []
  /// The assertions of the programs that have to be reached, each with how often it has held.
  package var properties: [MarkCount] = []
  package var health: [HealthRecord] = []
  package var exported = ExportedTelemetry()
  /// The content of a pcap file; empty unless `TelemetryPlan.capturesPackets` asks for it.
  package var capture: [UInt8] = []
  package private(set) var violations: [Violation] = []
  /// The first limit of Faultline that a process has met.
  package private(set) var limit: Finding?

  /// The automatic restarts, in order.
  package var exits: [ProcessExit] = []
  /// The nodes whose command has exited with 0, and was not restarted.
  package var finished: [ProcessExit] = []
  /// When a server last started.
  package var lastServerStart = Instant.zero
  /// How often another node has become the leader since the cluster was ready.
  package var failovers = 0
  /// nil unless the run has completed all its phases.
  package var settling: SettleReport?

  package init() {}

  package var endsRun: Bool { limit != nil || !violations.isEmpty }

  package mutating func violate(_ invariant: StaticText, on process: Int, at now: Instant, _ detail: String) {
    // What follows a limit may be its consequence.
    guard limit == nil, violations.count < Violation.most else { return }
    violations.append(Violation(invariant: invariant, at: now, process: process, detail: detail))
  }

  package mutating func note(approximation sentence: String, by process: String, on host: String) {
    let place = approximations.firstIndex { $0.what == sentence } ?? approximations.count
    if place == approximations.count { approximations.append(Approximation(sentence)) }
    if !approximations[place].processes.contains(process) { approximations[place].processes.append(process) }
    if !approximations[place].hosts.contains(host) { approximations[place].hosts.append(host) }
  }

  /// Ends the run without a result, because the cluster did not become ready or a client is broken.
  package mutating func giveUp(_ sentence: String, as name: String = Finding.service) {
    if !endsRun { limit = Finding(name: name, outcome: .inconclusive, detail: sentence) }
  }

  package mutating func meet(limit name: String, at now: Instant, _ detail: String) {
    guard limit == nil else { return }
    limit = Finding(
      name: Finding.limit, outcome: .inconclusive,
      detail: "it met a limit of Faultline (\(name)) at \(HumanFormat.moment(now.nanoseconds)): \(detail)")
  }
}
