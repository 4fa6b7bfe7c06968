import FaultlineReferenceExperiments
import Foundation
import FoundationXML
import Testing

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
