import FaultlineExperiments
import FaultlineHosted
import FaultlineLanguage
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorld

/// A simulated cluster of your nodes, with the faults that it suffers, the requests that it gets, and the rules that it
/// must keep. The nodes conform to `Node` or to `FastProgram`.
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
  /// What clients send to a `Node`, and what became of it in the last run.
  private var source: HostedRequests?
  private var sent: [HostedOperation] = []
  private(set) var recording = Recording(processes: [])
  private var rules: [Rule<N>] = []
  /// Why the cluster cannot run.
  private var problem: String?
  /// The nodes that were up when the last run ended, in the order of their numbers.
  public private(set) var nodes: [N] = []
  /// Identifies the last run: two runs with the same digest have taken the same course. Empty before the first run.
  public private(set) var digest = ""
  /// The number of events of the last run.
  public private(set) var eventCount = 0
  /// Whether spans and metrics are recorded. Without them a run is faster, and takes the same course.
  public var recordsTelemetry = true

  /// - Parameters:
  ///   - nodes: the number of nodes, from 1 to 10,000.
  ///   - make: makes the node with a given number, from 0, as it is whenever its process starts.
  public init(nodes: Int, make: @escaping @Sendable (Int) -> N) {
    count = nodes
    self.make = make
  }

  // MARK: What happens

  /// Injects a fault.
  ///
  /// - Parameter length: how long it lasts; nil for a fault that is over at once, such as a restart, or that lasts until
  ///   the end.
  public func inject(_ fault: Fault, at time: Duration, for length: Duration? = nil) {
    faults.append("{at: \(time.text), \(length.map { "for: \($0.text), " } ?? "")\(fault)}")
  }

  /// Injects faults again and again, each time one of these at random.
  ///
  /// - Parameters:
  ///   - pause: the time from one injection to the next.
  ///   - period: the time in which the faults begin.
  ///   - length: how long each one lasts, unless it is over at once.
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
      return problem = "it has two sources of requests; expected one, which can make different requests"
    }
    guard pause > .zero, start >= .zero, start < stop else {
      return problem = "its requests begin at \(start), end at \(stop), and come every \(pause)"
    }
    requests = .init(
      milliPerSecond: UInt64(max(1, 1_000_000_000_000 / Nanoseconds(pause).count)),
      window: (.zero + Nanoseconds(start))..<(.zero + Nanoseconds(stop)))
  }

  /// Changes a setting of the scenario, such as `set("network.latency", "1ms..20ms")`. `docs/reference/scenarios.md` lists them.
  public func set(_ key: String, _ value: String) { settings.append((key, value)) }

  // MARK: What must hold

  /// Adds rules, such as those of a `ScenarioNode`.
  public func require(_ rules: [Rule<N>]) { self.rules += rules }

  /// A rule that must hold after every event. It is given the nodes that are up.
  public func always(_ name: String, _ holds: @escaping @Sendable ([N]) -> Bool) {
    rules.append(.always(name, holds))
  }

  /// A rule that must hold at least once within this time after the last fault has ended.
  public func eventually(_ name: String, within time: Duration, _ holds: @escaping @Sendable ([N]) -> Bool) {
    rules.append(.eventually(name, within: time, holds))
  }

  // MARK: Running

  /// - Parameter take: is given the checker at the end of the run.
  private func run<Host: Hosting>(
    _: Host.Type, _ source: Host.Member.Requests?, for duration: Duration, take: (Host.Checker) -> Void = { _ in }
  ) throws where Host.Guest == N {
    if let problem { throw ClusterError("the cluster cannot run: \(problem)") }
    let settings = ClusterSettings<Host>(
      nodes: count, plan: GuestPlan(make: make, source: source, requests: requests, rules: rules))
    let scenario: Scenario
    do { scenario = try self.scenario(of: settings, duration) } catch {
      throw ClusterError("\(error.message), in\n\(error.file)")
    }
    if let obstacle = scenario.obstacle { throw ClusterError("the cluster cannot run: \(obstacle)") }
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
        "\(violation.invariant) was broken at \(HumanFormat.moment(violation.at.nanoseconds)) "
          + "on \(recording.processes[violation.process]): \(violation.detail)")
    }
    guard let problem = result.problem else { return }
    // With many seeds, a fault may have no effect in some of them.
    guard result.verdict == .inconclusive, let test = Simulated.current else { throw ClusterError(problem) }
    test.doubt(problem)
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
      // The user has not seen this text, so the error shows it.
      throw ScenarioError(at: Place(file: text, line: error.line, column: error.column), error.description)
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
  ///   - message: makes the request with a given number, from 0. It must always make the same one.
  public func requests(
    every pause: Duration, from start: Duration = .zero, until stop: Duration,
    _ message: @escaping @Sendable (Int) -> N.Message
  ) {
    scheduleRequests(every: pause, from: start, until: stop)
    source = NodeHosting<N>.requests(expectsReply: true, message)
  }

  /// Sends messages from clients that expect no reply, each to a random live node.
  public func messages(
    every pause: Duration, from start: Duration = .zero, until stop: Duration,
    _ message: @escaping @Sendable (Int) -> N.Message
  ) {
    scheduleRequests(every: pause, from: start, until: stop)
    source = NodeHosting<N>.requests(expectsReply: false, message)
  }

  /// Runs the cluster from the beginning, on virtual time. A run proves nothing if a fault had no effect; with the trait
  /// `.simulated`, this is an error only if it is so with every seed.
  ///
  /// - Throws: `ClusterError` if a rule was broken, a node made a mistake, or the settings are wrong.
  public func run(for duration: Duration) async throws { try runNow(for: duration) }

  package func runNow(for duration: Duration) throws {
    try run(NodeHosting<N>.self, source, for: duration) { sent = $0.operations }
  }
}

extension Cluster where N: FastProgram {
  /// A cluster of 1 to 10,000 nodes with their default settings.
  public convenience init(nodes: Int) { self.init(nodes: nodes) { ProgramHosting<N>.make($0, of: nodes) } }

  /// Sends the requests of `FastProgram.requests`, each to a random live node.
  ///
  /// - Parameter pause: the mean time between two requests.
  public func requests(every pause: Duration, from start: Duration = .zero, until stop: Duration) {
    guard N.requests != nil else { return problem = "`\(N.self).requests` is nil; expected a source of requests" }
    scheduleRequests(every: pause, from: start, until: stop)
  }

  /// Runs the cluster from the beginning, on virtual time.
  ///
  /// - Throws: `ClusterError` if a rule was broken, or the settings are wrong.
  public func run(for duration: Duration) async throws { try runNow(for: duration) }

  package func runNow(for duration: Duration) throws { try run(ProgramHosting<N>.self, N.requests, for: duration) }
}

/// Lets a `Cluster` be the program of a scenario.
struct ClusterSettings<Host: Hosting>: GuestSettings {
  typealias Member = Host.Member
  typealias Checker = Host.Checker

  let nodes: Int
  /// nil until the scenario is read.
  var plan: GuestPlan<Host>?

  static func == (left: Self, right: Self) -> Bool { left.nodes == right.nodes && left.plan === right.plan }
  func hash(into hasher: inout Hasher) { hasher.combine(nodes) }

  static func keys(_ nodes: [String]) -> Section<Self> {
    Section("The settings of the program `\(name)`.", Self(nodes: nodes.count)) {}
  }

  /// Also needed while the scenario is read.
  func requestWindow(in duration: Nanoseconds) -> Range<Instant>? { plan?.requests?.window }

  func guests(over duration: Nanoseconds) -> GuestPlan<Host> {
    guard let plan else { preconditionFailure("a cluster makes the nodes before it runs") }
    return plan
  }
}

/// Why a run of a cluster failed, or could not begin.
public struct ClusterError: Error, CustomStringConvertible, Sendable {
  public let description: String
  // Plain spaces, so that users can search for the text.
  init(_ description: String) { self.description = description.replacing("\u{A0}", with: " ") }
}

extension Duration {
  /// The duration as in a scenario file.
  var text: String { "\(Nanoseconds(self).count)ns" }
}

extension RunResult {
  /// Why the run failed or proves nothing, if not because of a violation.
  fileprivate var problem: String? {
    let summary = summary()
    return summary.verdict == .pass ? nil : "\(summary.sentence)"
  }
}
