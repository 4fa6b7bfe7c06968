import FaultlinePrimitives

/// The captured output of a run's real processes.
package struct ProcessOutput: Hashable, Sendable {
  package struct Line: Hashable, Sendable {
    package let at: Instant
    package let process: Int
    package let text: String
    /// Whether the scenario highlights the line as relevant for explaining the run.
    package let isHighlighted: Bool
    /// Whether Faultline wrote the line, to say what happened to the process.
    package let isNote: Bool
  }

  private static let maxBytes = 64 << 20
  private static let maxLineLength = 4_000

  /// The output lines in chronological order. Output beyond 64 MiB is replaced with a truncation notice.
  package private(set) var lines: [Line] = []
  private var bytes = 0

  package init() {}

  package mutating func append(
    _ text: String, of process: Int, at now: Instant, isHighlighted: Bool, isNote: Bool = false
  ) {
    guard bytes <= Self.maxBytes else { return }
    var text = text
    if text.utf8.count > Self.maxLineLength {
      text = String(decoding: text.utf8.prefix(Self.maxLineLength), as: UTF8.self) + "…"
    }
    bytes += text.utf8.count + 64
    if bytes > Self.maxBytes { text = "… Output limit exceeded. All further lines are omitted." }
    lines.append(Line(at: now, process: process, text: text, isHighlighted: isHighlighted, isNote: isNote))
  }
}
