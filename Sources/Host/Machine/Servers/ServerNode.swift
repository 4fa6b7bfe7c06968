import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses

/// The role of a server host. Initializes the disk if it is empty, then runs the server until an operator action
/// stops it.
final class ServerNode: HostRole {
  private enum Phase: Equatable {
    case new, settingUp, running
    case stopping(killsAt: Instant)
    case stopped
    /// The command completed its work and will not run again.
    case finished
  }

  /// The timeout after which a readiness or leader check counts as failed.
  private static let checkTimeout = Nanoseconds.seconds(5)
  private static let terminationGracePeriod = Nanoseconds.seconds(10)
  private static let termination = ServerStop(
    signal: OperatorAction.Signal.terminate.number, within: terminationGracePeriod)

  private let settings: ServerSettings.Program
  private var phase = Phase.new
  private var delayedUntil = Instant.zero
  /// The running processes. During setup, this is only the setup command. Afterward, it is the server followed by
  /// any additional processes, which have names.
  private var processes: [(name: String?, process: any HostedProcess)] = []
  /// The cached result that replaces the setup command, and the time at which the command would have finished.
  private var cachedSetup: (setup: CachedSetup, end: Instant)?
  /// The last termination signal sent to each process, keyed by process name.
  private var terminationRequests: [String?: (signal: Int32, at: Instant)] = [:]

  // The readiness conditions that the server has not met yet.
  private var awaitedPort: UInt16?
  private var awaitedLine: TextPattern?
  private var check: RepeatingCommand?
  private var lateCheck: RepeatingCommand?
  private var lastFailure: FailureReason?
  /// The time at which the server counts as ready even if it is not listening on any port.
  private var settlesAt: Instant?
  private var awaitsHealth = false
  private var healthCheck: RepeatingCommand?

  private var leaderLines: (from: TextPattern?, until: TextPattern?)
  private var leaderCheck: RepeatingCommand?
  /// The time at which the server last claimed leadership, or nil if it is not the leader.
  private var leadsSince: Instant?
  private var reportsRole = false
  private(set) var deadline = Instant.zero

  init(_ program: ServerSettings.Program) { settings = program }

  var program: ServerSettings.Program? { settings }

  /// The server's leadership status. If two servers claim leadership, the later claim wins.
  var status: Status {
    Status(
      tags: settings.leader == nil && !reportsRole || phase == .stopped ? 0 : leadsSince == nil ? 2 : 1,
      epoch: UInt64(clamping: leadsSince?.nanoseconds ?? 0))
  }

  func service(on host: MachineHost) -> ServerPhase {
    switch phase {
    case .new, .settingUp: .starting
    case .running: passesFirstChecks && (lateCheck == nil || !host.lifecycle.isInitialized) ? .ready : .starting
    case .stopping: .stopping
    case .stopped: .stopped
    case .finished: .ready
    }
  }

  private var passesFirstChecks: Bool {
    awaitedPort == nil && awaitedLine == nil && check == nil && settlesAt == nil && !awaitsHealth
  }

  /// Returns the reason why the server is not ready, or nil if it is.
  func notReadyReason(on host: MachineHost) -> FailureReason? {
    guard service(on: host) == .starting else { return nil }
    if phase == .new {
      return .init("`start_spread` was still delaying the server's start", [.kind("start-delayed")])
    }
    guard phase == .running else {
      return .init("the setup command was still running", [.kind("setup-command-was-still-running")])
    }
    if let awaitedPort { return Self.nothingListened(on: awaitedPort) }
    if awaitedLine != nil {
      return .init("no line matched \(quoted(settings.readiness?.line ?? ""))", [.kind("no-line-matched")])
    }
    if settlesAt != nil { return .init("nothing listened on any port", [.kind("nothing-listened-on-any-port")]) }
    guard let lastFailure else {
      return .init("the readiness check had not finished", [.kind("readiness-check-had-not-finished")])
    }
    return .init("the check \(lastFailure)", [.kind("readiness-check")] + lastFailure.clues)
  }

  private static func nothingListened(on port: UInt16) -> FailureReason {
    .init("nothing listened on port \(port)", [.kind("nothing-listened-on-port")])
  }

  /// Returns the reason why the server has not recovered from the faults, or nil if it has.
  ///
  /// - Parameter hasClients: whether a workload checks the service too.
  func unrecoveredReason(on host: MachineHost, hasClients: Bool) -> FailureReason? {
    guard host.orders.stop == nil else { return .init("its server was stopped", [.kind("its-server-was-stopped")]) }
    guard phase == .running else { return notReadyReason(on: host) }
    let stack = host.network.stack
    if let port = settings.readiness?.port, stack.listener(on: port) == nil {
      return Self.nothingListened(on: port)
    }
    if awaitsHealth {
      let failure = lastFailure ?? .init("had not ended", [.kind("had-not-ended")])
      return .init("the health check \(failure)", [.kind("health-check")] + failure.clues)
    }
    // Many servers write the readiness line only at their first start.
    if awaitedLine != nil { return hasClients && stack.acceptsConnections ? nil : notReadyReason(on: host) }
    return check != nil || lateCheck != nil ? notReadyReason(on: host) : nil
  }

  /// Requires the server to pass its readiness command again. Returns false if it has none.
  func repeatReadinessCheck() -> Bool {
    guard phase == .running else { return false }
    check = check ?? settings.readiness?.command.map { RepeatingCommand($0, timeout: Self.checkTimeout) }
    // Minutes of retries at the normal interval would start thousands of processes.
    for job in [check, lateCheck] { job?.backsOff = true }
    return check != nil
  }

  /// Runs the health check now, and from now on `pause` after each success. Returns false if there is none.
  func hastenHealthCheck(pause: Nanoseconds?) -> Bool {
    healthCheck?.skipPause()
    healthCheck?.pauseAfterSuccess = pause
    return healthCheck != nil
  }

  func advance(on host: MachineHost) throws {
    deadline = .never
    if phase == .new, let delay = host.orders.takeStartDelay() { delayedUntil = host.clock + delay }
    if let stop = host.faults.stop ?? host.orders.stop { begin(stop, on: host) }
    if phase == .new, host.history.hasFinished { phase = .finished }
    if phase == .new, host.clock < earliestStart(on: host) { return deadline = earliestStart(on: host) }
    if phase == .new { try host.diskCondition.isSetUp ? startServer(on: host) : setUp(host) }
    if phase == .settingUp { try pollCachedSetup(on: host) }
    for position in processes.indices.reversed() { try poll(position, on: host) }
    if phase == .running { try runChecks(on: host) }
    guard case .stopping(let killsAt) = phase else { return }
    deadline = processes.isEmpty || killsAt <= host.clock ? .never : killsAt
    guard deadline == .never else { return }
    if !processes.isEmpty {
      host.observer.notifications.append(.killed)
      host.note("the server did not stop in time and was killed")
    }
    processes = []
    phase = .stopped
    leadsSince = nil
  }

  private func poll(_ position: Int, on host: MachineHost) throws {
    let (name, process) = processes[position]
    let lines = process.takeText()
    for line in lines {
      try host.log(name.map { "[\($0)] \(line)" } ?? line, isHighlighted: settings.highlight?.find(in: line) != nil)
      host.takeAssertion(in: line)
      read(line, on: host)
    }
    if phase == .running, name == nil { host.dispensableCalls.observe(server: process) }
    let hasCrashed = try host.checkCrashes(of: process, lines, allowed: settings.allowedCrashes)
    guard let end = process.end else { return }
    processes.remove(at: position)
    if phase == .running, wasRequested(end, of: name, at: host.clock) {
      // Restart immediately, so that the simulator's restart delay does not count as recovery time.
      begin(Self.termination, on: host)
    }
    if case .stopping = phase, end.limit == nil {
      return host.note("\(name.map { "the process \($0)" } ?? "the server") \(end)")
    }
    if phase == .settingUp, end == .exited(0) { return try startServer(on: host) }
    // A server that has a health check or has listened is not a job, unless another node waits for it to finish.
    let isJob = host.lifecycle.isJob(host.index) || !host.history.hasServed && settings.declaredHealth == nil
    let hasWorked = phase == .running && name == nil && end == .exited(0) && isJob
    if hasWorked, settings.onExit == .restart, settings.readiness?.settlingTime != nil {
      host.lifecycle.settle(host)
    }
    if hasWorked, [.finish, .retry].contains(settings.onExit) {
      processes = []
      phase = .finished
      host.history.recordFinish()
      check = nil
      lateCheck = nil
      leaderCheck = nil
      healthCheck = nil
      host.stepObservations.finish =
        "\(end)" + (host.output.recent.last.map { " after writing “\($0.prefix(300))”" } ?? "")
      return host.note("the command has finished")
    }
    let mayExit = settings.onExit == .restart || settings.onExit == .retry && end != .exited(0)
    let subject = name.map { "ran the process \($0), which " } ?? ""
    if phase == .running, name == nil, end.limit == nil, let membership = host.lifecycle.membership,
      membership.covers(host.index),
      membership.known[host.index] == nil || !(mayExit || hasCrashed || host.hasDiskError)
    {
      // Many servers exit when they are removed. The machine stays up, so that a manager can use it again.
      membership.observeExit(of: host.index, host.failure(after: end, of: process))
      host.orders.orderStop(Self.termination)
      host.wake()
      return host.note("the server \(end)")
    }
    try host.exit(
      after: end, of: process, isAllowed: phase == .running && (mayExit || hasCrashed), isWorkDone: hasWorked,
      subject: phase == .settingUp ? "could not be set up: the command " : subject)
  }

  /// Whether the server exited in response to a termination signal. Some servers respond by exiting with an
  /// arbitrary nonzero code. Such an exit counts only if it happens shortly after the signal.
  private func wasRequested(_ end: ProcessEnd, of name: String?, at now: Instant) -> Bool {
    guard let (signal, time) = terminationRequests[name], end.limit == nil else { return false }
    return now - time <= Self.terminationGracePeriod
      || [.exited(0), .exited(128 + signal), .killed(signal: signal)].contains(end)
  }

  /// Updates leadership from the value `role`, unless the scenario has its own way to find the leader.
  func observeRole(leads: Bool, at now: Instant) {
    guard settings.leader == nil else { return }
    reportsRole = true
    leadsSince = leads ? leadsSince ?? now : nil
  }

  /// Updates readiness, leadership and the values from a line of server output.
  func read(_ line: String, on host: MachineHost) {
    if phase != .settingUp { host.takeValues(inLine: line) }
    if awaitedLine?.find(in: line) != nil { awaitedLine = nil }
    guard settings.leader?.command == nil else { return }
    if leaderLines.from?.find(in: line) != nil { leadsSince = host.clock }
    if leaderLines.until?.find(in: line) != nil { leadsSince = nil }
  }

  // MARK: Starting

  private func earliestStart(on host: MachineHost) -> Instant {
    guard delayedUntil == .zero else { return delayedUntil }
    guard !host.diskCondition.hasEverBeenSetUp, let first = host.history.firstStart else { return host.clock }
    return first + Nanoseconds(Int64(host.seeds.incarnationSeed % UInt64(settings.startSpread.count + 1)))
  }

  /// Writes the files that the scenario defines to the host's disk. A file is skipped if the same content was
  /// written before, so that any changes made by the server are preserved.
  private func writeFiles(on host: MachineHost) throws {
    for (name, text) in settings.files.sorted(by: { $0.key < $1.key }) {
      guard !host.diskCondition.hasWritten(text, to: name) else { continue }
      try host.disk?.create(name, host.expand(text))
      host.diskCondition.recordWrite(of: text, to: name)
    }
  }

  private func setUp(_ host: MachineHost) throws {
    // A crash may have interrupted an earlier attempt.
    host.disk?.wipe(forSetup: true)
    host.diskCondition.beginSetup()
    try writeFiles(on: host)
    guard let setup = settings.setup else { return try startServer(on: host) }
    phase = .settingUp
    cachedSetup = cached(setup, on: host).map { ($0, host.clock + $0.duration) }
    guard cachedSetup == nil else { return }
    processes = [(nil, try settings.launch(setup, number: 1, mergesOutput: true, on: host))]
  }

  private func cached(_ setup: ServerCommand, on host: MachineHost) -> CachedSetup? {
    // A replacement disk must not get the same random identifiers as the original.
    guard settings.reusesSetup, !host.diskCondition.hasEverBeenSetUp, let image = host.image,
      image.volumePaths.isEmpty,
      host.lifecycle.template == nil
    else { return nil }
    let setupKey = CachedSetup.SetupKey(
      settings.expand(setup, on: host), files: settings.files.mapValues { host.expand($0) }, image: image,
      ip: host.network.stack.ip, limits: host.configuration.limits, wall: host.wall)
    return CachedSetup.of(setupKey)
  }

  private func pollCachedSetup(on host: MachineHost) throws {
    guard let (setup, end) = cachedSetup, let machine = host.virtual else { return }
    guard end <= host.clock else { return deadline = end }
    setup.restore(on: machine)
    for line in setup.output {
      try host.log(line)
      host.takeAssertion(in: line)
    }
    try startServer(on: host)
  }

  private func startServer(on host: MachineHost) throws {
    let keepsData = host.diskCondition.isSetUp && !host.diskCondition.isDamaged
    host.values.start(settings.values, compile: host.pattern)
    host.stepObservations.values.append(.started(settings.values, keepsData: keepsData))
    if !host.diskCondition.isSetUp { host.disk?.makeDurable() }
    host.diskCondition.finishSetup()
    try writeFiles(on: host)
    phase = .running
    host.dispensableCalls.start(settings)
    host.stepObservations.hasStartedServer = true
    host.usage.recordServerStart(on: host.virtual, at: host.clock)
    // A server that restarts within the same host incarnation gets a new random seed.
    let first = host.seeds.nextServerNumber()
    processes = try settings.commands(expandingLists: host.expandLists).enumerated().map { position, each in
      let number = first + (position == 0 ? 0 : UInt64(position) + 1)
      var command = settings.expand(each.command, on: host)
      command.isCovered = true
      return (each.name, try host.launch(command, number: number, hasInput: false, mergesOutput: true))
    }
    awaitedPort = settings.readiness?.port
    awaitedLine = settings.readiness?.line.flatMap(host.pattern)
    check = settings.readiness?.command.map { RepeatingCommand($0, timeout: Self.checkTimeout) }
    lateCheck = settings.readiness?.afterInit.map { RepeatingCommand($0, timeout: Self.checkTimeout) }
    settlesAt = settings.readiness?.settlingTime.map { host.clock + $0 }
    if let health = settings.health, let command = health.command {
      healthCheck = RepeatingCommand(
        command, pause: health.interval, timeout: health.timeout, start: host.clock + health.interval / 4)
      awaitsHealth = true
    }
    guard let leader = settings.leader else { return }
    leaderLines = (leader.from.flatMap(host.pattern), leader.until.flatMap(host.pattern))
    leaderCheck = leader.command.map {
      RepeatingCommand($0, pause: ServerSettings.Program.Leadership.interval, timeout: Self.checkTimeout)
    }
  }

  // MARK: Checks

  private func runChecks(on host: MachineHost) throws {
    try checkHealth(on: host)
    if !host.history.hasServed, settings.declaredHealth == nil, host.network.stack.acceptsConnections {
      host.history.recordListening()
    }
    if let end = settlesAt {
      if host.network.stack.acceptsConnections || end <= host.clock || host.history.hasAnnouncedSetup {
        settlesAt = nil
      } else {
        deadline = min(deadline, end)
      }
    }
    if let port = awaitedPort, host.network.stack.listener(on: port) != nil { awaitedPort = nil }
    guard awaitedPort == nil, awaitedLine == nil else { return }
    check = try repeated(check, on: host)
    guard check == nil else { return }
    if host.lifecycle.isInitialized { lateCheck = try repeated(lateCheck, on: host) }
    guard let leaderCheck else { return }
    if let result = try leaderCheck.advance(on: host) {
      let output = result.output.joined(separator: "\n")
      let leads = result.failure == nil && leaderLines.from.map { $0.find(in: output) != nil } ?? true
      if leads != (leadsSince != nil) { leadsSince = leads ? host.clock : nil }
    }
    deadline = min(deadline, leaderCheck.deadline)
  }

  private func checkHealth(on host: MachineHost) throws {
    guard let healthCheck else { return }
    if let result = try healthCheck.advance(on: host) {
      if (result.failure == nil) != (lastFailure == nil) {
        host.note("the health check \(result.failure?.description ?? "has passed")")
      }
      lastFailure = result.failure
      host.stepObservations.health.append(result)
      if result.failure == nil {
        awaitsHealth = false
        if settings.declaredHealth == nil { settlesAt = nil }
        host.history.recordPassedHealthCheck(isJob: host.lifecycle.isJob(host.index))
      }
    }
    deadline = min(deadline, healthCheck.deadline)
  }

  /// Advances a readiness check. Returns the check while it is pending, and nil once it has passed.
  private func repeated(_ check: RepeatingCommand?, on host: MachineHost) throws -> RepeatingCommand? {
    guard let check else { return nil }
    if let result = try check.advance(on: host) {
      lastFailure = result.failure
      if result.failure == nil { return nil }
    }
    deadline = min(deadline, check.deadline)
    return check
  }

  // MARK: Actions

  /// Sends a signal to a process. Returns false if the process is not running.
  ///
  /// - Parameter name: the name of an additional process, or nil for the server.
  func signal(_ signal: OperatorAction.Signal, to name: String?, on host: MachineHost) -> Bool {
    guard phase == .running, let receiver = processes.first(where: { $0.name == name }) else { return false }
    if signal.requestsTermination { terminationRequests[name] = (signal.number, host.clock) }
    send(signal.number, to: receiver.process, on: host)
    return true
  }

  private func send(_ number: Int32, to process: any HostedProcess, on host: MachineHost) {
    host.note("an action sends SIG\(StopSignal(number: number).name) to \(process.signal(number))")
  }

  private func begin(_ stop: ServerStop, on host: MachineHost) {
    switch phase {
    case .stopping, .stopped: return
    // An interrupted setup runs again at the next start.
    case .new, .settingUp, .finished: processes = []
    case .running:
      for (name, process) in processes {
        let own = name == nil ? settings.stopSignal : .terminate
        send(stop.signal == ServerStop.ownSignal ? own.number : stop.signal, to: process, on: host)
      }
    }
    check = nil
    lateCheck = nil
    leaderCheck = nil
    healthCheck = nil
    phase = .stopping(killsAt: host.clock + stop.within)
    host.wake()
  }
}
