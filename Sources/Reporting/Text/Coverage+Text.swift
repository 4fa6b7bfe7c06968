import FaultlineOutcomes
import FaultlinePrimitives

extension Coverage {
  /// Returns the coverage summary as a single line of JSON, ending in a newline.
  package func line() -> [UInt8] {
    JSONText.document { json in
      json.member("scenario", scenario)
      json.member("first_seed", seeds.lowerBound)
      json.member("last_seed", seeds.upperBound)
      json.member("runs", runs)
      json.member("failures", failures)
      json.member("states", states)
      json.member("singletons", singletons)
      json.member("unseen_mass", encoding: unseenMass)
      json.member("new_states_expected_of_next_run", encoding: expectedNewStates)
      json.member("outlook", outlook.rawValue)
      json.member("curve", encoding: curve)
      json.array("marks", of: marks) { json, mark in
        json.member("name", mark.name)
        json.member("runs", mark.runs)
        json.member("count", mark.count)
        json.member("first_seed", encoding: mark.firstSeed)
      }
    }
  }

  /// Formats the coverage summary for the terminal: the growth in distinct states, an estimate of what more runs
  /// would add, and the counts of rare events.
  package func text(style: TerminalStyle, width: Int) -> String {
    var terminal = TerminalText(style: style, width: width)
    terminal.gap()
    let range = "seeds\u{A0}\(seeds.lowerBound)..\(seeds.upperBound)"
    terminal.line(
      [
        StyledText(scenario, .strong),
        StyledText(
          " reached \(HumanFormat.count(states, "abstract state")) in \(HumanFormat.count(runs, "run")) (\(range))"),
      ])
    if failures > 0 { terminal.line([StyledText("\(HumanFormat.count(failures, "run")) did not pass", .bad)]) }
    terminal.gap()
    drawCurve(&terminal)
    terminal.gap()
    terminal.line([StyledText(sentence)])
    terminal.gap()
    list(&terminal)
    return terminal.text
  }

  private func drawCurve(_ terminal: inout TerminalText) {
    let room = max(10, min(50, terminal.width - 32))
    terminal.verbatim([StyledText(row("runs", "states", "new"), .faint)])
    for point in curve {
      // The bar's length in half columns. The final number of states fills the whole bar.
      let halves = states == 0 ? 0 : Int(point.states * UInt64(2 * room) / states)
      let bar = String(repeating: "━", count: halves / 2) + (halves % 2 == 1 ? "╸" : "")
      let numbers = row(
        HumanFormat.count(point.runs), HumanFormat.count(point.states), HumanFormat.count(point.new))
      terminal.verbatim([StyledText(numbers + "  "), StyledText(bar, .accent)])
    }
  }

  private func row(_ runs: String, _ states: String, _ new: String) -> String {
    TerminalText.right(runs, 9) + TerminalText.right(states, 9) + TerminalText.right(new, 8)
  }

  private var sentence: String {
    let mass = "The unseen mass is \(HumanFormat.percent(100 * unseenMass)) (Good–Turing)"
    let count = HumanFormat.figure(expectedNewStates, unit: "1")
    let next = "the next run is expected to reach \(count) new state\(count == "1" ? "" : "s")"
    let advice =
      switch outlook {
      case .saturated: "More seeds are unlikely to help: change the scenario, its faults or its schedule."
      case .slowing: "More seeds would add little."
      case .growing: "More seeds are worthwhile."
      }
    return "\(mass), and \(next). \(advice)"
  }

  private func list(_ terminal: inout TerminalText) {
    let met = marks.filter { $0.count > 0 }
    let longest = met.map(\.name.count).max() ?? 0
    if !met.isEmpty {
      let head =
        TerminalText.spaces(longest) + TerminalText.right("of runs", 10) + TerminalText.right("times", 13)
        + "  first seed"
      terminal.verbatim([StyledText(head, .faint)])
    }
    for mark in met {
      let name = TerminalText.left(mark.name, longest)
      let share = TerminalText.right(HumanFormat.share(mark.runs, of: runs), 10)
      let count = TerminalText.right(HumanFormat.count(mark.count), 13)
      terminal.verbatim([StyledText(name + share + count + "  " + (mark.firstSeed.map { "\($0)" } ?? ""))])
    }
    let never = marks.filter { $0.count == 0 }.map(\.name)
    guard !never.isEmpty else { return }
    terminal.line([StyledText("never reached: ", .warning), StyledText(never.joined(separator: ", "))], hanging: 4)
  }
}
