import FaultlineEngine
import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineText
import Testing

@Suite("OpenMetrics text")
struct MetricsTests {
  /// Returns the OpenMetrics lines for the series, without the run's labels.
  private func lines(at milliseconds: [Int64], _ series: SampledMetrics.Series...) -> [String] {
    var recording = Recording(processes: ["n1", "a\"b\\c\nd🦀"])
    (recording.metrics.times, recording.metrics.series) = (milliseconds.map { .zero + .milliseconds($0) }, series)
    return TextTests.lines(collected { OpenMetricsText.write(Fixture.source(recording), to: $0) }).map {
      $0.replacing(#",scenario="s",run="7-ab""#, with: "")
    }
  }

  @Test("Samples are grouped by metric and series, and label values are escaped")
  func golden() {
    let lines = lines(
      at: [1_000, 1_500], .init(.raftTerm, process: 1, values: [1, 2]),
      .init(.messagesDropped, labels: ["cut"], values: [0, 3]),
      .init(.raftTerm, process: 0, values: [0, -2]))
    #expect(
      lines == [
        "# TYPE faultline_messages_dropped counter",
        "# HELP faultline_messages_dropped Lost messages.",
        #"faultline_messages_dropped_total{job="faultline",instance="cluster",reason="cut"} 0 946684801"#,
        #"faultline_messages_dropped_total{job="faultline",instance="cluster",reason="cut"} 3 946684801.5"#,
        "# TYPE faultline_raft_term gauge",
        "# HELP faultline_raft_term The current term.",
        #"faultline_raft_term{job="faultline-node",instance="n1"} 0 946684801"#,
        #"faultline_raft_term{job="faultline-node",instance="n1"} -2 946684801.5"#,
        #"faultline_raft_term{job="faultline-client",instance="a\"b\\c\nd🦀"} 1 946684801"#,
        #"faultline_raft_term{job="faultline-client",instance="a\"b\\c\nd🦀"} 2 946684801.5"#,
        "# EOF",
      ])
  }

  @Test("A histogram's buckets are cumulative, end at +Inf and agree with its count")
  func histogram() {
    var histogram = Histogram()
    for value in [Nanoseconds.microseconds(400), .microseconds(500), .milliseconds(3), .seconds(600)] {
      histogram.observe(value)
    }
    let lines = lines(at: [250], .init(.diskSyncDuration, histograms: [histogram]))
    #expect(lines[1] == "# UNIT faultline_disk_sync_duration_seconds seconds")
    #expect(
      lines[3].hasSuffix(#"le="0.0005"} 2 946684800.25"#) && lines[13].contains(#"le="1.0""#)
        && lines[19].contains("+Inf"))
    let values = lines.dropFirst(3).dropLast().map { $0.split(separator: " ")[1] }
    #expect(values.joined(separator: " ") == "2 2 2 3 3 3 3 3 3 3 3 3 3 3 3 3 4 600.0039 4")
  }

  @Test("A file without metrics contains only the EOF marker")
  func end() { #expect(lines(at: []) == ["# EOF"]) }
}
