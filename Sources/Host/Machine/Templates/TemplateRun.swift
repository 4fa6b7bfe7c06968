import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios

/// Schedules the commands of a test template. All hosts of a run share one instance, and hosts with commands poll
/// it. See docs/how-to/existing-tests.md for the scheduling rules.
final class TemplateRun {
  typealias Command = TestTemplate.Command

  private enum Phase: Equatable {
    case waiting, preparing
    /// The test template's driver commands are running, and continue until `heal_at`. The associated value is that
    /// end time, or nil if the cluster is not ready yet.
    case driving(until: Instant?)
    /// Faults have stopped, and the run waits for running commands to exit.
    case draining
    case ending, over
  }

  private static let purpose = Purpose(901, "template")
  private static let maxCommands = 8
  private static let drainTimeout = Nanoseconds.seconds(600)
  private static let pollingInterval = Nanoseconds.milliseconds(100)

  /// The commands of all templates. Each command must succeed in at least one run.
  private let declared: [Command]
  private let choices: Choices
  private let length: Nanoseconds
  /// The commands selected for this run.
  private var commands: [Command] = []
  /// The mean interval between command starts on a node.
  private var pace = Nanoseconds.zero
  private var phase = Phase.waiting
  private var running: [(command: Command, job: RepeatingCommand)] = []
  private var started: [Command] = []
  private var drainDeadline = Instant.never
  private var isSetUp = false
  private var hasLostCommand = false
  private var hasSucceeded = false

  /// Selects a template and its commands from the seed. Returns nil if there are no templates.
  init?(_ templates: [TestTemplate], in scenario: Scenario, seed: UInt64) {
    guard !templates.isEmpty else { return nil }
    declared = templates.flatMap(\.commands)
    choices = Choices(seed: seed)
    length = scenario.healAt - .zero
    let all = templates[draw(0, below: templates.count)].commands
    func one(_ number: UInt64, where matches: (TestTemplate.Kind) -> Bool) -> [Command] {
      let matching = all.filter { matches($0.kind) }
      return matching.isEmpty ? [] : [matching[draw(number, below: matching.count)]]
    }
    let singleton = one(1, where: \.isDriver).filter { $0.kind == .singleton }
    commands = singleton.isEmpty ? all.filter { $0.kind == .parallel || $0.kind == .serial } : singleton
    commands += all.filter { $0.kind == .anytime }
    // A long singleton would otherwise be killed in every run.
    let mayKill = singleton.isEmpty || seed.isMultiple(of: 2)
    commands += one(2) { $0 == .first } + one(3) { $0 == .eventually && mayKill || $0 == .finally }
    // Starting a process is expensive, so the number of commands is independent of run length and node count.
    let rounds: Int64 = 6 << draw(4, below: 3)
    pace = max(Self.pollingInterval, length / rounds * Int64(Set(commands.map(\.node)).count))
  }

  private func draw(_ number: UInt64, for node: Int = -1, below bound: Int) -> Int {
    Int(choices.choose(Self.purpose, Entities(UInt64(node + 1)), number, below: UInt64(bound)))
  }

  private func command(_ kinds: TestTemplate.Kind...) -> Command? { commands.first { kinds.contains($0.kind) } }
  private func runs(_ kind: TestTemplate.Kind) -> Bool { running.contains { $0.command.kind == kind } }

  // MARK: Cluster interface

  func tasks(on host: MachineHost) -> [any HostTask] {
    host.stepObservations.assertions += declared.map { .awaited(property: $0.success, holds: false) }
    return commands.contains { $0.node == host.index } ? [SchedulerTask(self)] : []
  }

  /// Handles the Antithesis SDK lifecycle messages `antithesis_setup` and `stop_faults`.
  func take(_ line: String, on host: MachineHost) {
    guard line.contains("antithesis_setup") || line.hasPrefix(#"{"stop_faults""#), let json = Value(line: line)
    else { return }
    if json["antithesis_setup"] != nil {
      isSetUp = true
      host.history.recordSetupAnnouncement()
    }
    guard let seconds = json["stop_faults"]?.text.flatMap(Double.init), seconds >= 0 else { return }
    host.observer.notifications.append(.stopsFaults(for: Nanoseconds(Int64(min(seconds, 1e6) * 1e9))))
  }

  /// Advances the template's preparation once the nodes are ready. Returns whether the template is ready too.
  func prepare() -> Bool {
    if phase == .waiting, isSetUp { phase = .preparing }
    guard phase == .preparing, running.isEmpty, command(.first).map(started.contains) ?? true else { return false }
    phase = .driving(until: nil)
    return true
  }

  /// Stops launching driver commands at the end of the planned duration. Running commands continue.
  func stopDrivers() {
    if case .driving = phase, command(.singleton, .eventually, .finally) == nil { phase = .over }
  }

  var runningCommand: Command? { running.first?.command }

  /// The reason why the template is not ready.
  var notReadyReason: String {
    running.first.map { "\($0.command.name) was still running" }
      ?? "the test template waits for the message `antithesis_setup`, which no node has sent"
  }

  var inconclusiveReasons: [String] {
    guard phase == .over || command(.singleton, .eventually, .finally) == nil else {
      return ["\(running.first?.command.name ?? "the test template") had not finished when the run ended"]
    }
    if let last = command(.eventually, .finally), !started.contains(last) {
      return ["\(last.name) did not run, because a fault had killed a command"]
    }
    return hasSucceeded ? [] : ["no driver of the test template succeeded"]
  }

  // MARK: Per-host scheduling

  private final class SchedulerTask: HostTask {
    let run: TemplateRun
    var deadline = Instant.zero
    var nextStart = Instant.zero

    init(_ run: TemplateRun) { self.run = run }

    func advance(on host: MachineHost) throws -> Bool {
      if deadline <= host.clock {
        deadline = host.clock + pollingInterval
        run.advancePhase(on: host)
        run.startCommands(on: host, from: &nextStart)
      }
      try run.pollCommands(on: host)
      return true
    }

    func end(on host: MachineHost) { run.killCommands(on: host) }
  }

  private func advancePhase(on host: MachineHost) {
    if phase == .driving(until: nil) { phase = .driving(until: host.clock + length) }
    // Switch early, so that the run cannot end between two polls.
    if case .driving(let end?) = phase, end <= host.clock + Self.pollingInterval * 3 {
      guard command(.singleton, .eventually, .finally) != nil else { return }
      phase = .draining
      drainDeadline = host.clock + Self.drainTimeout
      host.observer.notifications.append(.stopsFaults(for: .seconds(1_000_000)))
    }
    if phase == .draining {
      if command(.eventually) != nil { killCommands(on: host) }
      let isSkipped = hasLostCommand && command(.finally) != nil
      if command(.eventually, .finally) == nil ? !runs(.singleton) : running.isEmpty {
        phase = isSkipped ? .over : .ending
      }
    }
    if phase == .ending, command(.eventually, .finally).map({ started.contains($0) && running.isEmpty }) ?? true {
      phase = .over
    }
    if phase == .draining || phase == .ending, host.clock < drainDeadline {
      host.observer.notifications.append(.needsTime(.seconds(1)))
    }
  }

  private func startCommands(on host: MachineHost, from next: inout Instant) {
    func start(_ command: Command) {
      started.append(command)
      running.append(
        (command, RepeatingCommand(.list([command.path.escapingPlaceholders]), label: "\(started.count)")))
    }
    func startOnce(_ command: Command?) {
      if let command, command.node == host.index, !started.contains(command) { start(command) }
    }
    if phase == .preparing { startOnce(command(.first)) }
    if phase == .ending { startOnce(command(.eventually, .finally)) }
    guard case .driving = phase, next <= host.clock else { return }
    startOnce(command(.singleton))
    // Key the choices by time, so that they stay the same if shrinking removes an earlier fault.
    let key = UInt64(host.clock.nanoseconds / Self.pollingInterval.count) * 8
    next = host.clock + Nanoseconds(Int64(draw(key, for: host.index, below: Int(pace.count) * 2)))
    // A command takes almost no virtual time, so only those that begin together overlap.
    for number in 0...UInt64(draw(key + 1, for: host.index, below: 3)) where running.count < Self.maxCommands {
      let allowed = commands.filter { $0.node == host.index && mayStart($0.kind) }
      if !allowed.isEmpty { start(allowed[draw(key + 2 + number, for: host.index, below: allowed.count)]) }
    }
  }

  private func mayStart(_ kind: TestTemplate.Kind) -> Bool {
    switch kind {
    case .anytime: true
    case .parallel: !runs(.serial)
    case .serial: !runs(.serial) && !runs(.parallel)
    default: false
    }
  }

  private func pollCommands(on host: MachineHost) throws {
    for (command, job) in running where command.node == host.index {
      guard let result = try job.advance(on: host) else { continue }
      running.removeAll { $0.job === job }
      if let failure = result.failure {
        throw ProcessFailure(
          violating: "test-passes", "failed a test: \(failure)", clues: [.name(command.name)] + failure.clues)
      }
      host.stepObservations.assertions.append(.awaited(property: command.success, holds: true))
      let isBesideDrivers = command.kind == .anytime && commands.contains(where: \.kind.isDriver)
      if command.kind != .first, !isBesideDrivers { hasSucceeded = true }
    }
  }

  private func killCommands(on host: MachineHost) {
    guard running.contains(where: { $0.command.node == host.index }) else { return }
    running.removeAll { $0.command.node == host.index }
    hasLostCommand = true
  }
}

extension TestTemplate.Command {
  fileprivate var success: String { "sometimes: \(name) succeeds" }
}
