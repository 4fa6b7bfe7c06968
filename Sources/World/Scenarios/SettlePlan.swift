import FaultlineNode
import FaultlinePrimitives
import FaultlineWorld

/// A check that real programs get without asking for it. A scenario can opt out by its name.
package enum DefaultCheck: String, CaseIterable, Sendable {
  /// Every node is back after the last fault, and serves every key and every kind of operation.
  case serviceRecovers = "service-recovers"
  case noCrashLoop = "no-crash-loop"
  case testEnds = "test-ends"
  /// A node does not finish because of a fault.
  case workerKeepsRunning = "worker-keeps-running"
  /// A node that finishes without faults also finishes with them.
  case jobFinishes = "job-finishes"
  /// A hunt in a cluster with a leader sees a leader change.
  case failover
}

extension Scenario {
  /// The scenario of a baseline run; nil if this one has no faults. Actions that stop no server stay, because they may set up the
  /// cluster or submit its work.
  package var withoutFaults: Scenario? {
    var baseline = self
    baseline.faults.removeAll { $0.actions.contains { ($0.fault as? any Action)?.endsServers ?? true } }
    baseline.choices = []
    return baseline.faults.count < faults.count ? baseline : nil
  }
}

/// The section `settle` of a scenario: how a run of real programs ends.
package struct SettlePlan: Hashable, Sendable {
  /// How long the system has to come back. The default outlasts two retransmissions at TCP's longest backoff, 120 s.
  package var limit = Nanoseconds.seconds(300)
  package var skipped: [DefaultCheck] = []

  package init() {}
}

/// The expectation `eventually`: a command that has to succeed after the faults have healed and the clients have stopped.
package struct EventualCheck: Hashable, Sendable {
  package enum Command: Hashable, Sendable {
    case shell(String)
    case words([String])
  }

  package var command = Command.shell("")
  package var within = Nanoseconds.zero
  /// The name of the node that runs it; nil for the first one that is present.
  package var node: String?

  package init() {}
}

/// What the settle and verify phases of a run have observed.
package struct SettleReport: Sendable {
  /// Something that did not come back in time.
  package struct Failure: Sendable {
    package let check: DefaultCheck
    package let detail: String
    /// Whether it had worked earlier in the run. Otherwise the scenario may be misconfigured.
    package let hasWorked: Bool
    /// Why the servers may not be the cause; nil if nothing else could be.
    package var excuse: String?

    package init(_ check: DefaultCheck, _ detail: String, hasWorked: Bool = true) {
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
  /// The time from the end of the planned duration until the system served again.
  package var settlingTime = Nanoseconds.zero
  /// The final reads that succeeded.
  package var finalReads = 0
  /// The number of the first operation in the last round of final reads.
  package var lastRound = RequestID.firstFinal
  /// How often a user's client was replaced after an error or a timeout.
  package var replacedClients = 0
  /// What stuck processes were waiting for, one clause each.
  package var waits: [String] = []
  /// The names of the nodes that did not come back, and whose files a fault had damaged.
  package var damagedNodes: [String] = []

  package init() {}
}
