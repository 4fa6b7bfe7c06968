import FaultlineEngine
import FaultlinePrimitives
import FaultlineSockets

/// The result of one scrape of a server's Prometheus metrics endpoint.
struct Scrape {
  struct Sample {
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

/// Scrapes the server's metrics at a fixed interval once the cluster is ready.
final class Scraper: HostTask {
  private let settings: ServerSettings.Program.Metrics
  private var connection: BufferedSocket?
  private var startedAt = Instant.zero
  private(set) var deadline = Instant.zero

  init(_ settings: ServerSettings.Program.Metrics) { self.settings = settings }

  func advance(on host: MachineHost) -> Bool {
    if let response = connection?.exchange(on: &host.network.stack) {
      finish(samples(in: response, on: host), on: host)
    } else if let connection, connection.isAtEnd || deadline <= host.clock {
      finish([], on: host)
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

  private func begin(on host: MachineHost) {
    startedAt = host.clock
    guard let address = host.network.stack.listener(on: settings.port) else { return finish([], on: host) }
    var new = BufferedSocket(host.network.stack.open(isStream: true))
    // `connect` throws while the connection is still in progress.
    try? host.network.stack.connect(new.number, to: address)
    new.send(
      "GET \(settings.path) HTTP/1.1",
      ["Host: \(host.name):\(settings.port)", "Accept: text/plain;version=0.0.4", "Connection: close"])
    connection = new
  }

  private func finish(_ samples: [Scrape.Sample], on host: MachineHost) {
    end(on: host)
    host.takeValues(in: samples)
    let job = settings.job ?? Hosts.role(of: host.name)
    host.stepObservations.scrapes.append(
      Scrape(job: job, interval: settings.interval, age: host.clock - startedAt, samples: samples))
  }

  func end(on host: MachineHost) {
    if let connection = connection.take() { host.network.stack.close(connection.number) }
  }

  private func samples(in response: HTTPMessage, on host: MachineHost) -> [Scrape.Sample] {
    func reportInvalid(_ found: String, _ expected: String) -> [Scrape.Sample] {
      host.stepObservations.parseErrors.append(
        "responded to the scrape of :\(settings.port)\(settings.path) with \(found); expected \(expected)")
      return []
    }
    let status = response.start.split(separator: " ").dropFirst().first ?? ""
    // An unhealthy server may temporarily return 5xx.
    guard status == "200" else {
      return status.hasPrefix("5") ? [] : reportInvalid("'\(response.start.prefix(80))'", "200")
    }
    var samples: [Scrape.Sample] = []
    for line in response.body.split(separator: UInt8(ascii: "\n")) {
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
