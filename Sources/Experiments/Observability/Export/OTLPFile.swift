import FaultlineExperiments
import FaultlineReports
import Foundation

/// A run's spans or metrics, as lines of OTLP/JSON. The lines are sent as they are, so that no value can change on its way.
package struct OTLPFile {
  package enum Signal: String, CaseIterable, Sendable {
    case traces, metrics

    /// What is counted.
    package var item: String { self == .traces ? "span" : "data point" }
    var file: String { self == .traces ? OTLPTrace.name : OTLPMetrics.name }
    package var opening: [UInt8] {
      Array((self == .traces ? #"{"resourceSpans":["# : #"{"resourceMetrics":["#).utf8)
    }
  }

  /// The body of one request.
  package struct Batch {
    package var bytes: [UInt8]
    package var items: Int
  }

  private static let closing = Array("]}".utf8)

  package let signal: Signal
  /// The resource of each line, with its number of spans or data points.
  private var lines: [(bytes: ArraySlice<UInt8>, items: Int)] = []
  /// The latest time in the file, in nanoseconds since 1970.
  package private(set) var end: Int64 = 0
  package var items: Int { lines.reduce(0) { $0 + $1.items } }

  /// - Throws: if the file is missing, or if a line is not as a run writes it.
  package init(_ signal: Signal, of directory: String) throws {
    struct Object: Decodable {}
    self.signal = signal
    let (path, bytes) = try RunDirectory.file(signal.file, of: directory)
    for (number, line) in bytes.split(separator: UInt8(ascii: "\n")).enumerated() {
      let times = Self.times(in: line)
      guard line.starts(with: signal.opening), line.suffix(2).elementsEqual(Self.closing),
        (try? JSONDecoder().decode(Object.self, from: Data(line))) != nil,
        times.allSatisfy({ (1...1 << 62).contains($0.value) })
      else {
        throw ObservabilityError.badInput(
          "\(path):\(number + 1): the line is damaged; expected OTLP/JSON as a run writes it")
      }
      end = times.reduce(end) { max($0, $1.value) }
      lines.append(
        (line.dropFirst(signal.opening.count).dropLast(2), Self.ends(of: #""startTimeUnixNano":"#, in: line).count))
    }
  }

  /// Joins whole lines to batches.
  ///
  /// - Parameters:
  ///   - size: the maximum number of items in a batch; at least that of a line.
  ///   - shift: nanoseconds that are added to every time.
  package func forEachBatch(size: Int, shift: Int64, _ send: (Batch) throws -> Void) rethrows {
    var rest = lines[...]
    while !rest.isEmpty {
      var batch = Batch(bytes: signal.opening, items: 0)
      while let (line, items) = rest.first, batch.items == 0 || batch.items + items <= size {
        var copied = line.startIndex
        for (range, value) in Self.times(in: line) {
          batch.bytes += line[copied..<range.lowerBound]
          batch.bytes += "\(value + shift)".utf8
          copied = range.upperBound
        }
        batch.bytes += line[copied...] + [UInt8(ascii: ",")]
        batch.items += items
        rest.removeFirst()
      }
      batch.bytes.replaceSubrange((batch.bytes.count - 1)..., with: Self.closing)
      try send(batch)
    }
  }

  /// The value is 0 if it is no number.
  private static func times(in line: ArraySlice<UInt8>) -> [(range: Range<Int>, value: Int64)] {
    ends(of: #"UnixNano":""#, in: line).map { start in
      let digits = line[start...].prefix { $0 != UInt8(ascii: "\"") }
      return (digits.indices, Int64(String(decoding: digits, as: UTF8.self)) ?? 0)
    }
  }

  /// The positions after each occurrence of the end of a key. No text contains one, since its quotation marks are escaped.
  private static func ends(of key: String, in line: ArraySlice<UInt8>) -> [Int] {
    let key = Array(key.utf8)
    let first = key[0]
    let second = key[1]
    return line.indices.dropLast().filter {
      line[$0] == first && line[$0 + 1] == second && line[$0...].starts(with: key)
    }
    .map { $0 + key.count }
  }
}
