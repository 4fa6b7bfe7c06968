import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineTimeline
import FaultlineWorkloads

/// A check that is enabled by default for real programs. A scenario can disable it by name.
package enum DefaultCheck: String, CaseIterable, Sendable {
  /// After the last fault, the workload and the nodes run as they do without faults.
  case serviceRecovers = "service-recovers"
  case noCrashLoop = "no-crash-loop"
  /// Checks that a hunt on a leader-based cluster causes at least one leader change.
  case failover
}

extension Scenario {
  /// A copy of the scenario without faults, for use as a baseline; nil if there are no faults to remove. Operator
  /// actions that do not stop a server are kept, because they may set up the cluster or submit work.
  package var withoutFaults: Scenario? {
    var baseline = self
    baseline.faults.removeAll { $0.actions.contains { ($0.fault as? any Action)?.endsServers ?? true } }
    baseline.choices = []
    return baseline.faults.count < faults.count ? baseline : nil
  }

  /// Whether the workload runs without a pause until the system has recovered. A test fails if it meets a server that
  /// has yet to start, so tests wait for the nodes instead.
  package var continuesWorkload: Bool {
    guard let workload, !workload.isSuite else { return false }
    return workload.stop >= .zero + duration && workload.only == nil && !runsTests
  }

  package var isSuite: Bool { workload?.isSuite == true }
  package var runsTests: Bool { workload?.operations.base is TestRuns }

  package var eventualChecks: [EventualCheck] {
    expectations.compactMap { if case .eventually(let check) = $0 { check } else { nil } }
  }

  /// Whether an expectation checks what the reads of a key-value store return.
  package var checksData: Bool {
    expectations.contains {
      switch $0 {
      case .linearizable, .readYourWrites, .monotonicReads, .monotonicWrites, .committedReads, .equalReplicas: true
      default: false
      }
    }
  }

  /// An empty log for the operations of this scenario.
  package var attemptLog: AttemptLog {
    let generated = workload.flatMap { $0.isGenerated ? $0.operations.base : nil }
    let auxiliary = generated.map { workload in workload.functions.filter { !workload.probedFunctions.contains($0) }
    }
    return AttemptLog(
      auxiliaryNames: auxiliary?.map(\.name) ?? [],
      localReadModes: ReadMode.allCases.filter(\.isLocal).map { .text($0.name.description) })
  }

  /// Whether the output of tests triggers all faults. Such a test knows its faults, so it shows recovery if it passes
  /// after they have ended. Repeating it without them could only fail.
  package var areFaultsStartedByTests: Bool {
    runsTests && !faults.isEmpty
      && faults.allSatisfy { fault in
        fault.trigger.map { !$0.nodes.isEmpty && $0.nodes.allSatisfy { $0.index >= cluster.nodes.count } } ?? false
      }
  }
}

/// The `settle` section of a scenario, which controls how a run of real programs ends.
package struct SettlePlan: Hashable, Sendable {
  /// How long the system has to recover. The default is long enough for two TCP retransmissions at the maximum
  /// backoff of 120 s.
  package var limit = Nanoseconds.seconds(300)
  package var skipped: [DefaultCheck] = []
  /// The least number of attempts that a baseline run must measure; zero for other runs. It has no scenario key.
  package var sampleSize = 0

  package init() {}
}

/// The `eventually` expectation: a command that must succeed after the faults heal and the clients stop.
package struct EventualCheck: Hashable, Sendable {
  package enum Command: Hashable, Sendable {
    case shell(String)
    case words([String])
  }

  package let command: Command
  package let within: Nanoseconds
  /// The name of the node that runs the command; nil for the first node that is present.
  package let node: String?

  package init(command: Command, within: Nanoseconds, node: String?) {
    self.command = command
    self.within = within
    self.node = node
  }
}

/// The results of the settle and verify phases of a run.
package struct SettleReport: Sendable {
  /// A part of the system that did not recover in time.
  package struct Failure: Sendable {
    package let check: DefaultCheck
    package let detail: String
    package let clues: [Clue]
    /// The start of the last successful attempt of that part; nil if it is unknown.
    package var lastWorkedAt: Instant?
    /// An alternative explanation for the failure that does not blame the servers; nil if there is none.
    package var alternativeCause: String?

    package init(_ check: DefaultCheck, _ detail: String, clues: [Clue] = [], alternativeCause: String? = nil) {
      self.clues = clues
      self.check = check
      self.detail = detail
      self.alternativeCause = alternativeCause
    }

    /// The alternative cause of a failure of something that has worked neither in this run, nor without faults.
    package static let neverWorked = "it never worked, so check the scenario"
  }

  package enum CommandResult: Sendable {
    case passed(after: Nanoseconds, at: Instant)
    case failed(String)
    case couldNotRun(String)
  }

  package var failures: [Failure] = []
  package var commands: [EventualCheck: CommandResult] = [:]
  /// The errors that the baseline run has too; nil if no error made it necessary to measure them.
  package var tolerance: Tolerance?
  /// Whether a readiness command had to pass again.
  package var hasCheckedReadiness = false
  /// The number of successful final reads.
  package var finalReads = 0
  /// The number of the first operation in the last round of final reads.
  package var lastRound = RequestID.firstFinal
  /// The number of times a user-supplied client was replaced after an error or a timeout.
  package var replacedClients = 0
  /// Descriptions of what each stuck process was waiting for.
  package var waits: [String] = []
  /// The names of the nodes that did not recover and whose files were corrupted by a fault.
  package var damagedNodes: [String] = []
  /// The indices of the nodes that listened on a port at the end of the run.
  package var listeningNodes: [Int] = []
  package var leaks = LeakReport()

  package init() {}
}
