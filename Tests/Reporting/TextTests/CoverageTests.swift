import FaultlineOutcomes
import FaultlineText
import Testing

@Suite("Coverage reports")
struct CoverageTextTests {
  /// Four runs that reach 100 states, 320 times in all. Four states are reached by only one run each.
  static let coverage: Coverage = {
    var coverage = Coverage(scenario: "nemesis", seeds: 1...4)
    let states: [[UInt64]] = [
      Array(0..<50), Array(0..<75), Array(0..<98), Array(1..<96) + [98, 99],
    ]
    for (index, states) in states.enumerated() {
      let marks = [("election_won", index == 0 ? 1_231 : 1), ("split_vote", index == 2 ? 1 : 0), ("sync_lost", 0)]
      coverage.add(
        states: states, marks: marks.map { MarkCount(name: $0.0, count: UInt64($0.1)) }, seed: UInt64(index + 1))
    }
    coverage.failures = 1
    return coverage
  }()

  @Test("The text shows the curve, an estimate for further runs and the rare events")
  func text() {
    let bar = { String(repeating: "━", count: $0) }
    #expect(
      Self.coverage.text(style: .plain, width: 100) == """

          nemesis reached 100 abstract states in 4 runs (seeds 1..4)
          1 run did not pass

               runs   states     new
                  1       50      50  \(bar(25))
                  2       75      25  \(bar(37))╸
                  4      100      25  \(bar(50))

          The unseen mass is 1.3 % (Good–Turing), and the next run is expected to reach 1 new state. More
          seeds are worthwhile.

                         of runs        times  first seed
          election_won     100 %        1,234  1
          split_vote      25.0 %            1  3
          never reached: sync_lost

        """)
  }

  @Test("The JSON form is one line with the same data")
  func json() {
    #expect(
      String(decoding: Self.coverage.line(), as: UTF8.self) == """
        {"scenario":"nemesis","first_seed":1,"last_seed":4,"runs":4,"failures":1,"states":100,"singletons":4,\
        "unseen_mass":0.0125,"new_states_expected_of_next_run":1.0,"outlook":"growing",\
        "curve":[{"runs":1,"states":50,"new":50},{"runs":2,"states":75,"new":25},{"runs":4,"states":100,"new":25}],\
        "marks":[{"name":"election_won","runs":4,"count":1234,"first_seed":1},\
        {"name":"split_vote","runs":1,"count":1,"first_seed":3},\
        {"name":"sync_lost","runs":0,"count":0,"first_seed":null}]}

        """)
  }
}
