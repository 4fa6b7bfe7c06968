import FaultlineTelemetry
import Testing

/// Covers the propagation cases that the Python SDK in Tests/System/oracles cannot represent.
@Suite("Propagators")
struct PropagatorTests {
  private static let ids = "0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331"
  private static let other = "00000000000000000000000000000001-0000000000000002"

  private func convert(_ from: [Propagator], _ to: [Propagator], _ headers: Headers) -> [String] {
    to.inject(from.extract(headers)).map { "\($0.name): \($0.value)" }
  }

  @Test(
    "B3 propagates a deferred decision, the debug flag, and a decision without IDs",
    arguments: [ids, ids + "-d", "0", "1", "d"])
  func decisions(header: String) {
    let several = [Propagator.b3Multi].inject([Propagator.b3].extract([("B3", header)]))
    #expect(convert([.b3], [.b3], several) == ["b3: \(header)"])
    #expect(several.contains { $0.name == "x-b3-flags" } == header.hasSuffix("d"))
  }

  @Test("The single B3 header takes precedence unless it is malformed")
  func precedence() {
    let several = [Propagator.b3Multi].inject([Propagator.b3].extract([("b3", Self.other)]))
    #expect(convert([.b3Multi], [.b3], several + [("b3", Self.ids)]) == ["b3: \(Self.ids)"])
    #expect(convert([.b3Multi], [.b3], several + [("b3", "x")]) == ["b3: \(Self.other)"])
  }

  @Test("In a composite the last valid format wins")
  func composite() {
    let parent = ("traceparent", "00-\(Self.ids)-01")
    #expect(convert([.traceContext, .b3], [.b3], [parent, ("b3", Self.other + "-0")]) == ["b3: \(Self.other)-0"])
    #expect(convert([.b3, .traceContext], [.b3], [parent, ("b3", Self.other + "-0")]) == ["b3: \(Self.ids)-1"])
    #expect(convert([.traceContext, .b3], [.b3], [parent, ("b3", "-")]) == ["b3: \(Self.ids)-1"])
  }

  @Test("Repeated tracestate headers are joined, a repeated traceparent is invalid, and unknown flags are cleared")
  func repeated() {
    let headers = [("traceparent", "00-\(Self.ids)-ff"), ("tracestate", "a=1"), ("TraceState", "2b=2")]
    #expect(
      convert([.traceContext], [.traceContext], headers) == [
        "traceparent: 00-\(Self.ids)-03", "tracestate: a=1,2b=2",
      ])
    #expect(convert([.traceContext], [.traceContext], headers + [headers[0]]).isEmpty)
  }

  @Test("Baggage keeps properties, and drops whole members beyond its limits")
  func baggage() {
    #expect(
      convert([.baggage], [.baggage], [("baggage", "a = x%2cy ; p ;q= 1"), ("baggage", "b=")]) == [
        "baggage: a=x%2Cy;p;q=1,b="
      ])
    let many = (1...200).map { "k\($0)=v" }
    #expect(
      convert([.baggage], [.baggage], many.map { ("baggage", $0) }) == [
        "baggage: " + many.prefix(180).joined(separator: ",")
      ])
  }
}
