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
        signal == .traces || MetricPoints.Line(line.dropFirst(signal.opening.count).dropLast(2)) != nil,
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

  /// Groups the items of files with one signal into batches, and calls `send` for each.
  ///
  /// - Parameters:
  ///   - size: the maximum number of items per batch. A single line of spans that exceeds it is not split.
  ///   - shift: the offset in nanoseconds to add to every timestamp.
  package static func forEachBatch(of files: [OTLPFile], size: Int, shift: Int64, _ send: (Batch) throws -> Void)
    rethrows
  {
    guard let signal = files.first?.signal else { return }
    func sendResources(_ resources: [ArraySlice<UInt8>], items: Int) throws {
      let bytes = signal.opening + resources.joined(separator: ",".utf8) + closing
      try send(Batch(bytes: shift == 0 ? bytes : shifted(bytes[...], by: shift), items: items))
    }

    var rest = files.flatMap(\.lines)[...]
    guard signal == .traces else {
      return try MetricPoints(rest.map(\.bytes)).forEachBatch(size: size, sendResources)
    }
    while !rest.isEmpty {
      var items = 0
      let lines = rest.prefix { line in
        guard items == 0 || items + line.items <= size else { return false }
        items += line.items
        return true
      }
      try sendResources(lines.map(\.bytes), items: items)
      rest.removeFirst(lines.count)
    }
  }

  private static func shifted(_ json: ArraySlice<UInt8>, by shift: Int64) -> [UInt8] {
    var result: [UInt8] = []
    var copied = json.startIndex
    for (range, value) in times(in: json) {
      result += json[copied..<range.lowerBound]
      result += "\(value + shift)".utf8
      copied = range.upperBound
    }
    return result + json[copied...]
  }

  /// Returns the byte range and value of each timestamp in a line. A non-numeric timestamp yields 0.
  static func times(in line: ArraySlice<UInt8>, after key: String = #"UnixNano":""#) -> [(
    range: Range<Int>, value: Int64
  )] {
    ends(of: key, in: line).map { start in
      let digits = line[start...].prefix { $0 != UInt8(ascii: "\"") }
      return (digits.indices, Int64(String(decoding: digits, as: UTF8.self)) ?? 0)
    }
  }

  /// Returns the offset after each occurrence of `key`. String values cannot match, because their quotation marks
  /// are escaped.
  static func ends(of key: String, in line: ArraySlice<UInt8>) -> [Int] {
    // `strstr` is many times faster than a search in Swift, and JSON has no NUL bytes.
    (line + [0]).withUnsafeBytes { buffer in
      guard let start = buffer.baseAddress?.assumingMemoryBound(to: CChar.self) else { return [] }
      var ends: [Int] = []
      var rest = start
      while let found = strstr(rest, key) {
        rest = UnsafePointer(found) + key.utf8.count
        ends.append(line.startIndex + (rest - start))
      }
      return ends
    }
  }
}
