import FaultlineCompression
import FaultlineConsole
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineRun
import FaultlineSystem
import FaultlineTelemetry
import Foundation

/// Sends batches of spans or metrics to an OTLP receiver, with retries. The default transport posts JSON using
/// `curl`, which provides TLS and proxy support.
///
/// Source: OTLP 1.x, "OTLP/HTTP Response", "OTLP/HTTP Throttling" and "OTLP/HTTP Connection".
package struct OTLPExporter: Sendable {
  /// A receiver's response to a fully or partially accepted batch.
  package struct Receipt: Sendable {
    package let rejected: Int
    /// The receiver's explanation of why it rejected items, or its warning. Empty if the receiver sent no message.
    package let message: String

    package init(rejected: Int, message: String) {
      self.rejected = max(0, rejected)
      self.message = message
    }
  }

  package enum Attempt: Sendable {
    case accepted(Receipt)
    /// The attempt failed. `delay` is the retry delay requested by the receiver, in seconds.
    case failed(String, isTemporary: Bool, delay: Double? = nil)
  }

  /// A function that makes one attempt to send an encoded, uncompressed request.
  package typealias Transport = @Sendable ([UInt8], OTLPFile.Signal, OTLPExporter) throws -> Attempt

  private static let retryableStatuses = [429, 502, 503, 504]
  /// The retryable curl exit codes: connection failure, partial response, timeout, empty response, send error and
  /// receive error.
  private static let retryableExits: [Int32?] = [7, 18, 28, 52, 55, 56]

  private let isInterrupted: @Sendable () -> Bool
  package let endpoint: String
  /// By default, requests are posted with `curl`.
  package var transport: Transport = { try $2.post($0, $1) }
  /// Additional request headers. If a name is repeated, the last value wins.
  package var headers: Headers = []
  /// Whether requests and responses are protobuf instead of JSON. Some receivers accept only protobuf.
  package var usesProtobuf = false
  /// The timeout for a single export request, excluding retries.
  package var timeout = Nanoseconds.seconds(10)
  /// The time limit for all attempts to send one batch.
  package var retryTimeout = Nanoseconds.seconds(60)

  /// Creates an exporter.
  ///
  /// - Parameter endpoint: the URL to which `/v1/traces` and `/v1/metrics` are appended.
  package init(endpoint: String, isInterrupted: @escaping @Sendable () -> Bool) {
    self.isInterrupted = isInterrupted
    self.endpoint = endpoint.hasSuffix("/") ? String(endpoint.dropLast()) : endpoint
  }

  /// Sends a batch, retrying transient failures with exponential backoff.
  ///
  /// - Parameter warn: called for each failure that will be retried.
  package func send(_ json: [UInt8], _ signal: OTLPFile.Signal, warn: (String) -> Void) throws -> Receipt {
    let url = "\(endpoint)/v1/\(signal.rawValue)"
    let deadline = ContinuousClock.now + .nanoseconds(retryTimeout.count)
    let request = usesProtobuf ? try Self.protobuf(json, signal) : json
    var backoff = 0.5
    while true {
      switch try transport(request, signal, self) {
      case .accepted(let receipt): return receipt
      case .failed(let reason, let isTemporary, let delay):
        let left = (deadline - .now) / .seconds(1)
        let pause = max(min(delay ?? 0, 1e9), min(left, backoff * .random(in: 0.8...1.2)))
        let next = ContinuousClock.now + .seconds(pause)
        guard isTemporary, left > 0, pause <= left else {
          throw CommandError(.inputOutput, "\(url): \(reason)")
        }
        warn("\(url): \(reason); retrying in \(HumanFormat.duration(Int64(pause * 1e9)))")
        while ContinuousClock.now < next {
          if isInterrupted() { throw Run.Interrupted() }
          usleep(20_000)
        }
        backoff = min(backoff * 2, 30)
      }
    }
  }

  /// The media type of requests over HTTP.
  package var contentType: String { usesProtobuf ? "application/x-protobuf" : "application/json" }

  private static func protobuf(_ json: [UInt8], _ signal: OTLPFile.Signal) throws -> [UInt8] {
    guard let request = Value(line: String(decoding: json, as: UTF8.self)) else {
      throw CommandError(.badInput, "the \(signal.rawValue) are not in the OTLP/JSON format that runs write")
    }
    return (signal == .traces ? OTLPMessage.traces : .metrics).encode(request)
  }

  private func post(_ request: [UInt8], _ signal: OTLPFile.Signal) throws -> Attempt {
    let url = "\(endpoint)/v1/\(signal.rawValue)"
    let curl = try ExternalTool("curl", installHint: "install it to send OTLP", isInterrupted: isInterrupted)
    let body = Gzip.compressed(request)
    // Pass the headers in a file, because other users could see a token on the command line.
    let defaultHeaders: Headers = [
      ("Content-Type", contentType), ("Content-Encoding", "gzip"), ("Expect", ""),
    ]
    let lines = Dictionary((defaultHeaders + headers).map { ($0.name.lowercased(), $0) }) { $1 }.values.map {
      "\($0.name):\($0.value.isEmpty ? "" : " ")\($0.value)\n"
    }.joined()
    let (exit, output, responseBody) = try curl.run(files: ["body": body, "headers": Array(lines.utf8)]) {
      directory in
      [
        "--disable", "--silent", "--show-error", "--dump-header", "-", "--output", "\(directory)/result",
        "--suppress-connect-headers", "--globoff", "--compressed",
        "--user-agent", "faultline", "--max-time", "\(timeout.seconds)", "--max-filesize", "4M", "--write-out",
        "\n", "--header", "@\(directory)/headers", "--data-binary", "@\(directory)/body", "--url", url,
      ]
    }
    guard exit != 0 else { return read(head: output, body: responseBody) }
    let reason = output.firstMatch(of: /curl: \(\d+\) (.*)/)?.output.1 ?? "curl failed"
    return .failed(String(reason), isTemporary: Self.retryableExits.contains(exit))
  }

  private func read(head: String, body: [UInt8]) -> Attempt {
    // Provisional responses may come first.
    let status = head.matches(of: /(?m)^HTTP\S* (\d{3})/).last.flatMap { Int($0.output.1) } ?? 0
    let retryAfter = head.firstMatch(of: /(?im)^retry-after: *(.+)/).map { String($0.output.1) }
    let attempt = read(status: status, retryAfter: retryAfter, body)
    guard !usesProtobuf, [400, 415].contains(status), case .failed(let reason, _, _) = attempt else {
      return attempt
    }
    return .failed("\(reason); if the receiver does not accept JSON, use --encoding protobuf", isTemporary: false)
  }

  /// Interprets an HTTP response.
  package func read(status: Int, retryAfter: String?, _ body: [UInt8]) -> Attempt {
    if usesProtobuf, (200..<300).contains(status) { return Self.read(protobuf: body) }
    let text = String(decoding: body, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
    return Self.read(status: status, retryAfter: retryAfter, text)
  }

  /// Interprets the protobuf response to a request that has succeeded.
  package static func read(protobuf body: [UInt8]) -> Attempt {
    guard let response = OTLPMessage.response.decode(body[...]) else {
      return .failed("the response is not protobuf; expected an OTLP response", isTemporary: false)
    }
    return read(status: 200, retryAfter: nil, response.json)
  }

  private static func read(status: Int, retryAfter: String?, _ body: String) -> Attempt {
    let json = (try? JSONSerialization.jsonObject(with: Data(body.utf8))) as? [String: Any]
    guard (200..<300).contains(status) else {
      let message = (json?["message"] as? String ?? body).prefix(300).split(whereSeparator: \.isNewline).joined(
        separator: " ")
      let hint = [404: "; this URL does not accept this signal type", 413: "; use a smaller --batch"][status] ?? ""
      return .failed(
        "the receiver returned HTTP \(status)" + (message.isEmpty ? "" : " (\(message))") + hint,
        isTemporary: retryableStatuses.contains(status),
        delay: retryAfter.flatMap(delay))
    }
    guard body.isEmpty || json != nil else {
      return .failed("the response is not JSON; expected an OTLP response", isTemporary: false)
    }
    let partial = json?["partialSuccess"] as? [String: Any] ?? [:]
    let rejected = (partial["rejectedSpans"] ?? partial["rejectedDataPoints"]).flatMap { Int("\($0)") }
    return .accepted(Receipt(rejected: rejected ?? 0, message: partial["errorMessage"] as? String ?? ""))
  }

  /// Parses a Retry-After value, either seconds or a date (RFC 9110, section 10.2.3).
  private static func delay(_ text: String) -> Double? {
    let dates = DateFormatter()
    dates.locale = Locale(identifier: "en_US_POSIX")
    dates.dateFormat = "EEE, dd MMM yyyy HH:mm:ss zzz"
    return UInt32(text).map(Double.init) ?? dates.date(from: text)?.timeIntervalSinceNow
  }
}
