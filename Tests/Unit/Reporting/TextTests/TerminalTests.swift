import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineTestTraits
import FaultlineText
import Testing

@Suite("Terminal output")
struct TerminalTests {
  /// Strips color escape codes from a string.
  private func bare(_ text: String) -> String { text.replacing(/\u{1B}\[[0-9;]*m/, with: "") }

  private func pages(_ style: TerminalStyle, _ width: Int) -> [String] {
    var hostile = Fixture.violation()
    hostile.scenario = "<script>\"\n\u{1B}[2J🦀"
    hostile.expectations[0].name = String(repeating: "x", count: 100)
    hostile.expectations[1].detail = "漢字 " + String(repeating: "y", count: 90) + "\u{202E}"
    hostile.faults[0].name = "\u{9B}31m"
    hostile.violations[0].detail = "a\tb\u{1B}"
    hostile.measures.append(
      Measure(name: String(repeating: "long_", count: 20), unit: "1", count: 2, values: [1, 1, 1, 1, 1, 2]))
    var bare = Fixture.summary()
    bare.expectations = []
    bare.measures = []
    bare.faults = []
    bare.service = []
    bare.operations = .init()
    bare.artifacts = nil
    let runs = [Fixture.summary(), Fixture.violation(), hostile, bare]
    return runs.map { SummaryText.text($0, style: style, width: width) }
      + [Fixture.sweep(), runs, [], [bare]].map { SummaryText.sweepText($0, style: style, width: width) }
  }

  @Test(
    "No line is wider than the terminal, except commands and paths", .slow, arguments: [40, 59, 60, 80, 200])
  func widths(width: Int) {
    for page in pages(.plain, width) {
      for line in page.split(separator: "\n") {
        guard !line.contains("faultline run"), !line.contains("results/runs") else { continue }
        // The two wide characters of the fixtures count twice.
        let wide = line.count { "🦀漢字".contains($0) }
        #expect(line.count + wide <= width, "\(line)")
      }
    }
  }

  @Test("Plain text has no escape codes, and colored text has only color codes", arguments: [40, 80])
  func escapes(width: Int) {
    for (plain, colored) in zip(pages(.plain, width), pages(.color, width)) {
      #expect(!plain.utf8.contains(0x1B))
      #expect(!plain.unicodeScalars.contains { "\u{9B}\u{202E}\t\r".unicodeScalars.contains($0) })
      #expect(bare(colored) == plain)
      #expect(plain.contains("sweep executed no runs") || colored != plain)
    }
  }

  @Test("Commands and paths are not wrapped in a narrow terminal")
  func copying() {
    let page = SummaryText.text(Fixture.summary(), style: .plain, width: 40)
    #expect(page.contains("    faultline run scenarios/raft/leader-crash.yaml --seed 7\n"))
    #expect(page.contains("    results/runs/leader-crash/7-01234567\n"))
  }

  @Test("The text summary of a run that passed is laid out for 80 columns")
  func passed() {
    #expect(
      SummaryText.text(
        Fixture.summary(), showsMeasures: false, advice: [("next", "more")], style: .plain, width: 80)
          == """

            ✓ leader-crash passed (3 checks). Seed 7.
              The leader loses power for two seconds; the others elect a new one.

            ✓ safety                    no invariant was violated in 241,120 events
            ✓ recovers within 2s        1.24 s after the last heal
            ✓ leader_changes at most 3  2

            availability    █████████████▅▁▆████████████▇▇████████████████████████  98.5 %
                                         ╰──╯           ╰╯     ╰╯
                            0 s                                               40 s
                            7,890 of 8,012 operations succeeded, 22 failed, 100 unknown.

            ↯ crash leader at 10s — 1 process crashed, 3 unsynced records lost
            ↯ pause random every 3s..6s 2× — 2 processes paused, 1,204 inputs delayed

            digest          0123456789abcdef0123456789abcdef
            files           results/runs/leader-crash/7-01234567
            replay          faultline run scenarios/raft/leader-crash.yaml --seed 7
            next            more

          """)
  }

  @Test("Other measures come on request")
  func measures() {
    let page = SummaryText.text(Fixture.summary(), showsMeasures: true, style: .plain, width: 80)
    #expect(page.contains("  messages        120,331 sent · 119,870 delivered · 461 dropped\n"))
    #expect(page.contains("  client latency    4.21 ms  6.13 ms  7.04 ms  31.2 ms  1.20 s\n"))
  }

  @Test("A failure says what happened, and on the next line why")
  func failure() {
    let lines = SummaryText.text(Fixture.violation(), style: .plain, width: 120).split(separator: "\n")
    #expect(lines[0] == "  ✗ leader-crash failed: election-safety violated at 12.437 s on n3:")
    #expect(lines[1].hasPrefix("    n1 and n3 both lead term 5"))
  }

  @Test("The first sentence states the verdict and its reason")
  func sentences() {
    #expect(Fixture.summary().sentence == "passed (3\u{A0}checks)")
    #expect(
      Fixture.violation().sentence
        == "failed: election-safety violated at 12.437\u{A0}s on n3: n1 and n3 both lead term 5, and only one of them may"
    )

    var missed = Fixture.summary()
    missed.verdict = .violation
    missed.expectations[1] = Finding(missed.expectations[1].name, .violated(missed.expectations[1].detail))
    missed.expectations[1].detail = "2.40 s after the last heal."
    missed.expectations[2] = Finding(missed.expectations[2].name, .violated(missed.expectations[2].detail))
    #expect(missed.sentence == "failed: recovers within 2s violated: 2.40 s after the last heal (and 1 more)")

    var idle = Fixture.summary()
    idle.verdict = .inconclusive
    idle.faults[0].effects = idle.faults[0].effects.map { _ in 0 }
    idle.faults[0].withoutTarget = 1
    #expect(idle.sentence == "is inconclusive: “crash leader at 10s” had no effect")
    #expect(idle.faults[0].inWords == "no effect, once without a target")

    var unread = idle
    unread.faults[0].withoutTarget = 0
    unread.faults[0].effects[FaultRecord.Effect.clocksChanged.rawValue] = 1
    #expect(unread.sentence.hasSuffix("had no effect: no program read the clock that it changed"))
    #expect(unread.faults[0].inWords == "no effect, 1\u{A0}clock changed but never read")

    var spared = idle
    spared.faults[0] = FaultRecord(id: 3, name: "wipe n1 at 10s", timed: true)
    spared.faults[0].effects[FaultRecord.Effect.processesCrashed.rawValue] = 1
    spared.faults[0].effects[FaultRecord.Effect.recordsSpared.rawValue] = 60
    spared.faults[0].effects[FaultRecord.Effect.disksSpared.rawValue] = 1
    #expect(
      spared.sentence.hasSuffix(
        "the disk budget kept “wipe n1 at 10s” from harming 1\u{A0}disk; 'disks.budget: unlimited' removes this limit"
      ))
    #expect(
      spared.faults[0].inWords
        == "1\u{A0}process crashed, 60\u{A0}records spared, 1\u{A0}disk spared by the disk budget ('disks.budget: unlimited' removes this limit)"
    )

    var strayed = Fixture.summary()
    strayed.verdict = .nondeterminism
    strayed.otherDigest = "ff"
    #expect(strayed.sentence.hasSuffix("first 0123456789abcdef0123456789abcdef, then ff"))
    strayed.nondeterminismReason = "n1 was preempted"
    #expect(strayed.sentence.hasSuffix("then ff, because n1 was preempted"))
  }

  @Test("A sweep summary counts verdicts, shows the first failures and counts the others")
  func sweep() {
    let page = SummaryText.sweepText(Fixture.sweep(), style: .plain, width: 80, listed: 2)
    #expect(page.contains("✗ leader-crash failed in 4 of 200 runs."))
    #expect(page.contains("195 passed · 1 inconclusive · 4 failed"))
    #expect(page.contains("✗ leader-crash, seed 17 failed: election-safety violated"))
    #expect(page.hasSuffix("\n  ✗ leader-crash failed in 4 of 200 runs.\n"), "what failed stands last")
    #expect(page.contains("    faultline run scenarios/raft/leader-crash.yaml --seed 77\n"))
    #expect(!page.contains("seed 137"))
    #expect(page.contains("… and 3 more."))
  }

  /// Returns one run summary per verdict, each from a different file with the same scenario.
  private func scenarios(_ verdicts: [Verdict]) -> [RunSummary] {
    verdicts.enumerated().map { index, verdict in
      var run = verdict == .violation ? Fixture.violation() : Fixture.summary()
      run.verdict = verdict
      run.file = "\(index).yaml"
      return run
    }
  }

  @Test("With several scenarios the last line counts failed scenarios, not failed runs")
  func severalScenarios() {
    func last(_ verdicts: [Verdict], inconclusiveReasons: [String] = []) -> Substring {
      let text = SummaryText.sweepText(
        scenarios(verdicts), inconclusiveReasons: inconclusiveReasons, style: .plain, width: 80)
      return text.split(separator: "\n").last!.drop { $0 == " " }
    }
    #expect(last([.pass, .violation, .pass]) == "✗ 1 of 3 scenarios failed.")
    #expect(last([.violation, .inconclusive, .pass]) == "✗ 1 of 3 scenarios failed, and 1 ended inconclusive.")
    #expect(last([.inconclusive, .pass]) == "? 1 of 2 scenarios ended inconclusive.")
    #expect(last([.pass, .pass]) == "✓ All 2 scenarios passed.")
    #expect(
      last([.pass, .pass], inconclusiveReasons: ["x"]).hasPrefix(
        "? All 2 scenarios passed, but the result is inconclusive"))
  }

  @Test("A scenario that passed takes one line and is not listed among the failures")
  func brief() {
    let line = SummaryText.scenarioText([Fixture.summary()], style: .plain, width: 80)
    #expect(line == "  ✓ leader-crash passed (3 checks)\n")
    #expect(
      SummaryText.scenarioText(Fixture.sweep(), style: .plain, width: 80)
        == "  ✗ leader-crash failed in 4 of 200 runs\n")
    #expect(SummaryText.failuresText([Fixture.summary()], style: .plain, width: 80).isEmpty)
    let failure = SummaryText.failuresText(scenarios([.pass, .violation]), style: .plain, width: 80)
    #expect(failure.contains("✗ leader-crash, seed 17 failed") && failure.contains("--seed 17\n"))
  }

  @Test(
    "Durations have three significant digits and round up into the next unit",
    arguments: [
      (Int64(0), "0 ns"), (850, "850 ns"), (12_400, "12.4 µs"), (999_499, "999 µs"), (999_500, "1.00 ms"),
      (12_400_000, "12.4 ms"), (9_999_000, "10.0 ms"), (1_201_000_000, "1.20 s"), (59_949_999_999, "59.9 s"),
      (59_950_000_000, "1 min 00 s"), (125_000_000_000, "2 min 05 s"), (12_000_000_000_000, "3 h 20 min"),
      (90_000_000_000_000, "1 d 01 h"), (-1_500_000, "−1.50 ms"),
    ])
  func durations(nanoseconds: Int64, written: String) {
    #expect(HumanFormat.duration(nanoseconds).replacing("\u{A0}", with: " ") == written)
  }

  @Test("Percentages are never rounded up to 100 % or down to 0 %")
  func shares() {
    func share(_ part: UInt64, _ whole: UInt64) -> String {
      HumanFormat.share(part, of: whole).replacing("\u{A0}", with: " ")
    }
    #expect(share(10, 10) == "100 %")
    #expect(share(0, 10) == "0 %")
    #expect(share(9_999, 10_000) == "99.99 %")
    #expect(share(999_999, 1_000_000) == ">99.99 %")
    #expect(share(1, 1_000_000) == "<0.01 %")
    #expect(share(984, 1_000) == "98.4 %")
    #expect(share(1, 3) == "33.3 %")
  }

  @Test("Figures are shown in the unit of their measure")
  func figures() {
    func figure(_ value: Double, _ unit: String) -> String {
      HumanFormat.figure(value, unit: unit).replacing("\u{A0}", with: " ")
    }
    #expect(figure(4_210_000, "ns") == "4.21 ms")
    #expect(figure(98.4, "%") == "98.4 %")
    #expect(figure(1_234, "1") == "1,234")
    #expect(figure(2.5, "1") == "2.50")
    #expect(figure(.nan, "ns") == "–")
  }

  @Test("A progress line never exceeds the terminal width", arguments: 1...120)
  func progress(width: Int) {
    for part in stride(from: Int64(0), through: 40_000, by: 1_237) {
      let line = ProgressLine(
        .virtual(.milliseconds(part), of: .seconds(40)), eventsPerSecond: 1.2e6, remaining: .seconds(73),
        failures: 2)
      #expect(line.text(style: .plain, width: width).count <= width)
    }
  }

  @Test("A progress line shows a bar, the percentage, the amount, the time left and the speed")
  func progressParts() {
    let run = ProgressLine(
      .virtual(.milliseconds(13_320), of: .seconds(40)), eventsPerSecond: 1.2e6, remaining: .seconds(3))
    #expect(
      run.text(style: .plain, width: 100)
        == "  ████████▎░░░░░░░░░░░░░░░░   33 %  13.3 s of 40 s  3.00 s left  1.20 M events/s")
    let sweep = ProgressLine(.runs(1_000, of: 1_000), remaining: .seconds(3), failures: 1)
    #expect(sweep.text(style: .plain, width: 60) == "  ███████████████  100 %  1,000 of 1,000 runs  1 failed")
    var doubtful = ProgressLine(.runs(10, of: 10))
    doubtful.inconclusive = 7
    #expect(doubtful.text(style: .plain, width: 60) == "  ███████████████  100 %  10 of 10 runs  7 inconclusive")
    #expect(ProgressLine(.runs(0, of: 0)).fraction == 1)
  }

  @Test(
    "A command read from a file is accepted only if it is a single `faultline` command",
    arguments: [
      ("./faultline run a.yaml --seed 2", true), ("/opt/fault\\'s/faultline run a.yaml", true),
      ("'/my tools/faultline' run 'a b.yaml' --set 'x=[1, 2]'", true), ("faultline", false),
      ("rm -rf a", false), ("./faultline run a; rm b", false), ("./faultline run $(rm b)", false),
      ("/tmp/evil ./faultline run", false), ("./faultline run 'a", false), ("./faultline\nrm b", false),
      ("", false),
    ])
  func commands(text: String, isOwn: Bool) { #expect(text.asOwnCommand == (isOwn ? text : nil)) }
}
