import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// The changes of the resilience matrix between two hunts.
package struct MatrixComparison: Encodable {
  package typealias Row = HuntReport.MatrixRow

  /// A row that at least one of the hunts has.
  package struct Change: Encodable {
    package let scenario: String
    package let before, after: Row?

    fileprivate var row: Row? { after ?? before }
    fileprivate var name: String { "\(scenario), \(row?.subject ?? ""), \(row?.fault ?? "")" }
  }

  private struct Measure: Sendable {
    let name: String
    let isDuration: Bool
    /// A smaller change is noise.
    let minChange: Double
    let value: @Sendable (Row) -> Double
  }

  private static let minRelativeChange = 0.2
  private static let measures = [
    Measure(name: "errors", isDuration: false, minChange: 1) { Double($0.errors) },
    Measure(name: "longest_hang", isDuration: true, minChange: 1e8) { Double($0.longestHangNs) },
    Measure(name: "recovery_time", isDuration: true, minChange: 1e8) {
      $0.recoveryNs.map(Double.init) ?? .infinity
    }, Measure(name: "amplification", isDuration: false, minChange: 0.5) { $0.amplification ?? 0 },
  ]

  package let rows: [Change]
  /// A sentence for each row that exceeds a threshold.
  package private(set) var exceeded: [String] = []
  /// A sentence for each row that the thresholds could not be applied to.
  package private(set) var unchecked: [String] = []

  package init(_ before: HuntReport, _ after: HuntReport) {
    func rows(_ report: HuntReport) -> [(key: [String], row: Row)] {
      report.scenarios.flatMap { scenario in
        scenario.tested.matrix.map { ([scenario.name, $0.subject, $0.fault], $0) }
      }
    }
    let (earlier, later) = (rows(before), rows(after))
    self.rows = (later + earlier).map(\.key).distinct.map { key in
      Change(
        scenario: key[0], before: earlier.first { $0.key == key }?.row, after: later.first { $0.key == key }?.row)
    }
  }

  /// Whether the hunts have common rows, or the later one ended before it had any.
  package var isComparable: Bool {
    rows.contains { $0.before != nil && $0.after != nil } || !rows.isEmpty && rows.allSatisfy { $0.after == nil }
  }

  /// Checks every row against a threshold.
  ///
  /// - Throws: `ResultError` if the matrix has no such measure, or if the amount has the wrong unit.
  package mutating func apply(_ threshold: Threshold, path: String) throws(ResultError) {
    func rejection(_ expected: String) -> ResultError {
      .bad(path: path, "--threshold \(threshold.text): expected \(expected)")
    }
    guard threshold.rises, threshold.statistic == nil else { throw rejection("MEASURE=+AMOUNT for two hunts") }
    unchecked = rows.filter { $0.after == nil || $0.after?.verdict == .inconclusive && $0.before?.verdict == .pass }
      .map { "\($0.name): the later hunt has no result" }
    if threshold.measure == "failures" {
      guard case .absolute(let maximum) = threshold.amount else { throw rejection("a number, such as failures=+0") }
      let failing = rows.filter { $0.after?.finding != nil && $0.after?.finding != $0.before?.finding }
      guard Double(failing.count) > maximum else { return }
      return exceeded += failing.map { "\(threshold.text): \($0.name)" }
    }
    guard let measure = Self.measures.first(where: { $0.name == threshold.measure }) else {
      throw rejection("one of the measures failures, \(Self.measures.map(\.name).joined(separator: ", "))")
    }
    for change in rows {
      guard let before = change.before.map(measure.value), let after = change.after.map(measure.value) else {
        continue
      }
      let bound: Double
      switch threshold.amount {
      case .relative(let percent): bound = before * percent / 100
      case .absolute(let number) where !measure.isDuration: bound = number
      case .duration(let length) where measure.isDuration: bound = Double(length.count)
      case .absolute, .duration: throw rejection("a percentage or a \(measure.isDuration ? "duration" : "number")")
      }
      if after - before > bound { exceeded.append("\(threshold.text): \(change.name)") }
    }
  }

  private static func differs(_ change: Change) -> Bool {
    guard let before = change.before, let after = change.after, before.result == after.result else { return true }
    return measures.contains { measure in
      let (old, new) = (measure.value(before), measure.value(after))
      return old != new && abs(new - old) >= max(measure.minChange, min(old, new) * minRelativeChange)
    }
  }

  /// Returns the table of the changed rows, or of all rows.
  package func table(all: Bool) -> (headers: [String], rows: [[String]]) {
    let hasSeveral = rows.contains { $0.scenario != rows[0].scenario }
    let shown = rows.filter { all || Self.differs($0) }.grouped { [$0.scenario, $0.row?.subject] }
    let cells = shown.flatMap(\.elements).map { change in
      let scenario = hasSeveral ? [change.scenario] : []
      guard let before = change.before?.cells, let after = change.after?.cells else {
        let cells = change.row?.cells ?? []
        return scenario + cells.dropLast()
          + cells.suffix(1).map { "\($0) (only \(change.after == nil ? "before" : "after"))" }
      }
      return scenario + zip(before, after).map { $0 == $1 ? $0 : "\($0) → \($1)" }
    }
    return ((hasSeveral ? ["scenario"] : []) + Row.headers, cells)
  }

  /// The summary, followed by the rows that fail the thresholds.
  package var sentences: [String] {
    ["\(rows.count(where: Self.differs)) of \(HumanFormat.count(UInt64(rows.count), "row")) changed."]
      + exceeded.map { "✗ \($0)" } + unchecked.map { "? \($0)" }
  }
}
