import FaultlineOutcomes
import FaultlineText

/// The incidents of a run as bars in rows below the timeline's lanes. Shared by the static and interactive renderings.
struct IncidentRows {
  /// An action, a refused request or an alert during an incident.
  struct Mark {
    enum Kind: String { case action, refusal, escalation }

    let at: Int64
    let kind: Kind
    let title: String

    var symbol: String {
      switch kind {
      case .action: "▶"
      case .refusal: "✕"
      case .escalation: "!"
      }
    }
  }

  struct Bar {
    let from, until: Int64
    let row: Int
    /// The bar's CSS classes.
    let kind: String
    /// The text above the bar; empty if there is no room for it.
    let label: String
    let title: String
    let marks: [Mark]
  }

  private static let maxRows = 6
  private static let maxBars = 1_000
  /// The approximate number of label characters across the whole run.
  private static let charactersPerRow: Int64 = 155

  private(set) var bars: [Bar] = []
  /// For each row, the time until which bars and labels occupy it.
  private var occupied: [Int64] = []

  var count: Int { occupied.count }

  init(_ summary: RunSummary) {
    let end = summary.virtualNS
    for incident in summary.incidents.prefix(Self.maxBars) {
      let time = incident.atNS...max(incident.atNS, incident.endNS ?? end)
      let label = Self.label(incident)
      let length = end / Self.charactersPerRow * min(Int64(label.count), Self.charactersPerRow)
      // A label near the end of the run is moved to the left.
      let start = min(time.lowerBound, end - length)
      let row = reserve(from: start, until: max(time.upperBound, start + length))
      let isResolved = ["closed", "contained"].contains(incident.end)
      bars.append(
        Bar(
          from: time.lowerBound, until: time.upperBound, row: row ?? Self.maxRows - 1,
          kind: isResolved ? "incident resolved" : "incident", label: row == nil ? "" : label,
          title: incident.sentence, marks: Self.marks(incident, during: time, summary.group)))
    }
  }

  /// Returns the first row that is free from `start` on; nil if all rows are taken.
  private mutating func reserve(from start: Int64, until end: Int64) -> Int? {
    let row = occupied.firstIndex { $0 <= start } ?? count
    guard row < Self.maxRows else { return nil }
    if row == count { occupied.append(end) } else { occupied[row] = end }
    return row
  }

  /// Returns a text such as `n1: member down → replaced by n4`.
  private static func label(_ incident: RunSummary.Incident) -> String {
    let actions = incident.actions.map {
      $0.remediation.inWords + ($0.isOpen || $0.outcome == "done" ? "" : " \($0.outcome)")
    }
    let steps =
      ["\(incident.subject): \(incident.cause.inWords)"]
      + (incident.successor.map { ["replaced by \($0)"] } ?? actions.distinct)
    return steps.joined(separator: " → ") + (incident.alerted == nil ? "" : " (alert)")
  }

  private static func marks(_ incident: RunSummary.Incident, during time: ClosedRange<Int64>, _ group: GroupRecord?)
    -> [Mark]
  {
    func belongs(_ notice: GroupRecord.Notice) -> Bool {
      notice.node == incident.node && notice.subject == incident.subject && time.contains(notice.atNS)
    }
    var marks = incident.actions.map {
      Mark(at: $0.atNS, kind: .action, title: "\($0.remediation.inWords) \($0.subject): \($0.outcome)")
    }
    for refusal in group?.refusals ?? [] where belongs(refusal) {
      marks.append(
        Mark(at: refusal.atNS, kind: .refusal, title: "refused to \(refusal.name.inWords): \(refusal.reason)"))
    }
    for alert in group?.alerts ?? [] where belongs(alert) && alert.name == incident.cause {
      marks.append(Mark(at: alert.atNS, kind: .escalation, title: "alert: \(alert.reason)"))
    }
    return marks.sorted { $0.at < $1.at }
  }
}
