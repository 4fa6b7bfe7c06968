import FaultlineEngine
import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineTestTraits
import FaultlineText
import Testing

@Suite("OTLP/JSON lines")
struct TraceTests {
  private var recording = Recording(processes: ["n1", "<script>\"\n🦀", "idle"])
  private var lines: [String] { TextTests.lines(collected { OTLPTrace.write(Fixture.source(recording), to: $0) }) }

  private mutating func add(
    _ id: UInt64, parent: UInt64 = 0, process: Int = 0, _ status: SpanStatus, _ notes: Traces.Note...
  ) {
    let context = TraceContext(trace: TraceID(high: 0xAB, low: 1), span: id, process: process)
    var span = Span(SpanKey(.apply, 5), context, parent: parent, start: .zero)
    (span.end, span.status) = (.zero + .milliseconds(1), status)
    recording.traces.spans.append(span)
    for note in notes { recording.traces.add(note, to: context) }
  }

  private func resources() throws -> [JSONValue] {
    try lines.flatMap { try JSONReader.read($0)["resourceSpans"]!.elements }
  }
  private func spans() throws -> [[JSONValue]] {
    try resources().map { $0["scopeSpans"]!.elements[0]["spans"]!.elements }
  }

  @Test("A span is written as OTLP/JSON specifies")
  mutating func golden() {
    add(2, parent: 1, .error("lost"), .attribute("ok", .flag(true)))
    let parts = [
      #"{"resourceSpans":[{"resource":{"attributes":["#,
      #"{"key":"service.name","value":{"stringValue":"faultline-node"}},"#,
      #"{"key":"service.instance.id","value":{"stringValue":"n1"}},"#,
      #"{"key":"faultline.scenario","value":{"stringValue":"s"}},"#,
      #"{"key":"faultline.run","value":{"stringValue":"7-ab"}}]},"#,
      #""scopeSpans":[{"scope":{"name":"faultline","version":"1.0.0"},"spans":["#,
      #"{"traceId":"00000000000000ab0000000000000001","spanId":"0000000000000002","#,
      #""parentSpanId":"0000000000000001","name":"raft.apply","kind":1,"#,
      #""startTimeUnixNano":"946684800000000000","endTimeUnixNano":"946684800001000000","#,
      #""attributes":[{"key":"raft.index","value":{"intValue":"5"}},"#,
      #"{"key":"error.type","value":{"stringValue":"lost"}},"#,
      #"{"key":"ok","value":{"boolValue":true}}],"status":{"message":"lost","code":2}}]}]}]}"#,
    ]
    #expect(lines == [parts.joined()])
  }

  @Test("A span still open at the end of the run has no error; one interrupted by a crash has an exception")
  mutating func cutOff() throws {
    add(1, .unfinished)
    add(2, parent: 1, .exception("crashed"))
    let spans = try spans()[0]
    #expect(spans[0]["parentSpanId"] == nil && spans[0]["status"] == nil)
    #expect(spans[0]["attributes"]?.elements.last?["key"]?.string == "faultline.unfinished")
    #expect(spans[1]["events"]?.elements.first?["name"]?.string == "exception")
  }

  @Test("If a span has two attributes with the same name, the later one is kept")
  mutating func repeatedAttribute() throws {
    add(1, .ok, .attribute("a", .integer(1)), .attribute("b", .integer(2)), .attribute("a", .integer(3)))
    let attributes = try spans()[0][0]["attributes"]!.elements.dropFirst()
    #expect(attributes.map { $0["key"]?.string } == ["b", "a"])
    #expect(attributes.map { $0["value"]?["intValue"]?.string } == ["2", "3"])
  }

  @Test("A line has at most 512 spans of one process, and no span is missing", .slow)
  mutating func manySpans() throws {
    #expect(lines.isEmpty)
    for id in 1...UInt64(1_500) { add(id, process: Int(id % 2), .ok, .attribute("text", .text("\u{1B}\"\\"))) }
    let spans = try spans()
    #expect(spans.map(\.count) == [512, 238, 512, 238] && Set(spans.joined().map { $0["spanId"] }).count == 1_500)
    let names = try resources().map { $0["resource"]!["attributes"]!.elements[1]["value"]!["stringValue"]!.string }
    #expect(names == ["n1", "n1", "<script>\"\n🦀", "<script>\"\n🦀"])
  }
}
