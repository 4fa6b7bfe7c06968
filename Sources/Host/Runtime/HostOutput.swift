import FaultlinePrimitives
import FaultlineProcesses

/// Keeps a host's recent output to explain exits, and limits the rate of its output.
package struct HostOutput {
  /// The maximum number of output lines per virtual second.
  package static let maxLinesPerSecond = 200_000
  /// A line counts as one more line for each time that it contains this many bytes.
  package static let bytesPerLine = 500

  /// The last lines of the current incarnation.
  package private(set) var recent = RecentOutput()
  private var second: Int64 = 0
  private var linesInSecond = 0

  package init() {}

  /// Records a line of output.
  ///
  /// - Throws: `ProcessFailure` if the host has exceeded the rate limit.
  package mutating func append(_ line: String, at now: Instant) throws(ProcessFailure) {
    recent.append(line, at: now)
    let currentSecond = now.nanoseconds / Nanoseconds.seconds(1).count
    if currentSecond != second {
      second = currentSecond
      linesInSecond = 0
    }
    linesInSecond += 1 + line.utf8.count / Self.bytesPerLine
    guard linesInSecond > Self.maxLinesPerSecond else { return }
    throw ProcessFailure(
      limit: "the amount of output",
      "wrote more than \(Self.maxLinesPerSecond) lines, or 100 MB, in one virtual second")
  }

  /// Forgets the lines of the previous incarnation. They still count toward the rate limit.
  package mutating func beginIncarnation() { recent = RecentOutput() }
}
