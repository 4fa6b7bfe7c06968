import FaultlinePrimitives

/// A line that shows the progress of a run or a sweep. It only builds text: the caller decides when to show the line,
/// and clears the previous one.
package struct ProgressLine: Sendable {
  /// The amount of completed work and the total, measured in virtual time or in runs.
  package enum Done: Sendable {
    case virtual(Nanoseconds, of: Nanoseconds)
    case runs(UInt64, of: UInt64)
  }

  package var done: Done
  package var eventsPerSecond: Double?
  package var seedsPerSecond: Double?
  /// The estimated wall-clock time remaining.
  package var remaining: Nanoseconds?
  /// The number of runs that have failed so far.
  package var failures: UInt64
  package var inconclusive: UInt64 = 0

  package init(
    _ done: Done, eventsPerSecond: Double? = nil, remaining: Nanoseconds? = nil, failures: UInt64 = 0
  ) {
    self.done = done
    self.eventsPerSecond = eventsPerSecond
    self.remaining = remaining
    self.failures = failures
  }

  /// The completed fraction of the work, from 0 to 1.
  package var fraction: Double {
    let (part, whole) =
      switch done {
      case .virtual(let part, let whole): (Double(part.count), Double(whole.count))
      case .runs(let part, let whole): (Double(part), Double(whole))
      }
    return whole > 0 ? min(max(part / whole, 0), 1) : 1
  }

  /// Renders the line in at most `width` columns, without a newline. Drops the least important parts to fit.
  package func text(style: TerminalStyle, width: Int) -> String {
    var parts = [amount]
    if failures > 0 { parts.append("\(HumanFormat.count(failures))\u{A0}failed") }
    if inconclusive > 0 { parts.append("\(HumanFormat.count(inconclusive))\u{A0}inconclusive") }
    if let remaining, fraction < 1 { parts.append("\(HumanFormat.duration(remaining.count)) left") }
    if let seedsPerSecond { parts.append("\(HumanFormat.figure(seedsPerSecond, unit: ""))\u{A0}seeds/s") }
    if let eventsPerSecond { parts.append("\(HumanFormat.rate(eventsPerSecond))\u{A0}events/s") }
    // Rounded down, so that 100 % is shown only when all work is done.
    let percent = TerminalText.right("\(Int(fraction * 100))\u{A0}%", 5)
    func rest() -> String { ([percent] + parts).joined(separator: "  ") }
    // The bar's length depends only on the width. Otherwise it would change with every digit beside it.
    let cells = min(max(width / 4, 8), 32)
    while !parts.isEmpty, 4 + cells + TerminalText.columns(rest()) > width { parts.removeLast() }
    guard 4 + cells + TerminalText.columns(rest()) <= width else {
      return TerminalText.cut(percent, to: max(width, 1))
    }
    var line = TerminalText(style: style, width: width)
    let (full, empty) = bar(cells)
    let tone: Tone = failures > 0 ? .bad : inconclusive > 0 ? .warning : .good
    line.verbatim([StyledText(full, tone), StyledText(empty, .faint), StyledText("  "), StyledText(rest())])
    return String(line.text.dropLast())
  }

  private var amount: String {
    switch done {
    case .virtual(let part, let whole):
      // Shows tenths of a second, because more digits would flicker.
      Self.amount(
        HumanFormat.moment(part.count / 100_000_000 * 100_000_000), of: HumanFormat.moment(whole.count),
        widest: TerminalText.columns(HumanFormat.moment(whole.count)) + 2)
    case .runs(let part, let whole):
      Self.amount(
        HumanFormat.count(part), of: HumanFormat.count(whole, "run"),
        widest: TerminalText.columns(HumanFormat.count(whole)))
    }
  }

  /// Pads the first number to `widest` columns, so that the line does not shift as the number grows.
  private static func amount(_ part: String, of whole: String, widest: Int) -> String {
    TerminalText.right(part, widest) + " of " + whole
  }

  /// Returns the filled and unfilled parts of the progress bar, at a resolution of one eighth of a character.
  private func bar(_ cells: Int) -> (full: String, empty: String) {
    let eighths = Int(fraction * Double(cells * 8))
    let parts: [String] = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"]
    let full = String(repeating: "█", count: eighths / 8) + parts[eighths % 8]
    return (full, String(repeating: "░", count: cells - full.count))
  }
}
