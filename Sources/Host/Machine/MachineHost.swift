import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets
import FaultlineStorage
import FaultlineSystem
import FaultlineTelemetry

/// A simulated host with its disk and sockets, which persists across incarnations. Only the simulation thread
/// accesses it.
///
/// A crash terminates the processes but preserves their writes. Only a power loss can discard unsynced data.
final class MachineHost: @unchecked Sendable {
  private static let timer = TimerID(0)

  let index: Int
  let network: MachineNetwork
  let kind: Kind
  private(set) var image: MachineImage?
  let observer: MachineObserver
  let configuration: HostConfiguration
  let lifecycle: ClusterLifecycle
  /// The values of placeholders, with the addresses that the nodes had at this host's last start.
  private(set) var placeholders: [String: String]

  /// The machine that runs the processes, or nil before the first start. It is created lazily, so that it is
  /// created on the simulation thread.
  private(set) var machine: (any HostedMachine)?
  private(set) var virtual: VirtualMachine?
  /// The role of the current incarnation, or nil while the host is down.
  private(set) var role: (any HostRole)?
  /// The background tasks of the current incarnation.
  private var tasks: [any HostTask] = []
  /// The program settings of the host's most recent role. Background tasks run their commands with these settings.
  private(set) var program = ServerSettings.Program()
  /// The health check of `program`, which is too slow to compute in every step.
  private(set) var health: ServerSettings.Program.Health?
  /// Whether the host starts only to run a user's inspection command, without running its usual server or client.
  private var isInspectionOnly = false
  private(set) var faults = HostState()
  /// The recovery probe that this host's client sends in its next step, if any.
  private var probe: Probe?
  /// The number of operations that this host's client has chosen itself.
  var operations: UInt64 = 0
  /// The most recent error from a task's command.
  var lastError: String?

  var history = HostHistory()
  var diskCondition = DiskCondition()
  var schedule = HostSchedule()
  var output = HostOutput()
  var seeds = ProcessSeeds(incarnationSeed: 0)
  var orders = ServerOrders()
  var dispensableCalls = DispensableCalls()
  var crashDump = CrashDump()
  var sharedNetwork: SharedNetwork?
  var middlebox: Middlebox
  var lookups = NameLookups()
  var values = NodeValues()
  var usage = HostUsage()
  /// Whether the host gets another address at its next start.
  private var needsNewAddress = false

  /// The effects produced in the current step.
  var effects = Effects<MachineProgram>()
  var stepObservations = StepObservations()
  /// The host's wall clock time in the current step.
  private(set) var wall = Instant.zero
  private(set) var lastStep = StepResult()
  /// The reason why the run may not be reproducible, or nil if it is deterministic.
  private(set) var nondeterminism: String?

  init(_ index: Int, _ kind: Kind, _ configuration: HostConfiguration, _ lifecycle: ClusterLifecycle) {
    let cluster = configuration.cluster
    let connectsHosts = configuration.connectsHosts
    precondition(cluster.names.indices.contains(index), "a host must belong to its cluster")
    self.index = index
    self.kind = kind
    self.configuration = configuration
    self.lifecycle = lifecycle
    placeholders = connectsHosts ? cluster.placeholders(of: index) : [:]
    network = MachineNetwork(
      NetworkStack(ip: cluster.ip(of: index)) { connectsHosts && cluster.host(at: $0) != nil })
    middlebox = Middlebox(cluster)
    network.currentAddress = cluster.currentAddress
    observer = configuration.makeObserver(for: index)
    observer.awaitsCluster = !lifecycle.isReady
  }

  var cluster: MachineCluster { configuration.cluster }
  var secrets: Secrets { configuration.secrets }
  var ledger: ServiceLedger { configuration.ledger }
  var name: String { cluster.names[index] }
  var clock: Instant { network.stack.clock }
  var disk: HostedDisk? { observer.disk }
  var service: ServerPhase { role?.service(on: self) ?? .stopped }
  private var deadline: Instant { tasks.reduce(role?.deadline ?? .never) { min($0, $1.deadline) } }

  // MARK: Work

  func add(_ task: any HostTask) { tasks.append(task) }

  /// Removes the tasks that run the command of an operator action.
  func removeTasks(ofAction number: UInt32) { tasks.removeAll { ($0 as? CommandTask)?.action == number } }

  /// Adds a user's inspection command. If the host is down, it starts without its usual server or client.
  func inspect(with command: any HostTask) {
    isInspectionOnly = role == nil
    add(command)
  }

  func sendInNextStep(_ probe: Probe) { self.probe = probe }

  // MARK: Incarnations

  private func makeMachine() throws {
    let limits = configuration.limits
    let logsCalls = configuration.telemetry.logsCalls
    let fileSystem = configuration.fileSystem
    switch kind {
    case .isolated(let makeImage):
      usage.close(virtual)
      let old = (image: self.image, disk: disk, machine: machine)
      var image = try makeImage(program)
      let volumes = try lifecycle.volumes.attach(to: &image, model: fileSystem)
      let isolated = try VirtualMachine(
        image, network, limits: limits, observer, logsCalls: logsCalls, volumeStore: lifecycle.volumes.store)
      machine = isolated
      observer.disk = HostedDisk(image.disk(in: isolated.root), model: fileSystem)
      disk?.shared = volumes
      self.image = image
      if let image = old.image, let files = old.disk {
        withExtendedLifetime(old.machine) { disk?.adopt(files, of: image) }
      } else if image.container != nil, index >= cluster.nodes || isInspectionOnly {
        disk?.wipe()
      }
      if let digest = image.container?.image?.digest { try log("(the image is sha256:\(digest))") }
    case .shared(let run):
      let directory = run.directory(for: name)
      machine = try VirtualMachine(directory: directory.path, limits: limits, observer, logsCalls: logsCalls)
      observer.disk = HostedDisk(directory, model: fileSystem)
    case .realTime(let run, let start):
      machine = RealTimeMachine(directory: run.directory(for: name).path, since: start)
    case .simulated: break
    }
    virtual = machine as? VirtualMachine
  }

  private func start(_ recovered: Recovered<DirectoryRecord>) throws {
    precondition(role == nil, "an incarnation must end before the next one starts")
    update(to: faults)
    if exchange(&needsNewAddress, with: false) { try move() }
    if configuration.connectsHosts { placeholders = cluster.placeholders(of: index) }
    if recovered.isNewDisk { disk?.wipe() }
    if !history.hasPower || recovered.isNewDisk, let image, let root = virtual?.root {
      image.emptyTemporaryDirectories(in: root)
    }
    if recovered.isNewDisk { diskCondition.recordWipe() }
    history.powerOn()
    diskCondition.beginIncarnation()
    output.beginIncarnation()
    lastError = nil
    network.failedAttempt = nil
    applyPendingDamages()
    history.recordStart(at: clock)
  }

  private func applyPendingDamages() {
    for (damage, seed, fault) in diskCondition.takePendingDamages() {
      for number in 0..<UInt64(damage.records) {
        var sentence = disk?.damage(damage, seed: seed &+ number)
        for volume in disk?.shared ?? [] where sentence == nil && !lifecycle.isInUse(volume) {
          sentence = volume.disk.damage(damage, seed: seed &+ number)
        }
        guard let sentence else { break }
        diskCondition.recordDamage()
        observer.notifications.append(.damaged(by: fault))
        note(sentence)
      }
    }
  }

  /// Applies a new fault state. Returns whether the host's processes must be scheduled as a result.
  @discardableResult
  func update(to state: HostState) -> Bool {
    let releases = faults.holdsThreads && !state.holdsThreads
    let stopsOrStarts = faults.stop != state.stop || faults.burst != state.burst
    faults = state
    lifecycle.setAbsence(of: index, to: state.isAbsent)
    if state.isAbsent { history.powerOff() }
    virtual?.setDisk(isFull: state.disk.isFull)
    disk?.isFull = state.disk.isFull
    observer.errors = state.callErrors
    if state.networkFaults.contains(where: { $0.fault is NewAddress }) { needsNewAddress = true }
    lookups.update(to: state.networkFaults, addresses: cluster.addresses)
    let startsClocks = middlebox.update(to: state.networkFaults)
    if releases { virtual?.releaseThreads() }
    return releases || stopsOrStarts || startsClocks
  }

  func holdThread() -> Bool { role != nil && virtual?.holdThread() == true }

  /// Applies a power loss to the disk after the processes have terminated. Returns the lost changes.
  func losePower(keeping survival: Survival, at time: Instant) -> [LostChange] {
    _ = end(losesPower: true)
    history.recordPowerLoss()
    disk?.clock = time
    defer { crashDump.copy(disk, as: "disk-after-crash") }
    guard let disk else { return [] }
    let allowed = configuration.allowedLosses
    return disk.shared.flatMap {
      $0.losePower(keeping: survival, of: name, isInUse: lifecycle.isInUse($0), allowed: allowed)
    }
      + disk.losePower(keeping: survival, of: name, allowed: allowed)
  }

  /// Kills all processes, and returns the packets that close their connections.
  func end(losesPower: Bool) -> [(message: MachineMessage, to: Endpoint)] {
    history.recordEnd(wasListening: network.stack.acceptsConnections, losesPower: losesPower)
    role = nil
    for task in exchange(&tasks, with: []) { task.end(on: self) }
    disk?.endProcesses()
    crashDump.copy(disk, as: "disk-before-crash")
    crashDump.copy(disk, as: "disk-after-crash")
    schedule.endIncarnation()
    // If the power stays on, packets that are lost now are retransmitted once the process is up again.
    if losesPower {
      network.stack.reboot()
      virtual?.reboot()
    }
    return takePackets()
  }

  func takeCalls() -> [String] { virtual?.takeCalls() ?? [] }

  // MARK: Steps

  func step(
    _ input: Input<MachineProgram>, _ makeRole: () -> any HostRole, _ context: inout StepContext,
    _ buffer: inout Effects<MachineProgram>
  ) {
    swap(&effects, &buffer)
    defer { swap(&effects, &buffer) }
    lastStep.failure = nil
    network.stack.clock = context.monotonic
    wall = context.wallReading
    lifecycle.healing?.recordsTelemetry = context.telemetry
    disk?.clock = clock
    middlebox.startClocks(at: clock)
    do {
      try take(input, makeRole, &context)
      // Packets that arrive at the same instant wake the processes only once, as with interrupt coalescing.
      if case .message(.packet, _) = input, wakeSockets() || schedule.isDue(at: clock) {
        wake()
      } else {
        try run(&context)
      }
      // An action stopped the server and now allows it to restart, possibly as another variant.
      if service == .stopped, faults.stop == nil, orders.stop == nil {
        role = try prepare(makeRole())
        try run(&context)
      }
      lifecycle.advanceStartup(self)
      usage.observe(self)
      setTimer()
    } catch {
      if !(error is AllowedExit) {
        lastStep.failure = error as? ProcessFailure ?? ProcessFailure(violating: "process-starts", "\(error)")
      }
      effects.append(.exit("the program ended"))
    }
    lastStep.approximations = virtual?.takeApproximations() ?? []
    let paths = machine?.takeStartedFiles() ?? []
    lastStep.startedFiles = image.map { paths.compactMap($0.origin(of:)) } ?? paths
  }

  private func take(_ input: Input<MachineProgram>, _ makeRole: () -> any HostRole, _ context: inout StepContext)
    throws
  {
    switch input {
    case .started(let recovered):
      let isInitial = index < cluster.nodes && (history.firstStart == nil || !lifecycle.isReady)
      seeds = ProcessSeeds(incarnationSeed: context.choose(.processSeed, slot: 0, below: .max))
      let new = try prepare(makeRole())
      try start(recovered)
      role = new
      if image != nil { tasks.append(NameServer()) }
      if isInitial, let time = configuration.syncAt { tasks.append(InitialSync(at: time)) }
      if !isInspectionOnly { tasks += program.listeners(hasServer: new is ServerNode) + lifecycle.tasks(on: self) }
    case .message(.packet(let message), _): receive(message.packet)
    case .message(.line(let line), let sender): role?.receive(line, from: sender, on: self, &context)
    case .undelivered(.packet(let message), _): reset(connectionOf: message.packet)
    case .timerFired(Self.timer): schedule.recordTimerFired()
    case .timerFired: wake()
    case .writeCompleted(let token), .writeFailed(let token): finish(token)
    case .request(let request, let operation): try send(operation, request)
    case .admin(let command as ForgetCommand): forgetConnections(by: command.action)
    case .admin(let command): (command as? ActionCommand).map(perform)
    case .undelivered(.line, _), .connectionClosed, .workDone, .resources: break
    }
  }

  /// Creates the machine for a role, unless the host already has one with the same image. Returns the role to run.
  private func prepare(_ new: any HostRole) throws -> any HostRole {
    let old = program.container
    program = new.program ?? program
    health = program.health
    if machine == nil ? new.startsProcesses || isInspectionOnly : program.container != old {
      // End the tasks, because their commands run on the old machine.
      for task in tasks where machine != nil { task.end(on: self) }
      try replaceMachine()
    }
    virtual?.configureNetwork(program.tcp)
    return isInspectionOnly ? IdleRole() : new
  }

  private func replaceMachine() throws {
    do { try makeMachine() } catch { throw ProcessFailure(limit: "the host", "cannot start: \(error)") }
    update(to: faults)
  }

  /// Returns the machine. If the role needs none, creates it for the command of a task.
  func requireMachine() throws -> any HostedMachine {
    if machine == nil {
      try replaceMachine()
      virtual?.configureNetwork(program.tcp)
      tasks.append(NameServer())
    }
    guard let machine else { preconditionFailure("a simulated host cannot start processes") }
    return machine
  }

  private func finish(_ token: WriteToken) {
    guard let (number, error) = disk?.takeResult(of: token) else { return }
    virtual?.finish(number, error: error)
    if error != 0 {
      diskCondition.recordError(at: clock)
      observer.notes.append("(a sync fails)")
    }
    wake()
  }

  private func run(_ context: inout StepContext) throws {
    guard role != nil else { return }
    if let probe = exchange(&probe, with: nil) { try send(probe) }
    schedule.beginRequestedPause(at: clock)
    if deadline <= clock { try advance() }
    if case .simulated = kind { return schedule.run(at: .never) }
    if wakeSockets() { wake() }
    // Run the processes before sending packets, so that acknowledgments are piggybacked on responses.
    var isHalted = false
    repeat {
      schedule.postponeUntilPauseEnds()
      if schedule.isDue(at: clock) {
        schedule.run(at: .never)
        if let machine { isHalted = try runProcesses(of: machine, &context) }
        try advance()
      }
      for (message, to) in takePackets() { effects.send(message, to: to) }
      if wakeSockets() { wake() }
    } while schedule.isDue(at: clock) && !isHalted
  }

  /// Runs the processes until they block. Returns whether they have stopped at a fault trigger instead.
  private func runProcesses(of machine: any HostedMachine, _ context: inout StepContext) throws -> Bool {
    let turn = machine.run(monotonic: clock.nanoseconds, wall: context.wallReading.nanoseconds)
    schedule.run(at: turn.next.map(Instant.init(nanoseconds:)) ?? .never)
    nondeterminism = turn.nondeterminism
    // Accessing `wall` makes the simulation record the clock read.
    if turn.readsWall { _ = context.wall }
    if exchange(&observer.hasFailedCall, with: false) || turn.lacksSpace { diskCondition.recordError(at: clock) }
    for note in exchange(&observer.notes, with: []) { announce(note, isNote: true) }
    for line in virtual?.takeAssertions() ?? [] { try take(statement: line) }
    for token in disk?.takeSyncs(of: turn) ?? [] {
      effects.append(.replace(FileID(0), with: DirectoryRecord()))
      effects.append(.sync(token, directory: true))
    }
    return turn.isHalted
  }

  /// Returns whether any socket has new events, and passes them on to the processes.
  private func wakeSockets() -> Bool { virtual?.wakeSockets() ?? !network.stack.takeChangedSockets().isEmpty }

  private func advance() throws {
    try role?.advance(on: self)
    // A task may add other tasks.
    for task in tasks where try !task.advance(on: self) { tasks.removeAll { $0 === task } }
  }

  private func setTimer() {
    guard let next = schedule.moveTimer(noLaterThan: min(network.stack.deadline, deadline)) else { return }
    effects.append(
      next == .never ? .cancelTimer(Self.timer) : .setTimer(Self.timer, after: max(.zero, next - clock)))
  }
}
