import FaultlineEngine
import FaultlinePrimitives

/// Reads and writes `output.log`, the output of real processes. Each line has the virtual time in seconds, the
/// host, a separator (`*` if highlighted, otherwise `|`) and the text.
package enum OutputLog {
  package static let name = "output.log"

  package static func bytes(of lines: [ProcessOutput.Line], processes: [String]) -> [UInt8] {
    lines.flatMap { line in
      let (seconds, rest) = line.at.nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
      let time = "\(seconds).\(String(1_000_000_000 + rest).dropFirst())"
      return "\(time) \(processes[line.process]) \(line.isHighlighted ? "*" : "|") \(line.text)\n".utf8
    }
  }

  /// Parses `output.log`, skipping malformed lines and unknown hosts.
  static func read(_ bytes: [UInt8], processes: [String]) -> ProcessOutput {
    var output = ProcessOutput(maxBytes: .max)
    for line in bytes.split(separator: UInt8(ascii: "\n")) {
      let parts = line.split(separator: UInt8(ascii: " "), maxSplits: 3, omittingEmptySubsequences: false).map {
        String(decoding: $0, as: UTF8.self)
      }
      guard parts.count == 4, let time = Int64(parts[0].filter { $0 != "." }),
        let process = processes.firstIndex(of: parts[1])
      else { continue }
      output.append(
        parts[3], of: process, at: Instant(nanoseconds: RunRecord.moment(time)), isHighlighted: parts[2] == "*")
    }
    return output
  }
}
