import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets

/// The client that runs a test suite once, and serves the API through which the tests report results and start faults.
/// See docs/how-to/fault-tests.md.
final class SuiteClient: HostRole {
  private static let port: UInt16 = 8_470
  /// The wheel's plugin would collect scenarios as tests, and the project's directory is read-only.
  private static let pytestOptions = "-p faultline_faults -p no:faultline -o cache_dir=/tmp/.pytest_cache"

  let program: ServerSettings.Program?
  private let settings: SuiteSettings
  private let suite: SuiteRun
  /// Listens on loopback, so that only the tests can reach it, and no fault can cut them off.
  private let server = HTTPServer(ip: SocketAddress.loopback, port: port)
  private var process: (any HostedProcess)?
  private var output = TestOutput()
  /// The tests that the API has started. What they print is not a result.
  private var reportedTests: Set<String> = []
  /// The line of output that most likely says why the current test, or the command, has failed.
  private var explanation: (line: String, isError: Bool)?

  init(_ program: ServerSettings.Program, _ settings: SuiteSettings, _ suite: SuiteRun) {
    self.program = program
    self.settings = settings
    self.suite = suite
  }

  var deadline: Instant {
    suite.isFinished ? .never : process == nil ? .zero : suite.lastProgress + settings.timeout
  }

  func advance(on host: MachineHost) throws {
    guard !suite.isFinished else { return }
    guard process != nil || suite.results == nil else {
      return suite.finish(.killed("by a fault on its host"), explanation: nil, on: host)
    }
    let process = try process ?? start(on: host)
    self.process = process
    for line in process.takeText() {
      try host.log(line)
      host.takeAssertion(in: line)
      remember(line)
      if reportedTests.isEmpty, let event = output.event(in: line) { suite.take(event, on: host) }
    }
    try server.poll(on: host) { handle($0, on: host) }
    if let end = process.end {
      guard end.limit == nil, !end.isMissingProgram else {
        throw host.failure(after: end, of: process).attributedToClient
      }
      if let event = output.missingResults { suite.take(event, on: host) }
      suite.finish(.ended(end), explanation: explanation?.line, on: host)
    } else if deadline <= host.clock {
      let time = HumanFormat.duration(settings.timeout.count)
      suite.finish(.killed("after it had hung for \(time)"), explanation: nil, on: host)
      self.process = nil
    }
  }

  private func remember(_ line: String) {
    let text = line.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    let isError = text.lowercased().contains("error")
    if !text.isEmpty, isError || explanation?.isError != true { explanation = (text, isError) }
  }

  private func start(on host: MachineHost) throws -> any HostedProcess {
    guard var program else { preconditionFailure("a suite has a program") }
    let inherited = program.effectiveEnvironment
    func append(_ value: String, to name: String, separator: String) {
      program.environment[name] = [inherited[name], value].compactMap(\.self).joined(separator: separator)
    }
    append(SuiteSettings.toolDirectory, to: "PATH", separator: ":")
    append(SuiteSettings.toolDirectory, to: "PYTHONPATH", separator: ":")
    append(Self.pytestOptions, to: "PYTEST_ADDOPTS", separator: " ")
    program.environment["FAULTLINE_API"] = "http://127.0.0.1:\(Self.port)"
    if host.network.publishedPorts[ToxiproxySettings().port] == nil { host.add(Toxiproxy(besideAPI: Self.port)) }
    var command = program.expand(settings.command, on: host)
    command.directory = settings.directory
    suite.start(named: settings.command.line, on: host)
    do {
      return try host.launch(command, number: 0, hasInput: false, mergesOutput: true)
    } catch {
      throw ProcessFailure(brokenClient: "\(error)")
    }
  }

  private func handle(_ exchange: HTTPExchange, on host: MachineHost) {
    let path = exchange.path
    if path.first == "faults" {
      host.note(
        exchange.method == "POST"
          ? "the test starts \(exchange.text.prefix(200))"
          : "the test ends \(path.count > 1 ? "fault " + path[1] : "its faults")")
    }
    switch (exchange.method, path.first, path.count) {
    case ("POST", "faults", 1): suite.faults.start(exchange, in: suite.currentTest)
    case ("DELETE", "faults", 1): suite.faults.stopAll(exchange.respond(after:))
    case ("DELETE", "faults", 2): suite.faults.stop(id: path[1], exchange)
    case ("GET", "nodes", 1): exchange.respond(.ok, json: .map(suite.names.mapValues { .list($0.map(Value.text)) }))
    case ("POST", "tests", 1): report(exchange, on: host)
    default:
      exchange.respond(
        .notFound,
        "found \(exchange.method) /\(path.joined(separator: "/")); expected POST /faults, DELETE /faults, "
          + "DELETE /faults/ID, GET /nodes or POST /tests\n")
    }
  }

  private func report(_ exchange: HTTPExchange, on host: MachineHost) {
    let fields = exchange.json
    let status = fields?["status"]?.text ?? ""
    let outcome = TestResult.Outcome(rawValue: status)
    guard let name = fields?["name"]?.text, status == "started" || outcome ?? .unfinished != .unfinished else {
      return exchange.respond(
        .badRequest, "expected JSON with `name`, and a `status` of started, passed, failed or skipped\n")
    }
    let message = fields?["message"]?.text ?? (outcome == .failed ? explanation?.line : nil) ?? ""
    explanation = nil
    if outcome == nil { reportedTests.insert(name) } else { reportedTests.remove(name) }
    suite.take(outcome.map { .ended(name, $0, message: message) } ?? .started(name), on: host) {
      exchange.respond(.noContent)
    }
  }
}
