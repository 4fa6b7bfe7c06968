import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineWorkloads

/// A check that is enabled by default for real programs. A scenario can disable it by name.
package enum DefaultCheck: String, CaseIterable, Sendable {
  /// Every node recovers after the last fault, and serves every key and every kind of operation.
  case serviceRecovers = "service-recovers"
  case noCrashLoop = "no-crash-loop"
  case testEnds = "test-ends"
  /// No fault causes a long-running node to exit as if its work were complete.
  case workerKeepsRunning = "worker-keeps-running"
  /// A node that runs to completion without faults also runs to completion when faults are injected.
  case jobFinishes = "job-finishes"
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

  /// Whether the output of tests triggers all faults. Such a test knows its faults, so it shows recovery if it passes
  /// after they have ended. Repeating it without them could only fail.
  package var areFaultsStartedByTests: Bool {
    workload?.operations.base is TestRuns && !faults.isEmpty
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

  package init() {}
}

/// The `eventually` expectation: a command that must succeed after the faults heal and the clients stop.
package struct EventualCheck: Hashable, Sendable {
  package enum Command: Hashable, Sendable {
    case shell(String)
    case words([String])
  }

  package var command = Command.shell("")
  package var within = Nanoseconds.zero
  /// The name of the node that runs the command; nil for the first node that is present.
  package var node: String?

  package init() {}
}

/// The results of the settle and verify phases of a run.
package struct SettleReport: Sendable {
  /// A part of the system that did not recover in time.
  package struct Failure: Sendable {
    package let check: DefaultCheck
    package let detail: String
    package let clues: [Clue]
    /// Whether the part of the system that failed to recover had worked earlier in the run. If it never worked, the
    /// scenario may be misconfigured.
    package let hasWorked: Bool
    /// The start of the last successful operation of that part; nil if it is unknown.
    package var lastWorkedAt: Instant?
    /// An alternative explanation for the failure that does not blame the servers; nil if there is none.
    package var alternativeCause: String?

    package init(_ check: DefaultCheck, _ detail: String, clues: [Clue] = [], hasWorked: Bool = true) {
      self.clues = clues
      self.check = check
      self.detail = detail
      self.hasWorked = hasWorked
    }
  }

  package enum CommandResult: Sendable {
    case passed(after: Nanoseconds)
    case failed(String)
    case couldNotRun(String)
  }

  package var failures: [Failure] = []
  package var commands: [EventualCheck: CommandResult] = [:]
  /// The time from the end of the planned duration until the system served requests again.
  package var settlingTime = Nanoseconds.zero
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
