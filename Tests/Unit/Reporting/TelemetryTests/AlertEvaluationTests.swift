import FaultlineEngine
import FaultlineObservability
import FaultlinePrimitives
import FaultlineText
import Testing

@Suite("Alert evaluation")
struct AlertEvaluationTests {
  @Test("Selectors in an expression are distinguished from functions, labels, keywords, strings and comments")
  func selectors() {
    let source = #"""
      SUM BY (job) (rate(a_total{x="[5m] } #", y!~'b'}[1h30m])) # c[5m]
        > bool on(job) group_left(z) :d:e offset 1m * 1e-3 or label_replace({__name__="f"}, "g", "", "", "") unless Inf
      """#
    let expression = RuleExpression(source, shortenedBy: 60)
    #expect(expression.selectors.map(\.text) == [#"a_total{x="[5m] } #",y!~'b'}"#, ":d:e", #"{__name__="f"}"#])
    #expect(expression.windows == [.seconds(90)] && expression.lookback == .seconds(91))
    #expect(RuleExpression("f(a[15m:1m]) > 5", shortenedBy: 60).text == "f ( a [ 15000ms : 1000ms ] ) > 5")
  }

  /// Faults are active from 10 s to 20 s, and from 40 s to 50 s. The rule has a window of 5 s and waits for 3 s.
  private func evaluate(firing seconds: ClosedRange<Int64>, alsoWithoutFaults: Bool = false) throws -> RunAlerts {
    var recording = Recording(processes: [])
    var fault = FaultRecord(id: 1, name: "crash", timed: false)
    fault.effects[FaultRecord.Effect.processesCrashed.rawValue] = 2
    fault.occurrences = [10, 40].map {
      .init(from: .zero + .seconds($0), until: .zero + .seconds($0 + 10), hosts: [], branch: 0)
    }
    recording.faults = [fault]
    var evaluation = RuleEngine.Evaluation()
    let from = seconds.lowerBound * 1_000_000_000
    let until = seconds.upperBound * 1_000_000_000
    evaluation.firings = [(0, FiringAlert(name: "A", instance: nil, from: from, until: until))]
    let rules = try RuleSet("groups: [{rules: [{alert: A, expr: 'rate(a[5s])', for: 3s}]}]", file: "rules.yml")
    return try RunAlerts(recording, until: .zero + .seconds(60), evaluation, rules, every: .seconds(1)) { _ in
      alsoWithoutFaults ? evaluation : .init()
    }
  }

  @Test(
    "An alert belongs to a fault if its condition began during the fault or soon after", arguments: [13, 23, 31])
  func caught(second: Int64) throws {
    let run = try evaluate(firing: second...35)
    #expect(
      run.incidents[0].delays == [0: (second - 10) * 1_000_000_000] && run.incidents[1].isMissed
        && run.falseAlerts.isEmpty)
  }

  @Test(
    "An alert is a false positive if it matches no fault or also fires without faults",
    arguments: [(12, false), (32, false), (15, true)])
  func isFalse(second: Int64, alsoWithoutFaults: Bool) throws {
    let run = try evaluate(firing: second...60, alsoWithoutFaults: alsoWithoutFaults)
    #expect(run.falseAlerts == [0] && run.incidents.map(\.isMissed) == [true, true])
  }

  @Test("An incident is covered if an earlier incident's alert fires throughout it")
  func covered() throws {
    #expect(try evaluate(firing: 15...50).incidents[1].isCovered)
    #expect(try evaluate(firing: 15...45).incidents[1].isMissed)
  }
}
