import FaultlineEngine
import FaultlineNode

/// The result of a run, as shown in its output files, the terminal, HTML reports and sweep tables.
package struct RunSummary: Hashable, Sendable {
  package struct Messages: Hashable, Sendable, Codable {
    package var sent: UInt64
    package var delivered: UInt64
    package var dropped: UInt64
    package var duplicated: UInt64

    package init(_ counts: MessageCounts = MessageCounts()) {
      sent = counts.sent
      delivered = counts.delivered
      dropped = counts.totalDropped
      duplicated = counts.duplicated
    }
  }

  /// The number of client operations by outcome. `invoked` includes operations still in flight at the end.
  package struct Operations: Hashable, Sendable, Codable {
    package var invoked: UInt64 = 0
    package var ok: UInt64 = 0
    package var fail: UInt64 = 0
    package var info: UInt64 = 0

    package init(_ history: [HistoryEvent] = []) {
      for event in history where !event.wasPendingAtEnd {
        switch event.kind {
        case .invoke: invoked += 1
        case .outcome(.ok): ok += 1
        case .outcome(.fail): fail += 1
        case .outcome(.info): info += 1
        }
      }
    }
  }

  package struct Violation: Hashable, Sendable, Codable {
    package var invariant: String
    package var atNS: Int64
    /// The node that violated the invariant; nil if the violation is not specific to one process.
    package var node: String?
    package var detail: String

    private enum CodingKeys: String, CodingKey {
      case invariant
      case atNS = "at_ns"
      case node, detail
    }

    package init(invariant: String, atNS: Int64, node: String?, detail: String) {
      self.invariant = invariant
      self.atNS = atNS
      self.node = node
      self.detail = detail
    }

    /// Encodes a missing node as null, unlike the synthesized implementation.
    package func encode(to encoder: any Encoder) throws {
      var json = encoder.container(keyedBy: CodingKeys.self)
      try json.encode(invariant, forKey: .invariant)
      try json.encode(atNS, forKey: .atNS)
      try json.encode(node, forKey: .node)
      try json.encode(detail, forKey: .detail)
    }
  }

  /// A problem that the control loop of a node diagnosed, and the actions that it took.
  package struct Incident: Hashable, Sendable, Codable {
    package struct Action: Hashable, Sendable, Codable {
      package var atNS: Int64
      package var remediation: String
      package var subject: String
      /// The action's outcome, such as `done` or `failed`; `open` if it was still in progress when the run ended.
      package var outcome = "open"
      package var isOpen: Bool { outcome == "open" }

      private enum CodingKeys: String, CodingKey {
        case atNS = "at_ns"
        case remediation, subject, outcome
      }

      package init(atNS: Int64, remediation: String, subject: String) {
        self.atNS = atNS
        self.remediation = remediation
        self.subject = subject
      }
    }

    package var node: String
    package var atNS: Int64
    package var cause: String
    package var subject: String
    /// Whether an injected fault explains the diagnosis.
    package var isTrue: Bool
    /// The measurement that led to the diagnosis, such as `loss 18.8 %, above 10.0 %`. Nil if there was none.
    package var diagnosedBy: String?
    package var actions: [Action] = []
    /// The final state of the incident: `closed`, `contained`, `withdrawn`, `lost` or `open`.
    package var end = "open"
    package var endNS: Int64?
    package var isOpen: Bool { end == "open" }
    /// The measurement that ended the incident; nil if there was none.
    package var closedBy: String?
    /// When and why the incident was escalated to an operator (`after 30.0 s, because …`); nil if it was not.
    package var alerted: String?
    /// The start of the last fault that hit the subject before the diagnosis; nil if none did.
    package var onsetNS: Int64?
    /// The node that has replaced the subject as a voter, and the time of that; nil if none has.
    package var successor: String?
    package var replacedNS: Int64?

    private enum CodingKeys: String, CodingKey {
      case node
      case atNS = "at_ns"
      case cause, subject
      case isTrue = "true"
      case diagnosedBy = "by"
      case actions, end
      case endNS = "end_ns"
      case closedBy = "end_by"
      case onsetNS = "onset_ns"
      case replacedNS = "replaced_ns"
      case alerted, successor
    }

    package init(node: String, atNS: Int64, cause: String, subject: String, isTrue: Bool) {
      self.node = node
      self.atNS = atNS
      self.cause = cause
      self.subject = subject
      self.isTrue = isTrue
    }
  }

  package var scenario = ""
  package var description = ""
  package var seed: UInt64
  package var version = ""
  package var verdict: Verdict
  /// The run's digest as 32 lowercase hexadecimal digits; empty if the process terminated before the run finished.
  package var digest = ""
  /// The digest of a second run with the same seed, or nil unless such a run produced a value other than `digest`.
  package var otherDigest: String?
  /// How the worker process ended, such as `crashed: its process was killed`; nil if the run finished.
  package var workerEnding: String?
  /// The reason why a run of real processes may be nondeterministic; nil if the run is deterministic.
  package var nondeterminismReason: String?
  /// The host environment; nil unless the nodes are real processes on virtual time.
  package var machine: HostEnvironment?
  package var approximations: [Approximation] = []
  /// A summary of the settle and verify phases of real programs; nil if the run did not complete them.
  package var verification: String?
  /// The number of random choices that the scenario pins; nil if there are none.
  package var pinnedChoices: Int?
  /// One sentence for each node whose server exited and was restarted automatically.
  package var restarts: [String] = []
  /// A description of the live cluster, such as "5 processes over gRPC"; nil for a simulated run.
  package var live: String?
  package var virtualNS: Int64 = 0
  /// The time at which a cluster of real servers became ready; nil if the run did not wait for readiness.
  package var readyNS: Int64?
  /// The elapsed wall-clock time. This is the only field that differs between identical runs.
  package var wallNS: Int64 = 0
  package var events: UInt64 = 0
  package var messages = Messages()
  package var operations = Operations()
  package var expectations: [Finding] = []
  package var violations: [Violation] = []
  /// The tests of the workload `suite`, in the order in which they began.
  package var tests: [TestResult] = []
  package var faults: [FaultRecord] = []
  /// The incidents in order of diagnosis; empty if no node has a control loop.
  package var incidents: [Incident] = []
  /// The history of the consensus group; nil if the run did not record one.
  package var group: GroupRecord?
  /// The measures of the run. Their names are unique.
  package var measures: [Measure] = []
  /// How often each rare event occurred, and how often real programs reached each assertion that they are required
  /// to reach.
  package var marks: [MarkCount] = []
  /// Operation success counts over time, for the terminal chart. Not stored in `summary.json`.
  package var service: [ServiceSlice] = []
  /// The command that reproduces this run.
  package var replay = ""
  /// The scenario path as given on the command line. Included in `--format json` output, but not in `summary.json`.
  package var file: String?
  /// The run's output directory. Included in `--format json` output, but not in `summary.json`.
  package var artifacts: String?

  package init(seed: UInt64, verdict: Verdict) {
    self.seed = seed
    self.verdict = verdict
  }
}
