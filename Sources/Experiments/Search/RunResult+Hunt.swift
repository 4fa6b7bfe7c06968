import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

extension Scenario {
  /// A fault is bound to change measures such as availability, and what is owed for a kind of fault needs that kind.
  var expectationsUnderAnyFault: [Expectation] {
    let kept = expectations.filter {
      switch $0 {
      case .measure, .sometimes, .heals: false
      default: true
      }
    }
    return kept.isEmpty ? [.safety] : kept
  }
}

extension RunResult {
  /// The verdict on a run of a hunt. Some of its faults may have had no effect, which is no shortcoming.
  package var huntVerdict: Verdict { verdict == .inconclusive && isJudged ? .pass : verdict }

  /// Whether clients were served, and all expectations were judged and have held.
  var isJudged: Bool {
    let hasServed = recording.history.isEmpty || recording.history.contains { $0.kind == .outcome(.ok) }
    return stop == .reached && hasServed && findings.allSatisfy { $0.outcome == .held }
  }

  /// The kinds of lines that the nodes have written, and the rare events and assertions with the magnitudes of their counts.
  package var behaviors: Set<UInt64> {
    var found: Set<UInt64> = []
    for line in recording.output.lines where line.process < scenario.cluster.nodes.count {
      found.insert(Self.kind(of: line.text))
    }
    for mark in marks where mark.count > 0 {
      found.insert(Self.kind(of: mark.name) &+ UInt64(mark.count.leadingZeroBitCount))
    }
    return found
  }

  /// A hash of the first words of a text that consist of small letters. The others are mostly names, numbers and identifiers.
  private static func kind(of text: String) -> UInt64 {
    var digest = Digest()
    let small = UInt8(ascii: "a")...UInt8(ascii: "z")
    let words: [ArraySlice<UInt8>] = Array(text.utf8).split { $0 < UInt8(ascii: "0") || $0 == UInt8(ascii: ":") }
    let plain = words.filter { word in word.count >= 4 && word.dropFirst().allSatisfy { small.contains($0) } }
    for word in plain.prefix(8) { digest.fold(bytes: Array(word)) }
    return digest.words.low
  }
}
