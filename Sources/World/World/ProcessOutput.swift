import FaultlinePrimitives

/// The lines that real processes have written in a run.
package struct ProcessOutput: Hashable, Sendable {
  package struct Line: Hashable, Sendable {
    package let at: Instant
    package let process: Int
    package let text: String
    /// Whether the scenario marks the line as one that explains the run.
    package let isHighlighted: Bool
  }

  private static let mostBytes = 64 << 20
  private static let longestLine = 4_000

  /// In the order of time. After 64 MiB, a last line says that the rest is missing.
  package private(set) var lines: [Line] = []
  private var bytes = 0

  package init() {}

  package mutating func append(_ text: String, of process: Int, at now: Instant, isHighlighted: Bool) {
    guard bytes <= Self.mostBytes else { return }
    var text = text
    if text.utf8.count > Self.longestLine {
      text = String(decoding: text.utf8.prefix(Self.longestLine), as: UTF8.self) + "…"
    }
    bytes += text.utf8.count + 64
    if bytes > Self.mostBytes { text = "… The processes have written too much. All further lines are left out." }
    lines.append(Line(at: now, process: process, text: text, isHighlighted: isHighlighted))
  }
}
