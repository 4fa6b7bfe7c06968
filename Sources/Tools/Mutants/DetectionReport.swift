import FaultlineHTML
import FaultlinePrimitives
import Foundation

/// An HTML report that plots the probability of detecting each known defect against the number of seeds.
package struct DetectionReport {
  /// A defect and the results of the search for it.
  package struct Defect: Sendable {
    package var id: String
    package var sentence: String
    package var kind: String
    /// The scenario that finds the defect with the fewest seeds. Empty if the defect was not found.
    package var scenario: String
    /// The check that reports the defect in `scenario`. Empty if the defect was not found.
    package var checker: String
    /// The mean number of seeds per detection, or nil if the defect was never detected.
    package var mean: Double?
    package var atLeast: Double
    /// The upper bound of the 95 % confidence interval for the mean number of seeds needed to detect the defect;
    /// nil if the interval is unbounded.
    package var atMost: Double?

    package init(
      id: String, sentence: String, kind: String, scenario: String, checker: String, mean: Double?, atLeast: Double,
      atMost: Double?
    ) {
      self.id = id
      self.sentence = sentence
      self.kind = kind
      self.scenario = scenario
      self.checker = checker
      self.mean = mean
      self.atLeast = atLeast
      self.atMost = atMost
    }
  }

  private let headline: String
  private let seeds: Int
  private let defects: [Defect]

  /// Creates a report for the given defects.
  ///
  /// - Parameter seeds: the maximum number of seeds per search. The detection probability curves end at this
  ///   number.
  package init(headline: String, seeds: Int, defects: [Defect]) {
    self.headline = headline
    self.seeds = max(2, seeds)
    self.defects = defects
  }

  package var bytes: [UInt8] {
    let subtitleParts = ["mutation scoreboard", "at most \(HumanFormat.count(UInt64(seeds), "seed")) per hunt"]
    return PageFrame.page("Mutation scoreboard", subtitleParts) { html in
      PageFrame.verdict(&html, defects.allSatisfy { $0.mean != nil } ? "pass" : "inconclusive", headline)
      html.element("section id=\"curves\"") { html in
        html.element("h2", "Probability that a hunt finds the defect")
        html.note(
          "Each chart plots the detection probability against the number of seeds, for the scenario that "
            + "finds the defect fastest. The band is the 95 % confidence interval. For an undetected defect, only "
            + "the band is shown."
        )
        html += "<div class=\"charts\">\n"
        for defect in defects { html += drawing(defect) }
        html += "</div>\n"
      }
      html.element("section id=\"defects\"") { html in
        html.element("h2", "Defects")
        html.table(
          headers: ["", "defect", "kind", "found by", "scenario", "seeds to detection"], numbers: [5],
          rows: defects.map { defect in
            [
              .text(defect.id), .text(defect.sentence), .text(defect.kind), .text(defect.checker),
              .text(defect.scenario), .text(Self.seeds(defect)),
            ]
          })
      }
    }
  }

  private static func seeds(_ defect: Defect) -> String {
    func number(_ value: Double) -> String { HumanFormat.rate(value) }
    guard let mean = defect.mean else { return "more than \(number(defect.atLeast))" }
    return "\(number(mean)) (\(number(defect.atLeast)) to \(defect.atMost.map(number) ?? "?"))"
  }

  private func drawing(_ defect: Defect) -> Markup {
    let width = 280.0
    let height = 130.0
    let left = 40.0
    let top = 24.0
    let bottom = 20.0
    var svg = SVGText(width: width, height: height, title: "\(defect.id): \(defect.sentence)", style: "")
    svg.text("\(defect.id) \(defect.scenario)", "label", x: 4, y: 14)
    func x(_ count: Double) -> Double { left + log(count) / log(Double(seeds)) * (width - left - 6) }
    func y(_ share: Double) -> Double { height - bottom - share * (height - top - bottom) }
    svg.gridLines(from: left, to: width - 6, y: y)
    let counts = (0...60).map { exp(log(Double(seeds)) * Double($0) / 60) }
    func curve(_ rate: Double) -> [(Double, Double)] {
      counts.map { (x($0), y(1 - pow(1 - min(1, rate), $0))) }
    }
    let slow = defect.atMost.map { curve(1 / $0) } ?? [(x(1), y(0)), (x(Double(seeds)), y(0))]
    svg.shape("band", curve(1 / defect.atLeast) + slow.reversed(), hue: 1, title: "95 % interval")
    if let mean = defect.mean {
      svg.path("curve", curve(1 / mean), hue: 1, title: "\(HumanFormat.rate(mean)) seeds to detection")
    }
    svg.text("1 seed", "tick", x: left, y: height - 6)
    svg.text(HumanFormat.count(UInt64(seeds)), "tick", x: width - 6, y: height - 6, anchor: "end")
    return svg.finished
  }
}
