import FaultlineNode
import FaultlineWorld

/// What a run came to. The files of a run, the terminal, the pages and the tables of a sweep show it.
package struct RunSummary: Hashable, Sendable {
  package struct Messages: Hashable, Sendable, Codable {
    package var sent: UInt64
    package var delivered: UInt64
    package var dropped: UInt64
    package var duplicated: UInt64

    package init(_ counts: MessageCounts = MessageCounts()) {
      sent = counts.sent
      delivered = counts.delivered
      dropped = counts.droppedInAll
      duplicated = counts.duplicated
    }
  }

  /// The number of client operations by outcome. `invoked` includes operations that were still open at the end.
  package struct Operations: Hashable, Sendable, Codable {
    package var invoked: UInt64 = 0
    package var ok: UInt64 = 0
    package var fail: UInt64 = 0
    package var info: UInt64 = 0

    package init(_ history: [HistoryEvent] = []) {
      for event in history where !event.isCutShort {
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
    /// nil if the violation belongs to no single process.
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

    /// Unlike the compiler's version, this one writes a missing node as null.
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
      package var remedy: String
      package var subject: String
      /// `done`, `failed` and so on, or `open` if the action was still in progress when the run ended.
      package var outcome = "open"
      package var isOpen: Bool { outcome == "open" }

      private enum CodingKeys: String, CodingKey {
        case atNS = "at_ns"
        case remedy, subject, outcome
      }

      package init(atNS: Int64, remedy: String, subject: String) {
        self.atNS = atNS
        self.remedy = remedy
        self.subject = subject
      }
    }

    package var node: String
    package var atNS: Int64
    package var cause: String
    package var subject: String
    /// Whether an injected fault explains the diagnosis.
    package var isTrue: Bool
    /// The measurement behind the diagnosis: `loss 18.8 %, above 10.0 %`; nil if there was none, or if an earlier
    /// version wrote the file.
    package var diagnosedBy: String?
    package var actions: [Action] = []
    /// `closed`, `contained`, `withdrawn` or `lost`, and in `endNS` since when; or `open`.
    package var end = "open"
    package var endNS: Int64?
    package var isOpen: Bool { end == "open" }
    /// The measurement that led to its end; nil if there was none.
    package var closedBy: String?
    /// When and why an operator was told: `after 30.0 s, because no remedy is left`; nil if none was.
    package var handedOver: String?

    private enum CodingKeys: String, CodingKey {
      case node
      case atNS = "at_ns"
      case cause, subject
      case isTrue = "true"
      case diagnosedBy = "by"
      case actions, end
      case endNS = "end_ns"
      case closedBy = "end_by"
      case handedOver = "handed_over"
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
  /// 32 lowercase hexadecimal digits; empty if the process ended before the run did.
  package var digest = ""
  /// The digest of a repetition of the run, if it was different.
  package var otherDigest: String?
  /// Why a repetition of the run may differ; nil if it cannot. Only runs with real processes have this.
  package var notRepeatable: String?
  /// nil unless the nodes are real processes on virtual time.
  package var machine: Machine?
  package var approximations: [Approximation] = []
  /// What the settle and verify phases of real programs did; nil if the run did not complete them.
  package var verification: String?
  /// One sentence for each node whose server exited and was restarted automatically.
  package var restarts: [String] = []
  /// How real processes ran, such as "5 processes over gRPC"; nil for a simulated run.
  package var live: String?
  package var virtualNS: Int64 = 0
  /// When a cluster of real servers became ready; nil if it did not have to.
  package var readyNS: Int64?
  /// In real time. This is the only field that differs between two equal runs.
  package var wallNS: Int64 = 0
  package var events: UInt64 = 0
  package var messages = Messages()
  package var operations = Operations()
  package var expectations: [Finding] = []
  package var violations: [Violation] = []
  package var faults: [FaultRecord] = []
  /// In the order of their diagnoses; empty if no node has a control loop.
  package var incidents: [Incident] = []
  /// Names are unique.
  package var measures: [Measure] = []
  /// The rare events that occurred, and the assertions of real programs that have to be reached.
  package var marks: [MarkCount] = []
  /// The success of operations over the run, for the chart on the terminal. It is not part of `summary.json`.
  package var service: [ServiceSlice] = []
  /// The command that repeats this run.
  package var replay = ""
  /// The path of the scenario file as given on the command line; `artifacts` is the directory with the run's files. Both
  /// are part of the line for `--format json`, but not of `summary.json`, which does not depend on where it is stored.
  package var file: String?
  package var artifacts: String?

  package init(seed: UInt64, verdict: Verdict) {
    self.seed = seed
    self.verdict = verdict
  }
}
