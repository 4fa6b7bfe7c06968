import FaultlineEngine
import FaultlinePrimitives
import FaultlineText

/// Plots the numbers that real servers have reported, such as their term and commit index, with one line for each node.
struct ValuesDrawing {
  private static let width = 1_100.0
  private static let left = 90.0
  private static let right = 20.0
  private static let plotHeight = 90.0
  /// Larger numbers are identifiers, and their differences could overflow.
  private static let maxMagnitude = 1e30
  private static let gap = 34.0
  /// The variables of the event trace that do not come from a server.
  private static let ownNames: Set = ["condition", "clock", "disk", "connections", "last output"]
  /// Hashes can look like numbers.
  private static let unplottedNames: Set = [ValueName.checksum, ValueName.members]

  /// The changes of one value on one node. The number is nil while the node does not report the value.
  private typealias Series = [(at: Int64, number: Double?)]

  private let record: RunRecord
  private let end: Int64
  private var plots: [(name: String, series: [Int: Series])] = []

  init(_ record: RunRecord) {
    self.record = record
    end = max(1, record.trace?.end.nanoseconds ?? 0)
    guard let trace = record.trace, !record.output.lines.isEmpty else { return }
    let names = Set(trace.names).subtracting(Self.ownNames).subtracting(Self.unplottedNames)
    let changes = Array(trace.changes(of: names)).filter { $0.process < trace.nodes }
    for (name, own) in changes.grouped(by: \.name).sorted(by: { $0.key < $1.key })
    where own.allSatisfy({ $0.value.isEmpty || Double($0.value).map { abs($0) < Self.maxMagnitude } == true }) {
      let series = own.grouped(by: \.process).map {
        ($0.key, $0.elements.map { (at: $0.at, number: Double($0.value)) })
      }
      plots.append((name, Dictionary(uniqueKeysWithValues: series)))
    }
  }

  func write(into html: inout Markup) {
    guard !plots.isEmpty else { return }
    let height = Double(plots.count) * (Self.plotHeight + Self.gap)
    var svg = SVGText(width: Self.width, height: height + 26, title: "Node values over time", style: "")
    for (row, plot) in plots.enumerated() {
      draw(plot.name, plot.series, top: Double(row) * (Self.plotHeight + Self.gap) + Self.gap - 8, into: &svg)
    }
    svg.scale(from: 0, until: end, left: Self.left, width: Self.width - Self.left - Self.right, y: height)
    html.element("section id=\"values\"") { html in
      html.element("h2", "Node values")
      html += "<div class=\"picture\">\(svg.finished)</div>\n"
      html.element("div class=\"legend\"") { html in
        for node in Set(plots.flatMap(\.series.keys)).sorted() {
          html += """
            <span><svg width="30" height="10"><path class="value" style="--hue:var(--term-\(Self.hue(node)))" \
            d="M0 5h28"/></svg>\(record.processes[node])</span>
            """
        }
        html.element("span", "Amber: a fault. A gap: the server was down, or had not reported the value yet.")
      }
    }
  }

  /// Neighboring colors of the palette are similar, so nodes use every third one.
  private static func hue(_ node: Int) -> Int { (1 + node * 3) % 8 }

  private func x(_ time: Int64) -> Double {
    Self.left + Double(min(time, end)) / Double(end) * (Self.width - Self.left - Self.right)
  }

  private func draw(_ name: String, _ series: [Int: Series], top: Double, into svg: inout SVGText) {
    let numbers = series.values.joined().compactMap(\.number)
    let low = numbers.min() ?? 0
    let high = max(numbers.max() ?? 0, low + 1, low.nextUp)
    func y(_ share: Double) -> Double { top + (1 - share) * Self.plotHeight }
    func label(_ number: Double) -> String { Int64(exactly: number).map(String.init) ?? "\(number)" }
    svg.text(name, "label", x: Self.left, y: top - 8)
    for fault in record.faultIntervals {
      let width = max(1, x(fault.until ?? end) - x(fault.from))
      svg.rect("value-fault", x: x(fault.from), y: top, width: width, height: Self.plotHeight, title: fault.action)
    }
    svg.gridLines([(0, label(low)), (1, label(high))], from: Self.left, to: Self.width - Self.right, y: y)
    for (node, changes) in series.sorted(by: { $0.key < $1.key }) {
      // Nodes that agree would hide each other without a small offset.
      let offset = Double(node % 5) * 1.5
      var points: [(x: Double, y: Double)] = []
      for change in changes + [(end, nil)] {
        let level = change.number.map { y(($0 - low) / (high - low)) - offset }
        let position = x(change.at).rounded()
        if points.count > 1, points.last?.x == position, level != nil { points.removeLast() }
        if let level = level ?? points.last?.y { points.append((position, level)) }
        guard level == nil, let first = points.first else { continue }
        svg.steps("value", points, from: first.y, hue: Self.hue(node), title: record.processes[node])
        points = []
      }
    }
  }
}
