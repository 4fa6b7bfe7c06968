import FaultlinePrimitives

/// Converts a run's metrics to CSV, with one line per sample and one column per label.
package enum SeriesCSV {
  package static let name = "metrics.csv"

  /// A line of `metrics.om`, such as `name{a="1",b="2"} 3 946684801.5 # exemplar`.
  private struct Sample {
    let series: Substring, value: Substring
    /// The sample's virtual time in seconds.
    let seconds: Double

    init?(_ line: Substring) {
      guard let end = Self.endOfLabels(in: line.utf8) else { return nil }
      let words = line[end...].utf8.split(separator: UInt8(ascii: " "), maxSplits: 2).map(Substring.init)
      guard words.count >= 2, Double(words[0]) != nil, let time = Double(words[1]) else { return nil }
      series = line[..<end]
      value = words[0]
      seconds = ((time - Double(Instant.zero.unixNanoseconds) / 1e9) * 1e6).rounded() / 1e6
    }

    /// Returns the position after the first closing brace that is not in a label's value.
    private static func endOfLabels(in line: Substring.UTF8View) -> String.Index? {
      var (isInValue, isEscaped) = (false, false)
      let brace = line.firstIndex { byte in
        if !isEscaped, byte == UInt8(ascii: "\"") { isInValue.toggle() }
        isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
        return !isInValue && byte == UInt8(ascii: "}")
      }
      return brace.map(line.index(after:))
    }
  }

  /// Converts the contents of a run's OpenMetrics file to CSV. `path` is used in error messages.
  ///
  /// - Throws: `ResultError` for the first malformed line, or if the file is truncated.
  package static func file(_ openMetrics: [UInt8], path: String) throws(ResultError) -> [UInt8] {
    let lines = String(decoding: openMetrics, as: UTF8.self).utf8.split(separator: UInt8(ascii: "\n")).map(
      Substring.init)
    var samples: [Sample] = []
    for (number, line) in lines.enumerated() where !line.hasPrefix("#") {
      guard let sample = Sample(line) else {
        throw .bad(path: "\(path):\(number + 1)", "the line is damaged; expected a series, a value and a time")
      }
      samples.append(sample)
    }
    guard lines.last == "# EOF" else { throw .bad(path: path, "is truncated; expected '# EOF' at the end") }
    let bySeries = samples.grouped(by: \.series)
    let labels = bySeries.map { series in
      series.key.matches(of: /(\w+)="((?:[^"\\]|\\.)*)"/.matchingSemantics(.unicodeScalar)).map { label in
        let value = label.2.contains("\\") ? label.2.replacing(/\\(.)/) { $0.1 == "n" ? "\n" : $0.1 } : label.2
        return (name: String(label.1), value: String(value))
      }
    }
    let names = labels.joined().map(\.name).distinct
    var bytes = ResultSet.line(["seconds", "metric", "value"] + names)
    for (series, labels) in zip(bySeries, labels) {
      let metric = series.key.prefix { $0 != "{" }
      let rest = ResultSet.line(names.map { name in labels.first { $0.name == name }?.value ?? "" })
      for sample in series.elements { bytes += "\(sample.seconds),\(metric),\(sample.value),".utf8 + rest }
    }
    return bytes
  }
}
