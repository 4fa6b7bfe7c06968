import FaultlineSystem
import FaultlineText
import Foundation
import Synchronization

/// Writes to standard output and standard error, and detects terminal width and color support.
package enum Terminal {
  /// Returns the text style and column count for a file descriptor. The width comes from the terminal, then from
  /// `COLUMNS`, and defaults to 100.
  package static func format(of descriptor: Int32) -> (style: TerminalStyle, width: Int) {
    let environment = ProcessInfo.processInfo.environment
    let wantsNone = environment["NO_COLOR"].map { !$0.isEmpty } ?? false || environment["TERM"] == "dumb"
    let style: TerminalStyle = isatty(descriptor) == 1 && !wantsNone ? .color : .plain
    var size = winsize()
    if ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 { return (style, Int(size.ws_col)) }
    return (style, environment["COLUMNS"].flatMap { Int($0) }.flatMap { $0 >= 40 ? $0 : nil } ?? 100)
  }

  package static func print(_ text: String) throws { try print(styled: plain(text)) }

  /// Prints text that may contain ANSI escape codes. The caller must sanitize any untrusted parts, as
  /// `TerminalText` does.
  package static func print(styled text: String) throws {
    try write(raw: Array(WorkflowCommands.escaped(inText: text).utf8))
  }

  /// Writes JSON to standard output.
  package static func write(_ json: [UInt8]) throws { try write(raw: WorkflowCommands.escaped(inJSON: json)) }

  /// Writes bytes to standard output without escaping them.
  ///
  /// - Throws: `CommandError` if standard output is closed or full.
  package static func write(raw bytes: [UInt8]) throws {
    do {
      try FileHandle.standardOutput.write(contentsOf: Data(bytes))
    } catch {
      throw CommandError(.inputOutput, "cannot write to standard output")
    }
  }

  package static func log(_ text: String) { log(styled: plain(text)) }

  /// Writes text that may contain ANSI escape codes to standard error. The caller must sanitize any untrusted
  /// parts.
  package static func log(styled text: String) {
    try? FileHandle.standardError.write(contentsOf: Data(WorkflowCommands.escaped(inText: text).utf8))
  }

  /// No-break spaces only serve the wrapping of lines. In the output, they would make `grep "8 runs"` miss.
  private static func plain(_ text: String) -> String { text.sanitized.replacing("\u{A0}", with: " ") }

  private static let printedWarnings = Mutex<Set<String>>([])

  /// Prints a warning unless it was already printed, for example for another point of a sweep.
  package static func warnOnce(_ message: String) {
    if printedWarnings.withLock({ $0.insert(message).inserted }) { log("warning: \(message.singleLine)\n") }
  }

  /// Prints an error message.
  package static func logError(_ message: String) { log("error: \(message)\n") }
}

extension Interruption {
  /// Installs signal handlers so that SIGINT, SIGTERM and SIGHUP request a graceful shutdown. A second signal
  /// terminates the process. A signal within 100 ms of the first is ignored, because the `timeout` command signals
  /// both the process and its process group.
  package static func listen() {
    // Under nohup, SIGHUP stays ignored.
    let ignoresHangup = unsafeBitCast(signal(SIGHUP, SIG_IGN), to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
    for number in [SIGINT, SIGTERM] + (ignoresHangup ? [] : [SIGHUP]) {
      signal(number) { number in
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        let now = time.tv_sec * 1_000 + time.tv_nsec / 1_000_000
        let first = Interruption.requestedAt.compareExchange(expected: 0, desired: now, ordering: .relaxed)
        Interruption.callHandler()
        guard !first.exchanged, now - first.original > 100 else { return }
        signal(number, SIG_DFL)
        raise(number)
      }
    }
  }
}
