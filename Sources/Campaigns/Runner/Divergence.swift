import FaultlineConsole
import FaultlinePrimitives
import FaultlineRun
import FaultlineSystem
import FaultlineText
import Foundation

/// Locates the first difference between two processes that make the same run. Each process has its own hash seeds,
/// which exposes results that depend on the order of a hash table.
package enum Divergence {
  private static let attempts = 5

  /// Finds the first difference between two repetitions of a nondeterministic run, and prints it.
  static func report(of run: PlannedRun, settings: [String], after event: UInt64) throws {
    let divergence = try divergence(of: run, settings: settings, after: event)
    if Interruption.isRequested { throw Run.Interrupted() }
    let found =
      divergence.map { "two processes diverge here (lines end with the run and process digests).\n\($0)" }
      ?? "the divergence did not reproduce in \(attempts) pairs of processes.\n"
    Terminal.log("\(run.file.scenario.name), seed \(run.seed): \(found)")
  }

  /// Repeats a run in pairs of processes until a pair diverges. Returns nil if no pair diverges.
  ///
  /// - Parameter event: the number of the last event at which earlier repetitions were known to match.
  /// - Returns: the last common lines of the two processes, and the lines that differ.
  private static func divergence(of run: PlannedRun, settings: [String], after event: UInt64) throws -> String? {
    var start = event
    for _ in 0..<attempts {
      let arguments =
        ["--seed", "\(run.seed)", "--events-after", "\(start)"] + settings.flatMap { ["--set", $0] }
        + ["--", run.file.path]
      let pair = (try ChildProcess.secondProcess(arguments), try ChildProcess.secondProcess(arguments))
      defer {
        pair.0.end()
        pair.1.end()
      }
      // The first line has the digest at the event where the log begins. If it differs, this pair differed earlier, and
      // the next attempt logs the whole run.
      guard pair.0.nextLine() == pair.1.nextLine() else {
        start = 0
        continue
      }
      var common: [String] = []
      while true {
        let first = pair.0.nextLine()
        let second = pair.1.nextLine()
        guard first == second else {
          let lines = Self.differingText(from: (first, second), of: pair)
          return common.map { "    both  \($0.prefix(Self.maxLineLength))\n" }.joined() + Self.text(of: lines)
        }
        guard let first else { break }
        common.append(first)
        if common.count > 4 { common.removeFirst() }
      }
    }
    return nil
  }

  private static let maxLineLength = 200

  /// Searches the log of the diverging event for the first line whose text differs between the two processes,
  /// ignoring digests. Returns both versions of that line, or `start` if there is none. Digests are ignored because
  /// they end every line of the event, so even lines unrelated to the cause differ in them.
  private static func differingText(from start: (String?, String?), of pair: (ChildProcess, ChildProcess))
    -> (String?, String?)
  {
    func text(_ line: String?) -> String? { line?.replacing(#/  \[[0-9a-f ]{33}\]$/#, with: "") }
    func event(_ line: String?) -> Substring? { line?.firstMatch(of: /#[0-9]+/)?.output }
    var lines = start
    while lines.0 != nil, event(lines.0) == event(start.0) || event(lines.1) == event(start.0) {
      guard text(lines.0) == text(lines.1) else { return lines }
      lines = (pair.0.nextLine(), pair.1.nextLine())
    }
    return start
  }

  /// Formats two differing lines. For a long line, shows only the beginning and the part around the first
  /// difference.
  private static func text(of lines: (String?, String?)) -> String {
    let first = lines.0 ?? "the run is over"
    let second = lines.1 ?? "the run is over"
    let common = zip(first, second).prefix { $0 == $1 }.count
    func cut(_ line: String) -> String {
      guard common > maxLineLength else { return String(line.prefix(2 * maxLineLength)) }
      return line.prefix(maxLineLength / 2) + " … " + line.dropFirst(common - 40).prefix(maxLineLength)
    }
    return "   first  \(cut(first))\n  second  \(cut(second))\n"
  }

  /// Prints the run's digest after `event`, and then a line for each entry of the event log that follows.
  package static func printEvents(of run: PlannedRun, after event: UInt64) throws {
    // Progress is reported at every checkpoint, and therefore at this event.
    var before = "nothing"
    var isPrinted = false
    _ = try Run(run.file.scenario, seed: run.seed, telemetry: .off).perform(
      progress: { progress in
        if progress.events <= event { before = progress.digest.hexadecimal }
        return !Interruption.isRequested
      },
      log: { entries in
        var text = ""
        for entry in entries where entry.event > event {
          if !isPrinted { text += before + "\n" }
          isPrinted = true
          text += LogText.line(entry, digests: entry.digests != (0, 0))
        }
        try? Terminal.print(text)
      })
  }
}

extension ChildProcess {
  /// Starts `faultline twin` with the given arguments.
  fileprivate static func secondProcess(_ arguments: [String]) throws -> ChildProcess {
    do {
      return try ChildProcess(
        [Invocation.executable.path, "twin"] + arguments, environment: ["SWIFT_DETERMINISTIC_HASHING": nil])
    } catch {
      throw CommandError(.internalError, "--twice: cannot start a second process: \(error)")
    }
  }

  /// Reads the next line of the child's output. Returns nil at end of file or after Ctrl-C.
  fileprivate func nextLine() -> String? {
    if case .text(let line) = line(isInterrupted: { Interruption.isRequested }) { line } else { nil }
  }
}
