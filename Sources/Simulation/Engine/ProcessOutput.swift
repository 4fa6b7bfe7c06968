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

  private static let maxLineLength = 4_000
  /// An estimate of the memory that a line takes besides its text.
  private static let bytesPerLine = 64

  /// The first lines and the latest ones each get half of the limit.
  private let halfLimit: Int
  private var head: [Line] = []
  private var tail: ArraySlice<Line> = []
  private var headBytes = 0
  private var tailBytes = 0
  private var omittedLines = 0

  package init(maxBytes: Int = 64 << 20) { halfLimit = maxBytes / 2 }

  /// The output lines in chronological order. If they exceed the limit, a notice replaces those in the middle.
  package var lines: [Line] {
    guard let next = tail.first else { return head }
    let text = "… Output limit exceeded. \(HumanFormat.count(UInt64(omittedLines), "line")) omitted here."
    let notice = Line(at: next.at, process: next.process, text: text, isHighlighted: true, isNote: true)
    return head + (omittedLines > 0 ? [notice] : []) + tail
  }

  /// The number of lines that were written, and whether some of them have been dropped.
  package var count: Int { head.count + omittedLines + tail.count }
  package var isTruncated: Bool { omittedLines > 0 }

  /// Returns the lines that are kept, except for the first `count` that were written.
  package func lines(after count: Int) -> [Line] {
    Array(head.dropFirst(count)) + tail.dropFirst(max(0, count - head.count - omittedLines))
  }

  package mutating func append(
    _ text: String, of process: Int, at now: Instant, isHighlighted: Bool, isNote: Bool = false
  ) {
    var text = text
    if text.utf8.count > Self.maxLineLength {
      text = String(decoding: text.utf8.prefix(Self.maxLineLength), as: UTF8.self) + "…"
    }
    let line = Line(at: now, process: process, text: text, isHighlighted: isHighlighted, isNote: isNote)
    guard headBytes >= halfLimit else {
      headBytes += text.utf8.count + Self.bytesPerLine
      return head.append(line)
    }
    tail.append(line)
    tailBytes += text.utf8.count + Self.bytesPerLine
    while tailBytes > halfLimit, tail.count > 1 {
      tailBytes -= tail.removeFirst().text.utf8.count + Self.bytesPerLine
      omittedLines += 1
    }
  }
}
