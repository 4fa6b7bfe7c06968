import FaultlinePrimitives

/// How a run failed, without the details that change with the seed, the faults or the build. Every command groups
/// failures by symptom, and a symptom's ID is the ID of its finding.
package struct Symptom: Hashable, Sendable, Codable {
  /// The number of words of a message that tell messages apart, and the number of them that an ID shows.
  private static let significantWords = 12
  private static let shownWords = 5
  private static let maxWordLength = 24
  /// Words that belong to the format of a log line, and not to its message.
  private static let ignoredWords: Set<String> = [
    "an", "the", "error", "err", "fatal", "level", "msg", "ts", "time", "utc", "mon", "tue", "wed", "thu",
    "fri", "sat", "sun", "jan", "feb", "mar", "apr", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
  ]
  private static let signalNames = ["4": "sigill", "6": "sigabrt", "7": "sigbus", "8": "sigfpe", "11": "sigsegv"]

  /// Lowercase words joined by hyphens, such as `stale-read` or `exit-1-log-is-corrupt`.
  package var id: String
  /// Another ID that fits the run equally well; nil if the evidence is conclusive.
  package var alternative: String?
  /// A description of this occurrence; nil if the verdict of the run describes it.
  package var detail: String?
  /// Further circumstances, which are too fragile for an ID, but which shrinking preserves. Without them, a smaller run
  /// could violate the same check for another reason.
  package var variant: String?
  /// Whether an earlier symptom of the run may be the cause of this one, which then is not a finding of its own.
  package var isSecondary = false

  /// Creates the symptom of a check. Words with digits in `message` are ignored, because they are names or values.
  package init(_ check: String, message: String = "") {
    // A single letter is usually part of a log format, such as the role of a Redis server.
    let words = Self.words(in: message).filter {
      $0.count > 1 && $0.allSatisfy(\.isLetter) && !Self.ignoredWords.contains($0)
    }
    self.init(check, words: words)
  }

  /// Creates the symptom of a check that has a name of its own, in which digits matter.
  package init(_ check: String, name: String) { self.init(check, words: Self.words(in: name)) }

  private init(_ check: String, words: [String]) {
    let significant = words.prefix(Self.significantWords)
    var parts =
      Self.words(in: check) + significant.prefix(Self.shownWords).map { String($0.prefix(Self.maxWordLength)) }
    if significant.count > Self.shownWords {
      var digest = Digest()
      digest.fold(bytes: Array(significant.joined(separator: " ").utf8))
      parts.append(String(digest.hexadecimal.prefix(4)))
    }
    id = parts.isEmpty ? "failure" : parts.joined(separator: "-")
  }

  /// Creates the symptom of a violation by a real program, from the violation's message.
  package init(invariant: String, ofProcess detail: String) {
    guard invariant == "process-runs" else {
      let quote = Self.quote(in: detail, after: "“") ?? ""
      self = detail.contains(" violated “") ? Symptom("", name: quote) : Symptom(invariant, message: quote)
      return
    }
    self.init(ofEnding: detail, reason: Self.quote(in: detail, after: "It wrote “") ?? "")
    // An old line may be unrelated, or a pause may have separated the line from the exit that it explains.
    guard let earlier = Self.quote(in: detail, after: "Earlier, it wrote “") else { return }
    let explained = Symptom(ofEnding: detail, reason: earlier).id
    if explained != id { alternative = explained }
  }

  private init(ofEnding detail: String, reason: String) {
    var reason = reason
    // The text before an assertion names the file and the function, which a refactoring changes.
    if let start = reason.firstRange(of: "Assertion ") { reason = String(reason[start.lowerBound...]) }
    let ending = detail[..<(detail.firstIndex(of: "“") ?? detail.endIndex)]
    func word(after prefix: String) -> String? {
      ending.firstRange(of: prefix).flatMap { Self.words(in: ending[$0.upperBound...]).first }
    }
    if let code = word(after: "exit code ") {
      self.init("exit-\(code)", message: reason)
    } else if let signal = word(after: "died of ")
      ?? word(after: "by signal ").map({ Self.signalNames[$0] ?? "signal-\($0)" })
    {
      // Only an abort is deliberate. Before other signals, the last line of output is arbitrary.
      self.init(signal, message: signal == "sigabrt" ? reason : "")
    } else {
      self.init("process-runs")
    }
  }

  /// Whether an ID stands for a process that ended, and could be restarted.
  package static func isExit(_ id: String) -> Bool {
    (["exit-", "signal-"] + signalNames.values).contains { id.hasPrefix($0) }
  }

  /// Whether this may be the symptom with the given ID.
  package func matches(_ id: String) -> Bool { self.id == id || alternative == id }

  /// Returns the ID, or the alternative if only that one is known.
  package func id(among isKnown: (String) -> Bool) -> String {
    guard let alternative, !isKnown(id), isKnown(alternative) else { return id }
    return alternative
  }

  private static func words(in text: some StringProtocol) -> [String] {
    text.lowercased().split { !$0.isLetter && !$0.isNumber }.map(String.init)
  }

  private static func quote(in text: String, after opening: String) -> String? {
    text.firstRange(of: opening).map { String(text[$0.upperBound...].prefix { $0 != "”" }) }
  }
}
