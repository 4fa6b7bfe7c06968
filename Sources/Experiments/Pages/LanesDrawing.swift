import FaultlinePrimitives
import FaultlineReports
import FaultlineWorld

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

  /// - Parameter alone: whether to include the style sheet that a page would provide.
  package func svg(alone: Bool) -> String { markup(alone: alone).text }

  func markup(alone: Bool) -> Markup {
    let bottom = top + Double(lanes.rows.count) * row
    var svg = SVGText(
      width: width, height: bottom + 30, title: "The run \(record.summary.scenario), seed \(record.summary.seed)",
      style: alone ? PageFrame.style : "")
    drawFaults(&svg)
    for (place, process) in lanes.rows.enumerated() {
      let name = record.processes[process]
      let lane = lanes.all[process]
      let y = top + Double(place) * row
      svg.text(name, "label", x: 4, y: y + 17)
      svg.line("base", from: (left, y + row - 0.5), to: (width - 14, y + row - 0.5))
      for piece in lane.role { draw(piece, name, y, &svg) }
      for piece in lane.clock {
        svg.line(
          piece.kind, from: (x(piece.from), y + 2.5), to: (max(x(piece.from) + 2, x(piece.until)), y + 2.5),
          title: "the clock of \(name): \(piece.label)")
      }
      for piece in lane.output {
        svg.line(
          piece.kind, from: (x(piece.from), y + 3), to: (x(piece.from), y + row - 4),
          title: "output of \(name): \(piece.label)")
      }
      if !lane.disk.isEmpty { draw(disk: lane.disk, name, y + row - 3, &svg) }
    }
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
    for strike in record.strikes {
      let from = x(strike.from)
      let until = max(from + 2, x(strike.until ?? Int64(end)))
      for (lane, process) in lanes.rows.enumerated() where strike.hosts.contains(process) {
        svg.rect(
          "fault", x: from, y: top + Double(lane) * row, width: until - from, height: row - 1, title: strike.words)
      }
      if strike.fault < 12, named.insert(strike.fault).inserted {
        let name = record.faults[strike.fault].name
        let y = top - 6 - Double(strike.fault % 3) * 12
        svg.text("↯ \(name)", "fault-name", x: from + 3, y: y)
      }
    }
  }

  private func draw(_ piece: Lanes.Piece, _ name: String, _ y: Double, _ svg: inout SVGText) {
    let from = x(piece.from)
    let until = x(piece.until)
    guard until - from >= 0.5 else { return }
    svg.rect(
      "lane \(piece.kind)", x: from, y: y + 3, width: until - from, height: row - 7,
      title: "\(name): \(piece.label)")
    let room = Int((until - from - 8) / 6.4)
    guard room > 2, !piece.label.isEmpty else { return }
    let label = piece.label.count > room ? piece.label.prefix(max(1, room - 1)) + "…" : piece.label[...]
    svg.text(String(label), "in-lane \(piece.kind)", x: from + 5, y: y + 17)
  }

  /// Draws how much of the time the disk held writes that were not synced, in steps of a quarter.
  private func draw(disk pieces: [Lanes.Piece], _ name: String, _ y: Double, _ svg: inout SVGText) {
    var shares = [Double](repeating: 0, count: 365)
    let size = (width - left - 14) / Double(shares.count)
    for piece in pieces {
      let from = (x(piece.from) - left) / size
      let until = (x(piece.until) - left) / size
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
          title: "\(name) has writes not synced yet, \(HumanFormat.percent(share * 100)) of the time")
      }
      part = next
    }
  }

  private static func level(_ share: Double) -> Int { min(4, Int((share * 4).rounded(.up))) }
}
