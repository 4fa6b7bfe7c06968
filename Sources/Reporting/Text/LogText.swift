import FaultlineEngine
import FaultlinePrimitives

/// Formats the event log as lines with a time, an event number and a description. An event's effects are indented.
package enum LogText {
  /// Formats a log entry. If `digests` is true, appends the rolling run and process digests after the event, as 16
  /// hexadecimal digits each.
  package static func line(_ entry: LogEntry, digests: Bool = false) -> String {
    var time = TextBytes()
    time.append(seconds: entry.at.nanoseconds, places: 9)
    let moment = String(decoding: time.bytes, as: UTF8.self)
    let head =
      TerminalText.right(moment, 14) + " s  " + TerminalText.right("#\(entry.event)", 8)
      + (entry.isEffect ? "      " : "  ")
    let tail =
      digests ? "  [\(Digest.hexadecimal(entry.digests.run)) \(Digest.hexadecimal(entry.digests.process))]" : ""
    return head + entry.text + tail + "\n"
  }
}
