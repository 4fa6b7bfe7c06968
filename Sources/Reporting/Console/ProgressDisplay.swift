import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineSystem
import FaultlineText
import Foundation
import Synchronization

/// A progress line on standard error that is updated in place, at most ten times per second.
package final class StatusLine: Sendable {
  private struct State {
    var last = ContinuousClock.now
    var isShown = false
  }

  /// Whether the parent process requested machine-readable progress lines, such as `progress: 42` (percent).
  static let isWatched = ProcessInfo.processInfo.environment["FAULTLINE_PROGRESS"] != nil

  let isTerminal: Bool
  /// The minimum interval between updates, or nil if the line is disabled.
  private let interval: Duration?
  private let state = Mutex(State())

  /// Creates a status line. If `logs` is true and standard error is not a terminal, prints a line every 30 seconds.
  package init(isOn: Bool, logs: Bool = false) {
    let isTerminal = isatty(STDERR_FILENO) == 1
    self.isTerminal = isTerminal
    interval = !isOn ? nil : isTerminal || Self.isWatched ? .milliseconds(100) : logs ? .seconds(30) : nil
  }

  package func show(_ text: @autoclosure () -> String) {
    state.withLock { state in
      guard let interval, ContinuousClock.now - state.last >= interval else { return }
      state = State(isShown: isTerminal)
      Terminal.log(styled: isTerminal ? "\r\u{1B}[2K" + text() : text() + "\n")
    }
  }

  /// Prints a message in place of any status line, which its next update draws again below the message.
  package static func interrupt(with message: String) {
    let erase = isatty(STDERR_FILENO) == 1 ? "\r\u{1B}[2K" : ""
    Terminal.log(styled: erase + message.sanitized + "\n")
  }

  /// Clears the line, so that other text can be written in its place.
  package func clear() {
    state.withLock { state in
      if state.isShown { Terminal.log(styled: "\r\u{1B}[2K") }
      state.isShown = false
    }
  }
}

/// Displays the combined progress of runs that may execute in parallel.
package final class ProgressDisplay: Sendable {
  private struct Counts {
    var events: UInt64 = 0
    var runs: UInt64 = 0
    var failures: UInt64 = 0
    var inconclusive: UInt64 = 0
  }

  private let line: StatusLine
  private let total: UInt64
  private let start = ContinuousClock.now
  private let counts = Mutex(Counts())

  /// Creates a display for a total of `runs` runs. `logs` enables periodic output when standard error is not a
  /// terminal.
  package init(isOn: Bool, runs: UInt64, logs: Bool = false) {
    line = StatusLine(isOn: isOn, logs: logs)
    total = runs
  }

  /// Returns a progress callback that updates the display and cancels the run on Ctrl-C.
  package func follow(_ scenario: Scenario) -> (Checkpoint) -> Bool {
    var events: UInt64 = 0
    return { [self] progress in
      let new = progress.events - events
      events = progress.events
      counts.withLock { $0.events += new }
      show(virtual: .virtual(progress.at - .zero, of: scenario.duration))
      return !Interruption.isRequested
    }
  }

  /// Counts a finished run. Pass nil if the command does not report verdicts.
  package func finishRun(_ verdict: Verdict? = nil) {
    counts.withLock { counts in
      counts.runs += 1
      if verdict?.isFailure == true { counts.failures += 1 }
      if verdict == .inconclusive { counts.inconclusive += 1 }
    }
    show()
  }

  package func clear() { line.clear() }

  /// Redraws the progress line. For a single run, shows its virtual time instead of the run count.
  package func show(virtual: ProgressLine.Done? = nil) {
    let counts = counts.withLock { $0 }
    let runs = ProgressLine.Done.runs(counts.runs, of: total)
    line.show(text(total > 1 ? runs : virtual ?? runs, counts))
  }

  private func text(_ done: ProgressLine.Done, _ counts: Counts) -> String {
    var progress = ProgressLine(done, failures: counts.failures)
    progress.inconclusive = counts.inconclusive
    let seconds = (ContinuousClock.now - start) / .seconds(1)
    let fraction = progress.fraction
    if StatusLine.isWatched { return "progress: \(Int(fraction * 100))" }
    if counts.events > 0 {
      progress.eventsPerSecond = Double(counts.events) / seconds
    } else if counts.runs > 0 {
      progress.seedsPerSecond = Double(counts.runs) / seconds
    }
    if counts.runs > 0 || fraction > 0.02 {
      progress.remaining = Nanoseconds(Int64(min(seconds / fraction * (1 - fraction) * 1e9, 9e18)))
    }
    let (style, width) = Terminal.format(of: STDERR_FILENO)
    return progress.text(style: style, width: line.isTerminal ? width - 1 : width)
  }
}

extension ContinuousClock.Instant {
  /// The wall-clock time elapsed since this instant.
  package var elapsed: Nanoseconds { Nanoseconds(Int64((ContinuousClock.now - self) / .nanoseconds(1))) }
}
