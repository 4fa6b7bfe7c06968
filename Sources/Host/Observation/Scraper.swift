import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineSockets
import FaultlineSystem
import FaultlineWorkloads

/// The result of one scrape of a server's Prometheus metrics endpoint.
package struct Scrape {
  package struct Sample {
    let name: String
    /// Alternating label names and values.
    var labels: [String] = []
    let value: Double
  }

  let job: String
  let interval: Nanoseconds
  /// The time elapsed since the scrape started.
  let age: Nanoseconds
  /// The scraped samples, or empty if the scrape failed.
  let samples: [Sample]
}

/// The endpoint that exposes a server's metrics.
package struct MetricsEndpoint: Hashable, Sendable {
  package var port: UInt16 = 0
  package var path = "/metrics"
  package var interval = Nanoseconds.seconds(1)
  package var job: String?

  package static let keys = Section(
    "The endpoint that exposes the server's metrics in the Prometheus text format.", Self()
  ) {
    Key("port", \.port, .integer(1...65_535), "The port of the metrics endpoint.").required
    Key("path", \.path, .text, "The URL path of the metrics endpoint.")
    Key("every", \.interval, .duration(.milliseconds(10) ... .seconds(86_400)), "The metrics scrape interval.")
    Key("job", \.job, .text, "The `job` label of the scraped series.").otherwise("the name of the role")
  } check: { metrics, fields throws(ScenarioError) in
    guard !metrics.path.hasPrefix("/") || metrics.path.contains(where: \.isWhitespace) else { return }
    throw try fields.required("path").mismatch(expected: "a path such as /metrics")
  }
}

/// Scrapes the server's metrics at a fixed interval once the cluster is ready.
package final class Scraper: HostTask {
  /// As many as Prometheus follows.
  private static let maxRedirects = 10

  private let settings: MetricsEndpoint
  private let observations: HostObservations
  private var call: HTTPCall?
  /// The requests of the present scrape: the first one, and one for each redirect.
  private var requests: [HTTPRequest] = []
  private var startedAt = Instant.zero
  package private(set) var deadline = Instant.zero

  package init(_ settings: MetricsEndpoint, _ observations: HostObservations) {
    self.settings = settings
    self.observations = observations
  }

  package func advance(on host: HostContext) throws -> Bool {
    while let response = try call?.poll(on: host) {
      if let next = redirect(in: response, on: host) {
        send(next, on: host)
      } else {
        finish(samples(in: response, on: host), on: host)
      }
    }
    guard host.lifecycle.isReady else {
      deadline = .never
      return true
    }
    guard deadline <= host.clock || deadline == .never else { return true }
    // Skip the first scrape, which would report a starting server as down.
    let isDue = deadline != .zero
    let interval = settings.interval.count
    deadline = Instant(nanoseconds: (host.clock.nanoseconds / interval + 1) * interval)
    if isDue { begin(on: host) }
    return true
  }

  private func begin(on host: HostContext) {
    startedAt = host.clock
    requests = []
    var request = HTTPRequest()
    (request.host, request.port, request.path) = (host.name, settings.port, settings.path)
    send(request, on: host)
  }

  private func send(_ request: HTTPRequest, on host: HostContext) {
    requests.append(request)
    let address = request.host == host.name ? host.network.stack.listener(on: request.port) : nil
    guard address != nil || request.host != host.name else { return finish([], on: host) }
    call = HTTPCall(request, headers: ["Accept: text/plain;version=0.0.4"], to: address, until: deadline, on: host)
  }

  /// Returns the request that a response asks for; nil if it is no redirect to a host of the cluster.
  private func redirect(in response: Result<[UInt8], HTTPCall.Failure>, on host: HostContext) -> HTTPRequest? {
    guard case .failure(let failure) = response, requests.count <= Self.maxRedirects,
      var next = failure.location.flatMap({ requests.last?.redirected(to: $0) })
    else { return nil }
    let byAddress = host.cluster.names.indices.first { host.cluster.ip(of: $0) == SocketAddress.parseIP(next.host) }
    next.host = byAddress.map { host.cluster.names[$0] } ?? next.host
    if ["localhost", "127.0.0.1", "0.0.0.0"].contains(next.host) { next.host = host.name }
    return host.cluster.names.contains(next.host) ? next : nil
  }

  private func finish(_ samples: [Scrape.Sample], on host: HostContext) {
    end(on: host)
    observations.values.take(samples, at: host.clock)
    let job = settings.job ?? Hosts.role(of: host.name)
    observations.scrapes.append(
      Scrape(job: job, interval: settings.interval, age: host.clock - startedAt, samples: samples))
  }

  package func end(on host: HostContext) { call.take()?.close(on: host) }

  private func samples(in response: Result<[UInt8], HTTPCall.Failure>, on host: HostContext) -> [Scrape.Sample] {
    func reportInvalid(_ found: String, _ expected: String) -> [Scrape.Sample] {
      host.log.parseErrors.append(
        "responded to the scrape of :\(settings.port)\(settings.path) with \(found); expected \(expected)")
      return []
    }
    // An unhealthy server may temporarily return 5xx.
    if case .failure(let failure) = response, let status = failure.status, status / 100 != 5 {
      return reportInvalid("the status \(status)", "200")
    }
    guard case .success(let body) = response else { return [] }
    var samples: [Scrape.Sample] = []
    for line in body.split(separator: UInt8(ascii: "\n")) {
      guard let first = line.first(where: { $0 > 32 }), first != UInt8(ascii: "#") else { continue }
      guard let sample = Scrape.Sample(line) else {
        return reportInvalid(
          "'\(String(decoding: line.prefix(80), as: UTF8.self))'", "the Prometheus or OpenMetrics text format")
      }
      samples.append(sample)
    }
    return samples + [Scrape.Sample(name: "up", value: 1)]
  }
}

extension HTTPRequest {
  fileprivate func redirected(to location: String) -> HTTPRequest? {
    location.resolved(againstURL: "http://\(host):\(port)\(path)").flatMap { HTTPRequest(line: "GET \($0)") }
  }
}

extension Scrape.Sample {
  /// Parses a line such as `name{label="value"} 1.5`, ignoring a trailing timestamp or exemplar.
  init?(_ line: ArraySlice<UInt8>) {
    var rest = line
    func skip(_ character: Unicode.Scalar) -> Bool {
      rest = rest.drop { $0 <= 32 }
      guard rest.first == UInt8(ascii: character) else { return false }
      rest.removeFirst()
      return true
    }
    func word(while belongs: (UInt8) -> Bool) -> String {
      let word = rest.drop { $0 <= 32 }.prefix(while: belongs)
      rest = rest[word.endIndex...]
      return String(decoding: word, as: UTF8.self)
    }
    func identifier() -> String? {
      let name = word { (48...58).contains($0) || (97...122).contains($0 | 32) || $0 == UInt8(ascii: "_") }
      return name.first?.isNumber == false ? name : nil
    }
    guard let name = identifier() else { return nil }
    var labels: [String] = []
    if skip("{") {
      while !skip("}") {
        guard let label = identifier(), skip("="), skip("\"") else { return nil }
        var text: [UInt8] = []
        while let byte = rest.popFirst(), byte != UInt8(ascii: "\"") {
          let escaped = byte == UInt8(ascii: "\\") ? rest.popFirst() : nil
          text.append(escaped == UInt8(ascii: "n") ? 10 : escaped ?? byte)
        }
        labels += [label, String(decoding: text, as: UTF8.self)]
        _ = skip(",")
      }
    }
    guard let value = Double(word { $0 > 32 }) else { return nil }
    self.init(name: name, labels: labels, value: value)
  }
}
