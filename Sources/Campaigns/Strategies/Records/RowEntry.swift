import FaultlineOutcomes
import FaultlineText

/// The stored form of a row of the resilience matrix.
struct RowEntry: Codable {
  let settings, dependency, fault, verdict: String
  let finding: String?
  let hadEffect, isHangUnfinished: Bool
  let errors: Int
  let longestHangNs: Int64
  let recoveryNs: Int64?
  let amplification: Double?
  let leaks: [String]

  init(_ row: HuntReport.MatrixRow) {
    (settings, dependency, fault, verdict) = (row.settings, row.dependency, row.fault, row.verdict.rawValue)
    (finding, hadEffect, isHangUnfinished, errors) = (row.finding, row.hadEffect, row.isHangUnfinished, row.errors)
    (longestHangNs, recoveryNs, amplification) = (row.longestHangNs, row.recoveryNs, row.amplification)
    leaks = row.leaks
  }

  func row() throws -> HuntReport.MatrixRow {
    var row = HuntReport.MatrixRow(settings: settings, dependency: dependency, fault: fault)
    row.verdict = try Verdict(stored: verdict)
    (row.finding, row.hadEffect, row.isHangUnfinished, row.errors) = (finding, hadEffect, isHangUnfinished, errors)
    (row.longestHangNs, row.recoveryNs, row.amplification) = (longestHangNs, recoveryNs, amplification)
    row.leaks = leaks
    return row
  }
}
