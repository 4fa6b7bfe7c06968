import FaultlineConfiguration
import FaultlineEngine
import FaultlineObservability
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineTelemetry
import Testing

@Suite("Run telemetry")
struct RecordingTests {
  private static let text = """
    faultline: 1
    name: recorded
    duration: 10s
    cluster: {nodes: 3, raft: {initial_state: {leader: n1}, check_quorum: false}}
    network: {latency: 2ms}
    disks: {sync: 7ms}
    workload: {clients: 12, rate: 100/s, mix: {put: 50%, get: 50%}, reads: local, keys: 1, start: 1s, stop: 8s}
    expect: [linearizable]
    """
  private static let partition = "[{at: 3s, for: 3s, partition: {isolate: n1}}]"

  private func scenario(_ telemetry: String, faults: String = "[]") throws -> Scenario {
    try ScenarioReader.read(text: Self.text + "\ntelemetry: \(telemetry)\nfaults: \(faults)", file: "s.yaml")
  }

  private func run(_ telemetry: String, faults: String = "[]") throws -> Recording {
    try Run(scenario(telemetry, faults: faults)).perform().recording
  }

  @Test("Telemetry settings are serialized with the scenario and do not change the digest")
  func settings() throws {
    let changed = try scenario(
      """
      {sampler: {parent_based: {root: {by_name: {put: {rate: 5/s}, others: {ratio: 0.5%}}}, local_sampled: always_off}},
        tail: {errors: false}, propagation: {n1: [b3, baggage], c1: none}, baggage: {k: 'v, w'},
        interval: 250ms, series_limit: 2, histograms: exponential}
      """)
    #expect(try ScenarioReader.read(text: ScenarioWriter.yaml(changed), file: "s.yaml") == changed)
    #expect(try Run(changed).perform().digest == Run(scenario("{}"), telemetry: .off).perform().digest)
  }

  @Test(
    "Settings that would have no effect are errors",
    arguments: [
      "{sampler: sometimes}", "{sampler: {by_name: {raft.elect: always_on}}}", "{sampler: {rate: 0/s}}",
      "{propagation: jaeger}",
      "{propagation: {n9: b3}}", "{interval: 100500us}", "{interval: 1ms}",
      "{baggage: {a b: c}}",
    ])
  func bad(telemetry: String) { #expect(throws: ScenarioError.self) { try scenario(telemetry) } }

  @Test("OpenTelemetry's variables become settings, and an unknown value spoils nothing else")
  func environment() throws {
    let variables = [
      "OTEL_TRACES_SAMPLER": "ParentBased_TraceIdRatio", "OTEL_TRACES_SAMPLER_ARG": "1e-3",
      "OTEL_PROPAGATORS": "b3, baggage",
    ]
    var warnings: [String] = []
    func read(_ changes: [String: String]) -> OTelEnvironment {
      OTelEnvironment(variables.merging(changes) { $1 }) { warnings.append($0) }
    }
    let all = ["telemetry.sampler={parent_based: {root: {ratio: 0.1%}}}", "telemetry.propagation=[b3, baggage]"]
    #expect(read([:]).settings() == all)
    #expect(read(variables.mapValues { _ in "" }).settings().isEmpty && warnings.isEmpty)
    #expect(read(["OTEL_PROPAGATORS": "b3,xray,baggage,b3"]).settings() == all)
    #expect(read(["OTEL_TRACES_SAMPLER": "parentbased_jaeger_remote"]).settings() == [all[1]])
    #expect(read(["OTEL_TRACES_SAMPLER_ARG": "nan"]).settings()[0].contains("100%"))
    #expect(read(["OTEL_EXPORTER_OTLP_HEADERS": "a=1,secret,b=2"]).headers().map(\.name) == ["a", "b"])
    #expect(warnings.count == 4 && warnings[0].contains("'xray'") && !warnings[3].contains("secret"))
  }

  // MARK: Spans

  @Test("Propagating contexts in headers gives the same traces as passing them directly")
  func headers() throws {
    let common = "sampler: {parent_based: {root: {ratio: 50%}}}, baggage: {k: v}"
    let direct = try run("{\(common)}").traces
    #expect(direct.spans.contains { $0.key.type == .append && $0.context.extras == .baggage })
    #expect(try run("{\(common), propagation: [baggage, tracecontext]}").traces == direct)
  }

  @Test("A trace breaks at a node that reads another format, while its baggage arrives")
  func mixed() throws {
    let appends = try run("{baggage: {k: v}, propagation: {n2: [b3, baggage]}}").traces.spans
      .filter { $0.key.type == .append && $0.start > .zero + .seconds(1) }
    #expect(
      appends.count > 400
        && appends.allSatisfy { ($0.parent == 0) == ($0.context.process == 1) && $0.context.extras == .baggage })
  }

  @Test("A follower's span lasts until its entries are durable, even if their write has to wait for an earlier one")
  func appends() throws {
    let times = try run("{}").traces.spans.filter { $0.key.type == .append }.map { $0.end - $0.start }
    #expect(times.min() == .milliseconds(7) && times.contains { $0 > .milliseconds(10) })
  }

  @Test("Tail sampling keeps whole traces for each criterion, and no exemplar points to a dropped trace")
  func tail() throws {
    let result = try Run(scenario("{}", faults: Self.partition)).perform()
    let all = result.recording.traces.spans
    func kept(errors: Bool) throws -> [Span] {
      let run = try run("{tail: {errors: \(errors)}}", faults: Self.partition)
      let ids = Set(run.traces.spans.map(\.context.trace))
      #expect(run.traces.spans == all.filter { ids.contains($0.context.trace) })
      #expect(ids.isSuperset(of: run.metrics.series.flatMap(\.histograms).compactMap(\.exemplar?.span.trace)))
      return run.traces.spans.filter { $0.key.type == .operation }
    }
    func times(_ spans: [Span]) -> [Nanoseconds] { spans.map { $0.end - $0.start }.sorted() }
    let operations = all.filter { $0.key.type == .operation }
    let failed = Set(all.filter { $0.status.failure != nil }.map(\.context.trace))
    let sample = try kept(errors: false)
    #expect(sample.contains { $0.key.number == result.explanation?.culprit.number })
    let percent = (operations.count + 99) / 100
    #expect(times(sample).suffix(percent) == times(operations).suffix(percent))
    #expect((percent + 4...4 * percent).contains(sample.count), "about one in a hundred others is kept")
    #expect(
      try kept(errors: true) == operations.filter { failed.contains($0.context.trace) || sample.contains($0) })
  }

  // MARK: Metrics

  private func series(_ metric: Metric, _ process: Int?, in run: Recording) throws -> SampledMetrics.Series {
    try #require(run.metrics.series.first { $0.metric == metric && $0.process == process })
  }

  @Test("Metrics show a partitioned server, and link and disk latencies")
  func values() throws {
    let run = try run("{}", faults: "[{at: 3s, for: 2500ms, partition: {isolate: n3}}]")
    #expect(try series(.faultActive, nil, in: run).values == [0, 0, 0, 1, 1, 1, 1, 0, 0, 0, 0])
    #expect(try series(.raftHasLeader, 2, in: run).values.dropFirst() == [1, 1, 1, 0, 0, 1, 1, 1, 1, 1])
    let leaderless = try series(.raftLeaderless, 2, in: run).values
    #expect(leaderless[5] - leaderless[4] == 1_000_000_000 && (2_000...2_500).contains(leaderless[10] / 1_000_000))
    let syncs = try series(.diskSyncDuration, 1, in: run).histograms[10]
    #expect(syncs.count > 100 && syncs.sum == syncs.count * 7_000_000)
    let trips = try series(.raftPeerRoundTrip, 0, in: run).histograms
    #expect(
      trips[10].count > trips[9].count
        && trips[10].sum - trips[9].sum == (trips[10].count - trips[9].count) * 4_000_000)
  }

  @Test("A partitioned leader has pending proposals, which fail when the partition heals")
  func proposals() throws {
    let run = try run("{}", faults: Self.partition)
    let pending = try series(.raftProposalsPending, 0, in: run).values
    let failed = try #require(run.metrics.series.first { $0.labels == ["superseded"] }).values
    #expect(pending[6] > 0 && failed[6] == 0 && pending[10] == 0 && failed[10] >= pending[6])
  }

  @Test("Series beyond the limit are aggregated into one")
  func limit() throws {
    let (whole, limited) = try (run("{}").metrics.series, run("{series_limit: 1}").metrics.series)
    for metric in [Metric.linkMessages, .diskWrites, .processUp] {
      let sums = [whole, limited].map { $0.filter { $0.metric == metric }.reduce(0) { $0 + $1.values[10] } }
      #expect(
        sums[0] == sums[1] && limited.filter { $0.metric == metric }.map { $0.labels == nil } == [false, true])
    }
  }
}
