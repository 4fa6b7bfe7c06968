import FaultlinePrimitives

/// The selectors and time ranges extracted from a valid PromQL expression. This type only tokenizes the expression,
/// and leaves parsing and evaluation to Prometheus.
package struct RuleExpression: Sendable {
  package struct Selector: Hashable, Sendable {
    /// The metric name, or an empty string if the selector has only label matchers.
    package let metric: String
    package let text: String
  }

  private static let labelLists = ["by", "without", "on", "ignoring", "group_left", "group_right"]
  private static let keywords = labelLists + ["and", "or", "unless", "bool", "offset", "atan2", "inf", "nan"]

  /// The PromQL expression with comments removed and all durations divided by the `shortenedBy` factor.
  package private(set) var text = ""
  package private(set) var selectors: [Selector] = []
  /// The durations of the expression's range selectors, such as `[5m]`, divided by the `shortenedBy` factor.
  package private(set) var windows: [Nanoseconds] = []
  /// The longest `offset` or subquery step in the expression. The part of the expression that uses it sees a run's
  /// data only if the run lasts longer than this duration.
  package private(set) var lag = Nanoseconds.zero
  /// An upper bound on how far back in time the expression reads.
  package private(set) var lookback = Nanoseconds.zero

  /// Tokenizes a PromQL expression and scales down its durations.
  ///
  /// - Parameter divisor: the factor by which to divide ranges, subquery steps and offsets.
  package init(_ source: String, shortenedBy divisor: Int64) {
    // Strings, comments, numbers with their units, names, operators, and any other character.
    let token =
      /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#.*|[\d.]+[eE][-+]\d+|[\d.][\w.]*|:?[A-Za-z_][\w:]*|[=!<>~]+|\S/
    var tokens = source.matches(of: token).map { String($0.output) }.filter { !$0.hasPrefix("#") }[...]
    func take(through end: String) -> [String] {
      let taken = tokens.prefix((tokens.firstIndex(of: end) ?? tokens.endIndex) - tokens.startIndex + 1)
      tokens.removeFirst(taken.count)
      return Array(taken)
    }
    var parts = [String]()
    var longest = Nanoseconds.zero
    while var part = tokens.popFirst() {
      let word = part.lowercased()
      let next = tokens.first?.lowercased() ?? ""
      let isName = part.drop { $0 == ":" }.first.map { $0.isLetter || $0 == "_" } ?? false
      let isMetric = isName && !Self.keywords.contains(word) && !["(", "by", "without"].contains(next)
      if Self.labelLists.contains(word), next == "(" {
        part += " " + take(through: ")").joined()
      } else if isMetric || part == "{" {
        let metric = isMetric ? part : ""
        if !isMetric || next == "{" { part += take(through: "}").joined() }
        selectors.append(Selector(metric: metric, text: part))
      } else if ["[", ":", "offset"].contains(parts.last?.lowercased()),
        let time = Self.duration(part, shortenedBy: divisor)
      {
        if parts.last == "[" { windows.append(time) } else { lag = max(lag, time) }
        // Only the longest plain range counts, whereas subqueries and offsets accumulate.
        if parts.last == "[", next == "]" {
          longest = max(longest, time)
        } else if parts.last != ":" {
          lookback = min(lookback + time, Self.longest)
        }
        part = time.promQL
      }
      parts.append(part)
    }
    text = parts.joined(separator: " ")
    lookback = lookback + longest
  }

  /// The upper limit for durations in a rule: ten years, which is longer than any run.
  static let longest = Nanoseconds.seconds(315_360_000)

  /// Parses a duration such as `1h30m`, or a number of seconds, and divides it by `divisor`. Rounds up to whole
  /// milliseconds.
  static func duration(_ text: String, shortenedBy divisor: Int64) -> Nanoseconds? {
    let units = ["ms": 1, "": 1e3, "s": 1e3, "m": 6e4, "h": 36e5, "d": 864e5, "w": 6048e5, "y": 31_536e6]
    let parts = text.matches(of: /([\d.]+)(ms|[smhdwy]|$)/)
    guard parts.map(\.output.0).joined() == text, !text.isEmpty else { return nil }
    let sum = parts.reduce(0) { $0 + (Double($1.output.1) ?? 0) * (units[String($1.output.2)] ?? 0) }
    return .milliseconds(Int64(min((sum / Double(divisor)).rounded(.up), longest.seconds * 1e3)))
  }
}

extension Nanoseconds {
  var promQL: String { "\(count / 1_000_000)ms" }
}
