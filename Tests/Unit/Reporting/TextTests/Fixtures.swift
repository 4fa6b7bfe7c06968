import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineText

func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

func lines(_ bytes: [UInt8]) -> [String] {
  text(bytes).split(separator: "\n").map(String.init)
}

/// Test data with one of each kind of record.
enum Fixture {
  static func source(_ recording: Recording) -> TelemetrySource {
    TelemetrySource(recording, nodes: 1, scenario: "s", run: "7-ab", version: "1.0.0")
  }

  static func fault() -> FaultRecord {
    var fault = FaultRecord(id: 3, name: "crash leader at 10s", timed: true)
    fault.occurrences = [
      FaultRecord.Occurrence(
        from: Instant(nanoseconds: 10_000_000_000), until: Instant(nanoseconds: 12_000_000_000),
        hosts: [NodeID(1)], branch: 0)
    ]
    fault.effects[FaultRecord.Effect.processesCrashed.rawValue] = 1
    fault.effects[FaultRecord.Effect.recordsLost.rawValue] = 3
    return fault
  }

  /// A measure with one observation.
  static func single(_ name: String, _ value: Double, unit: String) -> Measure {
    Measure(name: name, unit: unit, count: 1, values: Statistic.allCases.map { _ in value })
  }

  static func summary(seed: UInt64 = 7) -> RunSummary {
    var summary = RunSummary(seed: seed, verdict: .pass)
    summary.scenario = "leader-crash"
    summary.version = "1.0.0"
    summary.digest = "0123456789abcdef0123456789abcdef"
    (summary.virtualNS, summary.wallNS, summary.events) = (40_000_000_000, 420_000_000, 241_120)
    summary.replay = "faultline run scenarios/raft/leader-crash.yaml --seed \(seed)"
    summary.description = "The leader loses power for two seconds; the others elect a new one."
    summary.messages.sent = 120_331
    summary.messages.delivered = 119_870
    summary.messages.dropped = 461
    (summary.operations.invoked, summary.operations.ok) = (8_012, 7_890)
    summary.operations.fail = 22
    summary.operations.info = 100
    summary.expectations = [
      .init("safety", .held("no invariant was violated in 241,120 events", Evidence(.nodes, at: [.zero]))),
      .init("recovers within 2s", .held("1.24 s after the last heal", Evidence(.nodes, at: [.zero]))),
      .init("leader_changes at most 3", .held("2", Evidence(.nodes, at: [.zero]))),
    ]
    var nemesis = FaultRecord(id: 4, name: "pause random every 3s..6s", timed: false)
    nemesis.occurrences = [21, 26].map {
      FaultRecord.Occurrence(
        from: Instant(nanoseconds: $0 * 1_000_000_000), until: Instant(nanoseconds: ($0 + 1) * 1_000_000_000),
        hosts: [NodeID(0)], branch: 0)
    }
    nemesis.effects[FaultRecord.Effect.processesPaused.rawValue] = 2
    nemesis.effects[FaultRecord.Effect.inputsDelayed.rawValue] = 1_204
    summary.faults = [fault(), nemesis]
    summary.measures = [
      Measure(
        name: "client_latency", unit: "ns", count: 7_890,
        values: [5_100_000, 4_210_000, 6_130_000, 7_040_000, 31_200_000, 1_201_000_000]),
      Measure(
        name: "election_time", unit: "ns", count: 2,
        values: [241_000_000, 210_000_000, 272_000_000, 272_000_000, 272_000_000, 272_000_000]),
      single("availability", 98.47, unit: "%"), single("leader_changes", 2, unit: "1"),
      single("elections", 3, unit: "1"), single("recovery_time", 1_240_000_000, unit: "ns"),
    ]
    summary.service = (0..<240).map { slice in
      let asked = UInt64(33)
      switch slice {
      case 60..<66: return ServiceSlice(invoked: asked, ok: 3)
      case 66..<68: return ServiceSlice(invoked: asked, ok: 20)
      case 126..<129: return ServiceSlice(invoked: asked, ok: 29)
      default: return ServiceSlice(invoked: asked, ok: asked)
      }
    }
    summary.artifacts = "results/runs/leader-crash/7-01234567"
    return summary
  }

  static func violation(seed: UInt64 = 17) -> RunSummary {
    var summary = summary(seed: seed)
    summary.verdict = .violation
    summary.expectations[0] = .init(
      "safety", .violated("election-safety at 12.437 s on n3"))
    summary.expectations[1] = .init(
      inconclusive: "recovers within 2s", "nothing was invoked after the last heal")
    summary.violations = [
      .init(
        invariant: "election-safety", atNS: 12_437_000_000, node: "n3",
        detail: "n1 and n3 both lead term 5, and only one of them may")
    ]
    return summary
  }

  static func sweep() -> [RunSummary] {
    (UInt64(1)...200).map { seed -> RunSummary in
      var run = seed % 60 == 17 ? violation(seed: seed) : summary(seed: seed)
      if seed == 150 {
        run.verdict = .inconclusive
        run.faults[0].effects = run.faults[0].effects.map { _ in 0 }
      }
      run.measures[0].values[Statistic.p50.index] = 4_000_000 + Double(seed) * 10_000
      run.measures[3] = single("leader_changes", Double(seed % 4), unit: "1")
      return run
    }
  }
}
