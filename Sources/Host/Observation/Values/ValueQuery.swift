import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime

/// Reads values of one server once. Values with the same request or command come from the same moment, and the others
/// are read in the given order. The owner must poll the query until it has a result, or close it.
package final class ValueQuery {
  package struct Reading {
    package var values: [String: Value] = [:]
    /// What was found instead of each missing value.
    package var failures: [String: [String]] = [:]

    package init() {}

    /// Returns a value, or throws the reason why it is missing.
    package func require(_ name: String) throws(HTTPCall.Failure) -> Value {
      guard let value = values[name] else { throw .init(reason: failures[name]?.last ?? "it is empty") }
      return value
    }
  }

  private let node: Int
  private let end: Instant
  private var remaining: [(name: String, source: ValueSource)]
  private var call: HTTPCall?
  private var command: RepeatingCommand?
  private var reading = Reading()

  /// Only a query of the host's own server can have commands.
  package init(_ sources: [(name: String, source: ValueSource)], of node: Int, until end: Instant) {
    remaining = sources
    self.node = node
    self.end = end
  }

  package var deadline: Instant { command?.deadline ?? end }

  /// Returns the reading; nil while a request or a command is in progress.
  package func poll(on host: HostContext) throws -> Reading? {
    while let next = remaining.first?.source {
      let sources = remaining.filter { $0.source.request == next.request && $0.source.command == next.command }
      if let request = next.request {
        call = call ?? HTTPCall(request, ["node": host.cluster.names[node]], until: end, on: host)
        guard let response = try call?.poll(on: host) else { return nil }
        take(response, for: sources)
      } else if let text = next.command {
        precondition(node == host.index, "a command must run on the node whose value it prints")
        command = command ?? RepeatingCommand(text, timeout: end - host.clock)
        guard let result = try command?.advance(on: host) else { return nil }
        take(result, for: sources, on: host)
      }
      close(on: host)
      remaining.removeAll { sources.map(\.name).contains($0.name) }
    }
    return reading
  }

  package func close(on host: HostContext) {
    call.take()?.close(on: host)
    command = nil
  }

  private func take(
    _ response: Result<[UInt8], HTTPCall.Failure>, for sources: [(name: String, source: ValueSource)]
  ) {
    let needsLines = sources.contains { $0.source.metric != nil }
    let lines = needsLines ? (try? response.get())?.split(separator: UInt8(ascii: "\n")) ?? [] : []
    for (name, source) in sources {
      do throws(HTTPCall.Failure) {
        let body = try response.get()
        if let metric = source.metric {
          guard let value = metric.value(in: lines) else {
            throw .init(reason: "the server does not export \(metric.text)")
          }
          reading.values[name] = value
        } else {
          let whole =
            (try? Value(json: body)) ?? .text(String(decoding: body, as: UTF8.self)[...].trimmingWhitespace)
          reading.values[name] = try whole.field(source.field)
        }
      } catch {
        reading.failures[name] = [error.reason]
      }
    }
  }

  private func take(
    _ result: RepeatingCommand.Result, for sources: [(name: String, source: ValueSource)], on host: HostContext
  ) {
    let output = result.output.joined(separator: "\n")
    for (name, source) in sources {
      let whole = output.split(whereSeparator: \.isWhitespace).joined(separator: " ")
      let text = source.match == nil ? whole : source.match.flatMap(host.pattern)?.capture(in: output)
      if result.failure == nil, let text, !text.isEmpty {
        reading.values[name] = .text(text)
      } else {
        reading.failures[name] = result.failure.map { [$0.description] } ?? result.output
      }
    }
  }
}

extension Value {
  /// Returns the value at a path such as `header.term`, or the whole value if the path is nil.
  package func field(_ path: String?) throws(HTTPCall.Failure) -> Value {
    var value = self
    for name in path?.split(separator: ".").map(String.init) ?? [] {
      guard let inner = value[name] else {
        throw .init(
          reason: "the response has no field \(quoted(name))"
            + suggestion(for: name, among: value.members.map(\.key)))
      }
      value = inner
    }
    return value
  }
}

/// Reads values of the host's own server at intervals, while that server is ready.
package final class ValueProbe: HostTask {
  private static let timeout = Nanoseconds.seconds(5)

  private let sources: [(name: String, source: ValueSource)]
  private let values: NodeValues
  private let isReady: () -> Bool
  private var query: ValueQuery?
  /// The start of the server that is being read. A result from before a restart would look like a later one.
  private var start = 0
  package private(set) var deadline = Instant.never

  private init(
    _ sources: [(name: String, source: ValueSource)], _ values: NodeValues, isReady: @escaping () -> Bool
  ) {
    self.sources = sources
    self.values = values
    self.isReady = isReady
  }

  /// Returns one probe for each distinct command or request.
  package static func all(for sources: [String: ValueSource], _ values: NodeValues, isReady: @escaping () -> Bool)
    -> [ValueProbe]
  {
    let polled = sources.sorted { $0.key < $1.key }.map { (name: $0, source: $1) }.filter {
      $1.command != nil || $1.request != nil
    }
    return polled.grouped { [$1.command?.line, $1.request?.line] }.map {
      ValueProbe($0.elements, values, isReady: isReady)
    }
  }

  package func advance(on host: HostContext) throws -> Bool {
    if exchange(&start, with: values.starts) != start || !isReady() { end(on: host) }
    guard isReady() else { return true }
    if query == nil, deadline <= host.clock || deadline == .never {
      query = ValueQuery(sources, of: host.index, until: host.clock + Self.timeout)
    }
    guard let reading = try query?.poll(on: host) else {
      deadline = query?.deadline ?? deadline
      return true
    }
    query = nil
    deadline = host.clock + (sources.map(\.source.interval).min() ?? .zero)
    for (name, source) in sources {
      guard let found = reading.failures[name] else { continue }
      values.monitor.missing.consider(found.map(host.secrets.sanitized), for: name, like: source.match ?? "")
    }
    if reading.failures[ValueName.role] != nil { values.withdrawClaim() }
    values.take(polled: reading.values, at: host.clock)
    return true
  }

  package func end(on host: HostContext) {
    query.take()?.close(on: host)
    deadline = .never
  }
}
