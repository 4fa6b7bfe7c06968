import FaultlineHistories

/// Renders the operations that prove an anomaly as bars from invocation to completion, with an arrow for each edge
/// of their dependency cycle.
package struct ProofDrawing {
  private static let maxRows = 40
  private static let width = 960.0
  private static let left = 70.0
  private static let right = 90.0
  private static let rowHeight = 64.0

  private let proof: Proof
  /// The invocation and completion times, in ascending order. They are drawn evenly spaced rather than to scale,
  /// because durations vary by orders of magnitude.
  private let moments: [Int64]

  package init(_ proof: Proof) {
    self.proof = proof
    moments = Set(proof.operations.prefix(Self.maxRows).flatMap { [$0.call, $0.end ?? .max] }).sorted()
  }

  package func write(into html: inout Markup) {
    html.element("section class=\"anomaly\"") { html in
      html.element("h2", proof.name)
      html.element("p", proof.sentence.capitalizedFirst + ".")
      html.element("div class=\"scroll\"") { $0 += drawing }
      html.note(
        "Time runs from left to right, and is not to scale. A pale bar is an operation that never completed.")
      html.table(rows: proof.operations.map { [.text($0.label), .text($0.text)] })
      if !proof.edges.isEmpty {
        html.element("h4", proof.cycleHeading)
        html.table(
          rows: proof.edges.map {
            [
              .text("\(proof.operations[$0.from].label) → \(proof.operations[$0.to].label)"), .text($0.kind),
              .text($0.reason),
            ]
          })
      }
      if let remark = proof.remark { html.note("The check \(remark).") }
    }
  }

  private func x(_ moment: Int64) -> Double {
    let position = Double(moments.firstIndex(of: moment) ?? 0) / Double(max(1, moments.count - 1))
    return Self.left + position * (Self.width - Self.left - Self.right)
  }

  private func y(_ row: Int) -> Double { 30 + Double(row) * Self.rowHeight }

  private var drawing: Markup {
    let rows = proof.operations.prefix(Self.maxRows)
    var svg = SVGText(width: Self.width, height: y(rows.count) - 30, title: proof.name, style: "")
    for (row, line) in rows.enumerated() {
      let start = x(line.call)
      svg.text(line.text.count > 125 ? line.text.prefix(124) + "…" : line.text, "", x: Self.left, y: y(row) - 12)
      svg.rect(
        line.end == nil ? "lane" : "op-ok", x: start, y: y(row) - 6, width: max(4, x(line.end ?? .max) - start),
        height: 12,
        title: line.text)
      svg.text(line.label, "label", x: 30, y: y(row) + 4, anchor: "middle")
    }
    for edge in proof.edges where max(edge.from, edge.to) < rows.count {
      let from = y(edge.from)
      let to = y(edge.to)
      if edge.to == edge.from + 1 {
        svg.line("stroke lit", from: (30, from + 10), to: (30, to - 12), title: edge.reason)
        svg.head("lit", from: (30, from), to: (30, to - 12))
        svg.text(edge.kind, "note", x: 36, y: from + 28)
      } else {
        // The last edge leads back along the left margin.
        let corners = [(8, from), (2, from), (2, to), (8, to)] as [(Double, Double)]
        svg.path("stroke lost lit", corners, hue: 0, title: edge.reason)
        svg.head("violation", from: (2, to), to: (10, to))
        svg.text(edge.kind, "note", x: 6, y: from + 22)
      }
    }
    return svg.finished
  }
}
