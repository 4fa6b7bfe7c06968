import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText
import Foundation
import FoundationXML
import Testing

@Suite("HTML reports for branches")
struct PageTests {
  private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

  /// Returns the SVG charts in an HTML report.
  private static func drawings(_ page: String) -> [String] {
    page.matches(of: /<svg[\s\S]*?<\/svg>/).map { String($0.output) }
  }

  @Test("Every chart is valid XML")
  func drawings() {
    let pages = [Self.branch([0.1, 0.5, 0.95]).bytes].map(Self.text)
    for drawing in pages.flatMap(Self.drawings) {
      #expect(XMLParser(data: Data(drawing.utf8)).parse(), "\(drawing.prefix(200))")
    }
  }

  private static func branch(_ shares: [Double]) -> BranchPage {
    BranchPage(
      RunSummary(seed: 1, verdict: .violation), seedCount: 100,
      points: shares.enumerated().map { index, share in
        BranchPoint(
          at: Instant(nanoseconds: Int64(index) * 1_000_000_000), events: 1, runs: 100, failures: Int(share * 100),
          sameFailures: 0)
      })
  }

  @Test(
    "The branch report shows the interval in which the failure became inevitable",
    arguments: [
      (
        [0.0, 0.1, 0.5, 0.95, 1.0],
        "Up to 1\u{A0}s at most 1 of 10 branches fail; from 3\u{A0}s on at least 9 of 10 fail."
      ),
      ([0.0, 0.0], "Up to 1\u{A0}s at most 1 of 10 branches fail."),
      ([1.0, 0.95], "From 0\u{A0}s on at least 9 of 10 fail."),
      ([0.5, 0.4], "No branch point is decisive"),
    ])
  func branchPage(shares: [Double], expectedText: String) {
    #expect(Self.text(Self.branch(shares).bytes).contains(expectedText))
  }
}

@Suite("Charts of measured and expected values")
struct RowsDrawingTests {
  private static func drawing(_ rows: [RowsDrawing.Row]) -> String? {
    RowsDrawing(title: "Shares", note: "A note.", axis: [(0, "0"), (1, "100 %")], band: 0.25...0.75, rows).svg
  }

  @Test(
    "A row has a point for each measured value and a bar for the expected value"
  )
  func rows() throws {
    let svg = try #require(
      Self.drawing([
        (name: "a < b", measured: [(0, "none"), (1, "all")], expected: 1),
        (name: "told", measured: [(0.5, "half"), (7, "beyond")], expected: nil),
      ]))
    let positions = svg.matches(of: /<circle class="point" cx="([0-9.]+)"/).compactMap { Double($0.output.1) }
    let low = positions[0]
    let high = positions[1]
    #expect(positions == [low, high, (low + high) / 2, high])
    #expect(svg.matches(of: /class="median"/).count == 1)
    #expect(svg.matches(of: /class="band"/).count == 1)
    #expect(svg.contains("a &lt; b: none") && svg.contains("A note."))
    #expect(XMLParser(data: Data(svg.utf8)).parse())
  }

  @Test("No chart is rendered without rows")
  func empty() { #expect(Self.drawing([]) == nil) }
}
