import FaultlineOutcomes
import FaultlinePrimitives

extension Verdict {
  package var tone: Tone { self == .pass ? .good : self == .inconclusive ? .doubtful : .bad }

  /// The tone of a sentence about it. Only what needs attention stands out.
  package var textTone: Tone { self == .pass ? .plain : tone }

  package var mark: Piece {
    switch self {
    case .pass: Piece("✓", .good)
    case .inconclusive: Piece("?", .doubtful)
    case .nondeterminism: Piece("≠", .bad)
    case .violation, .crashed, .hung, .outOfMemory: Piece("✗", .bad)
    }
  }
}

extension Finding.Outcome {
  /// The verdict on a run with only this outcome.
  package var verdict: Verdict {
    switch self {
    case .held: .pass
    case .violated: .violation
    case .inconclusive: .inconclusive
    }
  }
}

extension [Verdict: Int] {
  /// `195 passed · 1 inconclusive · 4 failed`
  package var pieces: [Piece] {
    Array(inWords.map { [Piece($0.words, $0.verdict.tone)] }.joined(separator: [Piece("\u{A0}· ")]))
  }
}

extension Estimate {
  /// The interval of a share: `7 % to 20 %`.
  package var percentRange: String {
    "\(HumanFormat.percent((low ?? 0) * 100)) to \(HumanFormat.percent((high ?? 1) * 100))"
  }
}
