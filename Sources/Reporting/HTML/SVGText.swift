import FaultlinePrimitives

/// Builds SVG that uses the CSS classes of the report style sheet.
package struct SVGText {
  private var text: Markup

  /// Starts an SVG document. `style` is the CSS to embed, or empty if the SVG is inlined in a report.
  package init(width: Double, height: Double, title: String, style: String) {
    text = """
      <svg xmlns="http://www.w3.org/2000/svg" width="\(width)" height="\(height)" viewBox="0 0 \(width) \(height)" \
      role="img"><title>\(title)</title>

      """
    if !style.isEmpty { text += "<style>\n\(style)</style>\n" }
  }

  package var finished: Markup { "\(text)</svg>\n" }

  package mutating func text(_ content: String, _ kind: String, x: Double, y: Double, anchor: String = "") {
    let anchor: Markup = anchor.isEmpty ? "" : " text-anchor=\"\(anchor)\""
    text += "<text class=\"\(kind)\" x=\"\(x)\" y=\"\(y)\"\(anchor)>\(content)</text>\n"
  }

  package mutating func rect(_ kind: String, x: Double, y: Double, width: Double, height: Double, title: String) {
    text += "<rect class=\"\(kind)\" x=\"\(x)\" y=\"\(y)\" width=\"\(width)\" height=\"\(height)\">"
    text += "<title>\(title)</title></rect>\n"
  }

  package mutating func line(_ kind: String, from: (Double, Double), to: (Double, Double), title: String = "") {
    let title: Markup = title.isEmpty ? "" : "<title>\(title)</title>"
    text += "<path class=\"\(kind)\" d=\"M\(from.0) \(from.1)L\(to.0) \(to.1)\">\(title)</path>\n"
  }

  package mutating func dot(_ kind: String, x: Double, y: Double, title: String) {
    text += "<circle class=\"\(kind)\" cx=\"\(x)\" cy=\"\(y)\" r=\"1.8\"><title>\(title)</title></circle>\n"
  }

  mutating func cross(_ x: Double, _ y: Double) {
    text += "<path class=\"cross\" d=\"M\(x - 3.5) \(y - 3.5)l7 7m0 -7l-7 7\"/>\n"
  }

  /// Draws an arrowhead at `to`.
  mutating func head(_ kind: String, from: (Double, Double), to: (Double, Double)) {
    let dx = to.0 - from.0
    let dy = to.1 - from.1
    let length = max(0.001, (dx * dx + dy * dy).squareRoot())
    let ux = dx / length * 6
    let uy = dy / length * 6
    // The two strokes are at 23° to the line: cosine 0.92, sine 0.39.
    func wing(_ side: Double) -> Markup {
      "\(to.0 - ux * 0.92 + side * uy * 0.39) \(to.1 - uy * 0.92 - side * ux * 0.39)"
    }
    text += "<path class=\"head \(kind)\" d=\"M\(wing(1))L\(to.0) \(to.1)L\(wing(-1))\"/>\n"
  }

  /// Draws a line through the points. `hue` is a palette index, modulo 8.
  package mutating func path(_ kind: String, _ points: [(Double, Double)], hue: Int, title: String) {
    var line: Markup = ""
    for (index, point) in points.enumerated() { line += "\(index == 0 ? "M" : "L")\(point.0) \(point.1)" }
    curve(kind, line, hue, title)
  }

  /// Draws a step curve through the given points.
  ///
  /// - Parameter base: the y coordinate at which the curve begins.
  package mutating func steps(
    _ kind: String, _ points: [(x: Double, y: Double)], from base: Double, hue: Int, title: String
  ) {
    guard let first = points.first else { return }
    var line: Markup = "M\(first.x) \(base)"
    for point in points { line += "H\(point.x)V\(point.y)" }
    curve(kind, line, hue, title)
  }

  private mutating func curve(_ kind: String, _ line: Markup, _ hue: Int, _ title: String) {
    text +=
      "<path class=\"\(kind)\" style=\"--hue:var(--term-\(hue % 8))\" d=\"\(line)\"><title>\(title)</title></path>\n"
  }

  /// Draws horizontal grid lines with labels on the left.
  package mutating func gridLines(
    _ marks: [(share: Double, word: String)] = [(0, "0"), (0.5, "50 %"), (1, "100 %")], from left: Double,
    to right: Double, gap: Double = 4, y: (Double) -> Double
  ) {
    for (share, word) in marks {
      line("base", from: (left, y(share)), to: (right, y(share)))
      text(word, "tick", x: left - gap, y: y(share) + 4, anchor: "end")
    }
  }

  /// Draws a time axis with ticks at round intervals.
  mutating func scale(from: Int64, until: Int64, left: Double, width: Double, y: Double) {
    let span = max(1, until - from)
    let rough = max(1, span / 8)
    var power: Int64 = 1
    while power <= rough / 10 { power *= 10 }
    let step = [1, 2, 5, 10].map { $0 * power }.first { $0 >= rough } ?? power * 10
    var at = (from + step - 1) / step * step
    while at <= until {
      let x = left + Double(at - from) / Double(span) * width
      line("tick", from: (x, y), to: (x, y + 5))
      text(HumanFormat.moment(at), "tick", x: x, y: y + 17, anchor: "middle")
      at += step
    }
  }
}

extension [Double] {
  /// Returns the empirical cumulative distribution of sorted values.
  ///
  /// - Parameter maxPoints: the maximum number of points to return.
  package func cumulative(maxPoints: Int) -> [(value: Double, share: Double)] {
    let points = Swift.min(count, maxPoints)
    return (1...points).map { point in
      let rank = (count * point + points - 1) / points
      return (self[rank - 1], Double(rank) / Double(count))
    }
  }
}
