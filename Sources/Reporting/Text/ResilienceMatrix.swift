import FaultlineOutcomes
import FaultlinePrimitives

extension HuntReport {
  /// A row of the survey: what one experiment did, in a run without other faults.
  package struct MatrixRow: Codable, Sendable {
    /// The `dependency` of the rows that are about all nodes.
    package static let cluster = "cluster"

    /// The settings of the sweep point; empty without a sweep.
    package let settings: String
    /// A name such as `api → db:5432`, the name of a node on which nothing depends, or `cluster`.
    package let dependency: String
    package let fault: String
    package var verdict = Verdict.inconclusive
    /// The ID of the failure.
    package var finding: String?
    package var isAccepted = false
    package var hadEffect = true
    package var errors = 0
    package var longestHangNs: Int64 = 0
    /// Whether the run ended during the longest hang.
    package var isHangUnfinished = false
    /// Nil if the system did not recover.
    package var recoveryNs: Int64?
    /// Nil if the caller is idle without faults.
    package var amplification: Double?
    /// A sentence for each resource that grew with each repetition of the fault.
    package var leaks: [String] = []
    /// The command that repeats the run and writes its report.
    package var reproduce: String?

    package init(settings: String, dependency: String, fault: String) {
      self.settings = settings
      self.dependency = dependency
      self.fault = fault
    }

    package static let headers = [
      "target", "fault", "errors", "longest hang", "recovery", "retry amplification", "result",
    ]

    package var subject: String { settings.isEmpty ? dependency : "\(dependency) (\(settings))" }

    /// Identifies the row in JUnit reports and in the findings file.
    package var name: String { "\(subject): \(fault)" }
    /// Whether the run has tested what the row names, and has passed.
    package var isPass: Bool { verdict == .pass && hadEffect && finding == nil }

    package var result: String {
      if let finding { return "\(isAccepted ? "○" : "✗") \(finding)" }
      return verdict != .pass ? "? inconclusive" : hadEffect ? "✓" : "no effect"
    }

    /// The cells below `headers`.
    package var cells: [String] {
      func time(_ nanoseconds: Int64) -> String { nanoseconds == 0 ? "0" : HumanFormat.duration(nanoseconds) }
      let hang = (isHangUnfinished ? "> " : "") + time(longestHangNs)
      let factor = amplification.map { "×\(($0 * 10).rounded() / 10)" }
      return [
        subject, fault, "\(errors)", hang, recoveryNs.map(time) ?? "not reached", factor ?? "–", result,
      ]
    }
  }
}

extension [HuntReport.MatrixRow] {
  /// The cells of the rows, with those of one dependency together.
  package var table: [[String]] { grouped(by: \.subject).flatMap(\.elements).map(\.cells) }

  /// A sentence for each leak.
  package var leakNotices: [String] {
    flatMap { row in row.leaks.map { "Under \(row.fault) of \(row.subject), \($0)." } }
  }
}
