import ArgumentParser
import FaultlineCommand
import FaultlineTelemetry
import FaultlineText
import Foundation

/// `faultline lab headers`: converts trace context headers between propagation formats.
struct HeadersCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "headers", abstract: "Convert trace headers from one format to another.",
    discussion: """
      Reads a JSON object of headers from each line of standard input, extracts the context, and prints the \
      headers that would be propagated. Malformed headers are dropped, as their specifications require.
      """)

  @Option(parsing: .upToNextOption, help: "The header formats from which to read the trace context.")
  var from: [Propagator] = [.b3, .traceContext, .baggage]

  @Option(parsing: .upToNextOption, help: "The header formats in which to write the trace context.")
  var to: [Propagator] = [.traceContext, .baggage]

  func run() throws {
    for (number, line) in AnyIterator({ readLine() }).enumerated() {
      guard let headers = try? JSONDecoder().decode([String: String].self, from: Data(line.utf8)) else {
        throw CommandError(.badInput, #"standard input:\#(number + 1): expected a JSON object such as {"b3": "0"}"#)
      }
      let sent = Propagator.allCases.filter { to.contains($0) }.inject(
        from.extract(headers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }))
      try Terminal.write(
        JSONText.document { json in
          for (name, value) in sent {
            json.key(text: name)
            json.value(value)
          }
        })
    }
  }
}

extension Propagator: ExpressibleByArgument {}
