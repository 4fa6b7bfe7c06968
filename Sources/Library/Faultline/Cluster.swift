import FaultlineConfiguration
import FaultlineEngine
import FaultlineHosted
import FaultlineNode
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios

/// A simulated cluster of your nodes, with its faults, client requests and rules to check. The nodes conform to
/// `Node` or `FastProgram`.
///
/// ```swift
/// let cluster = Cluster(nodes: 5) { _ in Gauge() }
/// cluster.inject(.partition(.halves), at: .seconds(2), for: .seconds(5))
/// cluster.messages(every: .milliseconds(100), until: .seconds(20)) { .highest($0) }
/// try await cluster.run(for: .seconds(30))
/// #expect(Set(cluster.nodes.map(\.highest)).count == 1)
/// ```
public final class Cluster<N: Sendable> {
  private let count: Int
  private let make: @Sendable (Int) -> N
  private var faults: [String] = []
  private var settings: [(key: String, value: String)] = []
  private var requests: RequestSchedule?
  /// The source of client requests for a `Node`.
  private var source: HostedRequests?
  /// The client operations of the last run.
  private var sent: [HostedOperation] = []
  private(set) var recording = Recording(processes: [])
  private var rules: [Rule<N>] = []
  /// A configuration error that prevents the cluster from running.
  private var problem: String?
  /// The nodes that were up when the last run ended, ordered by index.
  public private(set) var nodes: [N] = []
  /// The digest of the last run. Runs with the same digest executed identically. Empty before the first run.
  public private(set) var digest = ""
  /// The number of events of the last run.
  public private(set) var eventCount = 0
  /// Whether spans and metrics are recorded. Disabling them speeds up a run without changing its behavior.
  public var recordsTelemetry = true

  /// Creates a cluster with no faults, requests or rules.
  ///
  /// - Parameters:
  ///   - nodes: the number of nodes, from 1 to 10,000.
  ///   - make: creates the node with a given zero-based index. Called whenever its process starts.
  public init(nodes: Int, make: @escaping @Sendable (Int) -> N) {
    count = nodes
    self.make = make
  }

  // MARK: Faults and requests

  /// Injects a fault.
  ///
  /// - Parameter length: the fault's duration; nil if it is instantaneous, like a restart, or lasts until the end
  ///   of the run.
  public func inject(_ fault: Fault, at time: Duration, for length: Duration? = nil) {
    faults.append("{at: \(time.text), \(length.map { "for: \($0.text), " } ?? "")\(fault)}")
  }

  /// Repeatedly injects a fault chosen at random from `faults`.
  ///
  /// - Parameters:
  ///   - pause: the time from one injection to the next.
  ///   - period: the interval in which the faults start.
  ///   - length: the duration of each fault that is not instantaneous.
  public func inject(
    oneOf faults: [Fault], every pause: Range<Duration>, between period: Range<Duration>, for length: Duration
  ) {
    let branches = faults.map { $0.isInstant ? "{\($0)}" : "{\($0), for: \(length.text)}" }
    self.faults.append(
      "{every: \(pause.lowerBound.text)..\(pause.upperBound.text), "
        + "between: [\(period.lowerBound.text), \(period.upperBound.text)], "
        + "one_of: [\(branches.joined(separator: ", "))]}")
  }

  private func scheduleRequests(every pause: Duration, from start: Duration, until stop: Duration) {
    guard requests == nil else {
      return problem = "found two sources of requests; combine them into one that generates all requests"
    }
    guard pause >= .nanoseconds(1), start >= .zero, start < stop else {
      return problem = "invalid request schedule: from \(start) until \(stop), every \(pause)"
    }
    requests = .init(
      milliPerSecond: UInt64(max(1, 1_000_000_000_000 / Nanoseconds(pause).count)),
      window: (.zero + Nanoseconds(start))..<(.zero + Nanoseconds(stop)))
  }

  /// Overrides a scenario setting, as in `set("network.latency", "1ms..20ms")`. See `docs/reference/scenarios.md`
  /// for the available keys.
  public func set(_ key: String, _ value: String) { settings.append((key, value)) }

  // MARK: Rules

  /// Adds rules that the cluster must satisfy, such as `ScenarioNode.rules`.
  public func require(_ rules: [Rule<N>]) { self.rules += rules }

  /// Adds an invariant that must hold after every event. `holds` receives the nodes that are up.
  public func always(_ name: String, _ holds: @escaping @Sendable ([N]) -> Bool) {
    rules.append(.always(name, holds))
  }

  /// Adds a condition that must hold at least once within `time` after the last fault ends.
  public func eventually(_ name: String, within time: Duration, _ holds: @escaping @Sendable ([N]) -> Bool) {
    rules.append(.eventually(name, within: time, holds))
  }

  // MARK: Running

  private func prepare<Host: Hosting>(_: Host.Type, _ source: Host.Member.Requests?, for duration: Duration) throws
    -> (ClusterSettings<Host>, Scenario)
  where Host.Guest == N {
    if let problem { throw ClusterError("the cluster cannot run: \(problem)") }
    let settings = ClusterSettings<Host>(
      nodes: count, plan: GuestPlan(make: make, source: source, requests: requests, rules: rules))
    let scenario: Scenario
    do { scenario = try self.scenario(of: settings, duration) } catch {
      throw ClusterError("\(error.message), in\n\(error.file)")
    }
    if let unmetRequirement = scenario.unmetRequirement {
      throw ClusterError("the cluster cannot run: \(unmetRequirement)")
    }
    return (settings, scenario)
  }

  /// Runs the cluster for `duration`, and passes the final state of the checker to `take`.
  private func run<Host: Hosting>(
    _: Host.Type, _ source: Host.Member.Requests?, for duration: Duration, take: (Host.Checker) -> Void = { _ in }
  ) throws where Host.Guest == N {
    let (settings, scenario) = try prepare(Host.self, source, for: duration)
    let seed = Simulated.seed
    let run = Run(scenario, seed: seed, telemetry: recordsTelemetry ? nil : .off)
    var simulation = settings.simulation(
      of: scenario, seed: seed, run.telemetry, eventRecording: Simulated.current?.eventRecording ?? .nothing)
    guard let result = run.finish(&simulation, while: { !Task.isCancelled }) else { throw CancellationError() }
    nodes = (0..<count).compactMap { simulation.isUp($0) ? Host.guest(in: simulation.program($0)) : nil }
    take(simulation.checker)
    recording = result.recording
    digest = result.digest.hexadecimal
    eventCount = Int(result.events)
    Simulated.current?.add(result, log: simulation.takeLog())
    if let violation = result.violations.first {
      throw ClusterError(
        "\(violation.invariant) was violated at \(HumanFormat.moment(violation.at.nanoseconds)) "
          + "on \(recording.processes[violation.process]): \(violation.detail)")
    }
    guard let problem = result.problem else { return }
    // With many seeds, a fault may have no effect in some of them.
    guard result.verdict == .inconclusive, let test = Simulated.current else { throw ClusterError(problem) }
    test.markInconclusive(problem)
  }

  private func scenario<S: ProgramSettings>(of program: S, _ duration: Duration) throws(ScenarioError) -> Scenario {
    let text = """
      faultline: 1
      name: \(Simulated.current?.name ?? S.name)
      seed: \(Simulated.seed)
      duration: \(duration.text)
      heal_at: \(duration.text)
      cluster: {nodes: \(count), program: \(S.name)}
      faults:\(faults.isEmpty ? " []" : faults.map { "\n  - \($0)" }.joined())
      expect: [safety]

      """
    var scenario: Scenario
    do throws(ScenarioError) {
      scenario = try ScenarioReader.read(text: text, file: "", settings: settings, guest: S.self)
    } catch {
      // Include the generated scenario in the error, because the user has never seen it.
      throw ScenarioError(at: FileLocation(file: text, line: error.line, column: error.column), error.description)
    }
    scenario.cluster.program = Scenario.ProgramChoice(program)
    return scenario
  }
}

extension Cluster where N: Node {
  /// The requests of the last run that expected a reply, in the order in which they were sent.
  public var operations: [ClientOperation<N.Message>] { sent.compactMap(ClientOperation.init) }

  /// Sends requests from clients, each to a random live node. A request ends when the node replies to it.
  ///
  /// - Parameters:
  ///   - pause: the mean time between two requests.
  ///   - message: creates the request with a given zero-based number. Must be deterministic.
  public func requests(
    every pause: Duration, from start: Duration = .zero, until stop: Duration,
    _ message: @escaping @Sendable (Int) -> N.Message
  ) {
    scheduleRequests(every: pause, from: start, until: stop)
    source = NodeHosting<N>.requests(expectsReply: true, message)
  }

  /// Sends one-way messages from clients, each to a random live node. The clients do not wait for replies.
  public func messages(
    every pause: Duration, from start: Duration = .zero, until stop: Duration,
    _ message: @escaping @Sendable (Int) -> N.Message
  ) {
    scheduleRequests(every: pause, from: start, until: stop)
    source = NodeHosting<N>.requests(expectsReply: false, message)
  }

  /// Runs the cluster from the beginning, on virtual time. A run is inconclusive if a fault had no effect. With the
  /// `.simulated` trait, this is an error only if all seeds are inconclusive.
  ///
  /// - Throws: `ClusterError` if a rule was violated, a node misused the API, or the settings are invalid.
  public func run(for duration: Duration) async throws { try runNow(for: duration) }

  package func runNow(for duration: Duration) throws {
    try run(NodeHosting<N>.self, source, for: duration) { sent = $0.operations }
  }

  package func subject(lasting duration: Duration) throws -> ClusterSubject {
    let (settings, scenario) = try prepare(NodeHosting<N>.self, source, for: duration)
    return ClusterSubject(scenario, settings)
  }
}

extension Cluster where N: FastProgram {
  /// Creates a cluster of 1 to 10,000 nodes with default settings.
  public convenience init(nodes: Int) { self.init(nodes: nodes) { ProgramHosting<N>.make($0, of: nodes) } }

  /// Sends the requests of `FastProgram.requests`, each to a random live node.
  ///
  /// - Parameter pause: the mean time between two requests.
  public func requests(every pause: Duration, from start: Duration = .zero, until stop: Duration) {
    guard N.requests != nil else { return problem = "`\(N.self).requests` is nil; set it to a source of requests" }
    scheduleRequests(every: pause, from: start, until: stop)
  }

  /// Runs the cluster from the beginning, on virtual time.
  ///
  /// - Throws: `ClusterError` if a rule was violated, or the settings are invalid.
  public func run(for duration: Duration) async throws { try runNow(for: duration) }

  package func runNow(for duration: Duration) throws { try run(ProgramHosting<N>.self, N.requests, for: duration) }

  package func subject(lasting duration: Duration) throws -> ClusterSubject {
    let (settings, scenario) = try prepare(ProgramHosting<N>.self, N.requests, for: duration)
    return ClusterSubject(scenario, settings)
  }
}

/// A cluster as a scenario that hunts and the shrinker can vary.
package struct ClusterSubject {
  package let scenario: Scenario
  /// Returns a variation of the scenario if it is valid. Its nodes, requests and rules are code, and must be unchanged.
  package let validate: @Sendable (Scenario) -> Scenario?

  init<Settings: ProgramSettings>(_ scenario: Scenario, _: Settings) {
    self.scenario = scenario
    validate = { candidate in
      var read = try? ScenarioReader.read(written: ScenarioWriter.tree(candidate), guest: Settings.self)
      read?.cluster = scenario.cluster
      return read == candidate ? read : nil
    }
  }
}

/// Adapts a `Cluster` for use as the program of a scenario.
struct ClusterSettings<Host: Hosting>: GuestSettings {
  typealias Member = Host.Member
  typealias Checker = Host.Checker

  let nodes: Int
  /// The nodes, requests and rules of the cluster; nil while the scenario is being parsed.
  var plan: GuestPlan<Host>?

  static func == (left: Self, right: Self) -> Bool { left.nodes == right.nodes && left.plan === right.plan }
  func hash(into hasher: inout Hasher) { hasher.combine(nodes) }

  static func keys(_ nodes: [String]) -> Section<Self> {
    Section("The settings of the program `\(name)`.", Self(nodes: nodes.count)) {}
  }

  /// Returns the time window in which clients send requests, or nil if there is none. This method is also called
  /// while the scenario is being parsed, so it must work when `plan` is nil.
  func requestWindow(in duration: Nanoseconds) -> Range<Instant>? { plan?.requests?.window }

  func guests(over duration: Nanoseconds) -> GuestPlan<Host> {
    guard let plan else { preconditionFailure("the plan must be set before the cluster runs") }
    return plan
  }
}

/// An error indicating that a cluster run failed or could not start.
public struct ClusterError: Error, CustomStringConvertible, Sendable {
  public let description: String
  // Plain spaces, so that users can search for the text.
  package init(_ description: String) { self.description = description.replacing("\u{A0}", with: " ") }
}

extension Duration {
  /// The duration in scenario file syntax.
  var text: String { "\(Nanoseconds(self).count)ns" }
}

extension RunResult {
  /// The reason why the run failed or was inconclusive, or nil if it passed. Applies only to runs that violated no
  /// invariant.
  fileprivate var problem: String? {
    let summary = summary()
    return summary.verdict == .pass ? nil : "\(summary.sentence)"
  }
}
