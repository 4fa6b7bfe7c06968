import FaultlineOutcomes
import FaultlinePrimitives

extension Verdict {
  package var tone: Tone { self == .pass ? .good : self == .inconclusive ? .warning : .bad }

  /// The text style for a description of this verdict. A passing verdict is not highlighted, so that only problems
  /// stand out.
  package var textTone: Tone { self == .pass ? .plain : tone }

  package var mark: StyledText {
    switch self {
    case .pass: StyledText("✓", .good)
    case .inconclusive: StyledText("?", .warning)
    case .nondeterminism: StyledText("≠", .bad)
    case .violation, .crashed, .hung, .outOfMemory: StyledText("✗", .bad)
    }
  }
}

extension Finding.Outcome {
  /// The verdict that a run would get if this were the outcome of its only check.
  package var verdict: Verdict {
    switch self {
    case .passed: .pass
    case .violated: .violation
    case .inconclusive: .inconclusive
    }
  }
}

extension [Verdict: Int] {
  /// The verdict counts as styled text, such as `195 passed · 1 inconclusive · 4 failed`.
  package var pieces: [StyledText] {
    Array(inWords.map { [StyledText($0.words, $0.verdict.tone)] }.joined(separator: [StyledText("\u{A0}· ")]))
  }
}

extension Estimate {
  /// The confidence interval of a proportion, such as `7 % to 20 %`.
  package var percentRange: String {
    "\(HumanFormat.percent((low ?? 0) * 100)) to \(HumanFormat.percent((high ?? 1) * 100))"
  }
}
