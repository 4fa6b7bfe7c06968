import FaultlineEngine
import FaultlineText

/// A self-contained SVG of the messages between processes in a time window.
package struct SpacetimeDrawing {
  private let record: RunRecord
  private let window: Range<Int64>
  private let width = 1_200.0
  private let left = 92.0
  private let gap = 52.0
  /// The maximum number of messages to draw. Later messages are omitted, and a note reports the truncation.
  package static let maxMessages = 2_000

  package init(_ record: RunRecord, window: Range<Int64>) {
    self.record = record
    self.window = window
  }

  /// Renders the SVG. If `standalone` is true, embeds the style sheet that the HTML report would provide.
  package func svg(standalone: Bool) -> String { markup(standalone: standalone).text }

  func markup(standalone: Bool) -> Markup {
    guard let trace = record.trace else { return "" }
    let rows = rows(trace)
    let positions = Dictionary(uniqueKeysWithValues: rows.enumerated().map { ($1, $0) })
    let bottom = 22 + Double(max(0, rows.count - 1)) * gap + 20
    var svg = SVGText(
      width: width, height: bottom + 30,
      title: "Messages of \(record.summary.scenario), seed \(record.summary.seed)",
      style: standalone ? PageFrame.style : "")
    for (index, process) in rows.enumerated() {
      let y = y(index)
      svg.text(trace.processes[process], "label", x: 4, y: y + 4)
      svg.line("life", from: (left, y), to: (width - 14, y))
    }
    var count = 0
    for (index, message) in trace.messages.enumerated() {
      let sent = trace.sentAt(index)
      let ends = trace.endedAt(index)
      if sent > window.upperBound { break }
      guard let from = positions[Int(message.from)], let to = positions[Int(message.to)], ends >= window.lowerBound
      else { continue }
      let kind = trace.kinds[Int(message.kind)]
      if count < Self.maxMessages { draw(message, kind, (sent, y(from)), (ends, y(to)), &svg) }
      count += 1
    }
    for violation in record.summary.violations
    where window.contains(violation.atNS) || violation.atNS == window.upperBound {
      svg.line("violation", from: (x(violation.atNS), 4), to: (x(violation.atNS), bottom), title: violation.detail)
    }
    if count > Self.maxMessages {
      svg.text("the first \(Self.maxMessages) of \(count) messages", "note", x: 92, y: 10)
    }
    svg.scale(from: window.lowerBound, until: window.upperBound, left: left, width: width - left - 14, y: bottom)
    return svg.finished
  }

  /// Returns the indices of the nodes to draw. At most 40 nodes are drawn; in a larger cluster, nodes with faults
  /// or violations are preferred.
  private func rows(_ trace: EventTrace) -> [Int] {
    guard trace.nodes > 40 else { return Array(0..<trace.nodes) }
    let violators = record.summary.violations.compactMap { trace.processes.firstIndex(of: $0.node ?? "") }
    let faultedNodes = record.faultIntervals.flatMap(\.hosts).filter { $0 < trace.nodes }
    let concerned = Set(violators + faultedNodes).sorted().prefix(40)
    return concerned.isEmpty ? Array(0..<40) : Array(concerned)
  }

  private func y(_ index: Int) -> Double { 22 + Double(index) * gap }

  private func x(_ ns: Int64) -> Double {
    left + Double(ns - window.lowerBound) / Double(max(1, window.upperBound - window.lowerBound))
      * (width - left - 14)
  }

  private func draw(
    _ message: EventTrace.Message, _ name: String, _ start: (at: Int64, y: Double),
    _ end: (at: Int64, y: Double), _ svg: inout SVGText
  ) {
    var isLost = false
    if case .lost = message.outcome { isLost = true }
    var x1 = x(start.at)
    var y1 = start.y
    var x2 = x(end.at)
    var y2 = end.y
    if isLost, x2 - x1 < 6 {
      x2 = x1 + 6
      y2 = y1 + (y2 - y1) * 0.4
    }
    let kind =
      isLost
      ? "lost"
      : message.outcome == .inFlight
        ? "under-way"
        : message.isHeld ? "held" : message.isCopy ? "copy" : message.fault >= 0 ? "affected" : "delivered"
    // Clips the line at the edges of the drawing.
    let lowest = left
    let highest = width - 14
    guard x2 >= lowest, x1 <= highest else { return }
    let slope = x2 == x1 ? 0 : (y2 - y1) / (x2 - x1)
    if x1 < lowest {
      y1 += slope * (lowest - x1)
      x1 = lowest
    }
    let isCut = x2 > highest
    if isCut {
      y2 -= slope * (x2 - highest)
      x2 = highest
    }
    svg.line("stroke \(kind)", from: (x1, y1), to: (x2, y2), title: name)
    if isLost {
      svg.cross(x2, y2)
    } else if message.outcome != .inFlight, !isCut {
      svg.head(kind, from: (x1, y1), to: (x2, y2))
    }
  }
}
