import FaultlineEngine
import FaultlinePrimitives
import FaultlineText

/// A self-contained SVG of a run, with one lane for each process. Faults are drawn on the lanes of the hosts that they
/// affect.
package struct LanesDrawing {
  private let record: RunRecord
  private let lanes: Lanes
  private let width = 1_200.0
  private let left = 92.0
  private let top = 44.0
  private let row = 26.0
  private var end: Double { Double(max(1, record.trace?.end.nanoseconds ?? record.summary.virtualNS)) }

  package init(_ record: RunRecord) { self.init(record, Lanes(record)) }

  init(_ record: RunRecord, _ lanes: Lanes) {
    self.record = record
    self.lanes = lanes
  }

  /// Renders the SVG. If `standalone` is true, embeds the style sheet that the HTML report would provide.
  package func svg(standalone: Bool) -> String { markup(standalone: standalone).text }

  func markup(standalone: Bool) -> Markup {
    let incidentsTop = top + Double(lanes.rows.count) * row
    let bottom = incidentsTop + Double(lanes.incidents.count) * row
    var svg = SVGText(
      width: width, height: bottom + 30, title: "The run \(record.summary.scenario), seed \(record.summary.seed)",
      style: standalone ? PageFrame.style : "")
    drawFaults(&svg)
    for (index, process) in lanes.rows.enumerated() {
      let name = record.processes[process]
      let lane = lanes.all[process]
      let y = top + Double(index) * row
      svg.text(name, "label", x: 4, y: y + 17)
      svg.line("base", from: (left, y + row - 0.5), to: (width - 14, y + row - 0.5))
      for segment in lane.role { draw(segment, name, y, &svg) }
      for segment in lane.clock {
        svg.line(
          segment.kind, from: (x(segment.from), y + 2.5), to: (max(x(segment.from) + 2, x(segment.until)), y + 2.5),
          title: "the clock of \(name): \(segment.label)")
      }
      for segment in lane.output {
        svg.line(
          segment.kind, from: (x(segment.from), y + 3), to: (x(segment.from), y + row - 4),
          title: "output of \(name): \(segment.label)")
      }
      if !lane.disk.isEmpty { draw(disk: lane.disk, name, y + row - 3, &svg) }
    }
    drawIncidents(below: incidentsTop, &svg)
    for violation in record.summary.violations {
      svg.line(
        "violation", from: (x(violation.atNS), top - 8), to: (x(violation.atNS), bottom), title: violation.detail)
    }
    svg.scale(from: 0, until: Int64(end), left: left, width: width - left - 14, y: bottom)
    return svg.finished
  }

  private func x(_ ns: Int64) -> Double { left + min(1, max(0, Double(ns) / end)) * (width - left - 14) }

  private func drawFaults(_ svg: inout SVGText) {
    var named: Set<Int> = []
    for interval in record.faultIntervals {
      let from = x(interval.from)
      let until = max(from + 2, x(interval.until ?? Int64(end)))
      for (lane, process) in lanes.rows.enumerated() where interval.hosts.contains(process) {
        svg.rect(
          "fault", x: from, y: top + Double(lane) * row, width: until - from, height: row - 1,
          title: interval.action)
      }
      if interval.fault < 12, named.insert(interval.fault).inserted {
        let name = record.faults[interval.fault].name
        let y = top - 6 - Double(interval.fault % 3) * 12
        svg.text("↯ \(name)", "fault-name", x: from + 3, y: y)
      }
    }
  }

  private func drawIncidents(below top: Double, _ svg: inout SVGText) {
    if lanes.incidents.count > 0 { svg.text("incidents", "label", x: 4, y: top + 17) }
    for bar in lanes.incidents.bars {
      let y = top + Double(bar.row) * row
      let from = x(bar.from)
      svg.rect(bar.kind, x: from, y: y + 15, width: max(2, x(bar.until) - from), height: 10, title: bar.title)
      svg.text(bar.label, "incident-name", x: min(from, width - Double(bar.label.count) * 6.4), y: y + 12)
      var markX = -Double.infinity
      for mark in bar.marks {
        markX = max(x(mark.at), markX + 9)
        svg.rect("hit-area", x: markX, y: y + 15, width: 9, height: 10, title: mark.title)
        svg.text(mark.symbol, "incident-mark \(mark.kind)", x: markX + 1, y: y + 24)
      }
    }
  }

  private func draw(_ segment: Lanes.Segment, _ name: String, _ y: Double, _ svg: inout SVGText) {
    let from = x(segment.from)
    let until = x(segment.until)
    guard until - from >= 0.5 else { return }
    svg.rect(
      "lane \(segment.kind)", x: from, y: y + 3, width: until - from, height: row - 7,
      title: "\(name): \(segment.label)")
    let room = Int((until - from - 8) / 6.4)
    guard room > 2, !segment.label.isEmpty else { return }
    let label = segment.label.count > room ? segment.label.prefix(max(1, room - 1)) + "…" : segment.label[...]
    svg.text(String(label), "in-lane \(segment.kind)", x: from + 5, y: y + 17)
  }

  /// Draws the fraction of time during which the disk had unsynced writes, in steps of 25 %.
  private func draw(disk segments: [Lanes.Segment], _ name: String, _ y: Double, _ svg: inout SVGText) {
    var shares = [Double](repeating: 0, count: 365)
    let size = (width - left - 14) / Double(shares.count)
    for segment in segments {
      let from = (x(segment.from) - left) / size
      let until = (x(segment.until) - left) / size
      for part in shares.indices.dropFirst(Int(from)).prefix(while: { Double($0) < until }) {
        shares[part] += min(until, Double(part + 1)) - max(from, Double(part))
      }
    }
    var part = 0
    while part < shares.count {
      let level = Self.level(shares[part])
      let next = shares[part...].firstIndex { Self.level($0) != level } ?? shares.count
      if level > 0 {
        let share = shares[part..<next].reduce(0, +) / Double(next - part)
        svg.line(
          "disk level-\(level)", from: (left + Double(part) * size, y), to: (left + Double(next) * size, y),
          title: "\(name) has unsynced writes \(HumanFormat.percent(share * 100)) of the time")
      }
      part = next
    }
  }

  private static func level(_ share: Double) -> Int { min(4, Int((share * 4).rounded(.up))) }
}
