import FaultlineConfiguration
import FaultlineNode

/// Selects Prometheus series by name and labels, such as `requests_total{code="500"}`.
package struct MetricSelector: Hashable, Sendable {
  package var name: String
  /// The labels as they are written in the scenario, including the braces.
  private let labels: String

  static let format = Format<Self>(
    expected: "the name of a metric with optional labels, such as requests_total{code=\"500\"}",
    parse: { text in
      let name = String(text.prefix { $0 != "{" })
      let selector = Self(name: name, labels: String(text.dropFirst(name.count)))
      return selector.example?.name == name ? selector : nil
    },
    write: { Tree.string($0.text) })

  var text: String { name + labels }
  private var example: Scrape.Sample? { Scrape.Sample(ArraySlice("\(text) 0".utf8)) }

  /// Returns the sum of the matching series in the lines of a scrape; nil if there is none.
  func value(in lines: [ArraySlice<UInt8>]) -> Value? {
    let prefix = Array(name.utf8)
    // A server exports thousands of series, so only the lines with the right prefix are parsed.
    return value(in: lines.filter { $0.starts(with: prefix) }.compactMap(Scrape.Sample.init))
  }

  func value(in samples: [Scrape.Sample]) -> Value? {
    let required = example?.labelPairs ?? []
    let values = samples.filter {
      $0.name == name && $0.value.isFinite && required.allSatisfy($0.labelPairs.contains)
    }.map(\.value)
    let sum = values.reduce(0, +)
    return values.isEmpty ? nil : .text(Int64(exactly: sum).map(String.init) ?? "\(sum)")
  }
}

extension Scrape.Sample {
  fileprivate var labelPairs: [ArraySlice<String>] {
    stride(from: 0, to: labels.count, by: 2).map { labels[$0...$0 + 1] }
  }
}
