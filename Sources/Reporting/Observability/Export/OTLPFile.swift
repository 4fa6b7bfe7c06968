import FaultlineConsole
import FaultlineRun
import FaultlineText
import Foundation

/// A run's spans or metrics as lines of OTLP/JSON. Lines are sent without re-encoding, so values are preserved
/// exactly.
package struct OTLPFile {
  package enum Signal: String, CaseIterable, Sendable {
    case traces, metrics

    /// The noun for one exported item in user-facing messages: "span" or "data point".
    package var item: String { self == .traces ? "span" : "data point" }
    var file: String { self == .traces ? OTLPTrace.name : OTLPMetrics.name }
    package var opening: [UInt8] {
      Array((self == .traces ? #"{"resourceSpans":["# : #"{"resourceMetrics":["#).utf8)
    }
  }

  /// The body of one OTLP export request, and the number of spans or data points in it.
  package struct Batch {
    package var bytes: [UInt8]
    package var items: Int
  }

  private static let closing = Array("]}".utf8)

  package let signal: Signal
  /// For each line of the file, the JSON bytes of its OTLP resource and the number of spans or data points in that
  /// resource.
  private var lines: [(bytes: ArraySlice<UInt8>, items: Int)] = []
  /// The latest timestamp in the file, in nanoseconds since the Unix epoch.
  package private(set) var end: Int64 = 0
  package var items: Int { lines.reduce(0) { $0 + $1.items } }

  /// Loads the traces file or the metrics file from a run directory.
  ///
  /// - Throws: if the file is missing or a line is malformed.
  package init(_ signal: Signal, of directory: String) throws {
    struct Object: Decodable {}
    self.signal = signal
    let (path, bytes) = try StoredRun.file(signal.file, of: directory)
    for (number, line) in bytes.split(separator: UInt8(ascii: "\n")).enumerated() {
      let times = Self.times(in: line)
      guard line.starts(with: signal.opening), line.suffix(2).elementsEqual(Self.closing),
        (try? JSONDecoder().decode(Object.self, from: Data(line))) != nil,
        times.allSatisfy({ (1...1 << 62).contains($0.value) })
      else {
        throw CommandError(
          .badInput, "\(path):\(number + 1): the line is malformed; expected OTLP/JSON as written by a run")
      }
      end = times.reduce(end) { max($0, $1.value) }
      lines.append(
        (line.dropFirst(signal.opening.count).dropLast(2), Self.ends(of: #""startTimeUnixNano":"#, in: line).count))
    }
  }

  /// Groups whole lines into batches and calls `send` for each.
  ///
  /// - Parameters:
  ///   - size: the maximum number of items per batch. A single line that exceeds it is not split.
  ///   - shift: the offset in nanoseconds to add to every timestamp.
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

  /// Returns the byte range and value of each timestamp in a line. A non-numeric timestamp yields 0.
  private static func times(in line: ArraySlice<UInt8>) -> [(range: Range<Int>, value: Int64)] {
    ends(of: #"UnixNano":""#, in: line).map { start in
      let digits = line[start...].prefix { $0 != UInt8(ascii: "\"") }
      return (digits.indices, Int64(String(decoding: digits, as: UTF8.self)) ?? 0)
    }
  }

  /// Returns the offset after each occurrence of `key`. String values cannot match, because their quotation marks
  /// are escaped.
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
