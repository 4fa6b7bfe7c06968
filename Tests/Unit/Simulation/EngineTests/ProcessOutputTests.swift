import FaultlineEngine
import FaultlinePrimitives
import Testing

@Suite("The output of processes")
struct ProcessOutputTests {
  @Test("Output beyond the limit keeps its beginning and its end, and says how much is missing")
  func truncation() {
    var output = ProcessOutput(maxBytes: 400)
    var streamed: [String] = []
    for number in 10..<30 {
      output.append("\(number)", of: 0, at: .zero, isHighlighted: false)
      streamed += output.lines(after: streamed.count).map(\.text)
    }
    let notice = "… Output limit exceeded. \(HumanFormat.count(13, "line")) omitted here."
    #expect(output.lines.map(\.text) == ["10", "11", "12", "13", notice, "27", "28", "29"])
    #expect(streamed == (10..<30).map(String.init))
  }
}
