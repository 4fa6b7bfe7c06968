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
  enum Kind {
    /// An isolated machine with its own file system, user and network. The closure builds the image for a program.
    case isolated((ServerSettings.Program) throws -> MachineImage)
    /// A host whose processes share the file system and network of the physical machine.
    case shared(ScratchDirectory)
    case realTime(ScratchDirectory, RealTimeMachine.Start)
    /// A host whose role is fully simulated and starts no process.
    case simulated
  }

  private static let timer = TimerID(0)

  let index: Int
  let cluster: MachineCluster
  let network: MachineNetwork
  let kind: Kind
  private(set) var image: MachineImage?
  let limits: MachineLimits
  // The following properties must be set before the first start.
  var secrets = Secrets()
  var logsCalls = false
  var capturesPackets = false
  var recordsObservations = false
  var observer = MachineObserver()
  var triggers = WatchedTriggers()
  var lifecycle = ClusterLifecycle()
  var ledger = ServiceLedger()
  /// The data losses that a power loss may cause. See `Scenario.allowedLosses`.
  var allowedLosses: Set<String>?
  var crashDump = CrashDump()
  /// The initial file system model for the disk, or nil if no fault requires file system modeling.
  var fileSystem: FileSystem?

  let placeholders: [String: String]
  /// The machine that runs the processes, or nil before the first start. It is created lazily, so that it is
  /// created on the simulation thread.
  private(set) var machine: (any HostedMachine)?
  private(set) var virtual: VirtualMachine?
  var disk: HostedDisk? { observer.disk }
  /// The role of the current incarnation, or nil while the host is down.
  private(set) var role: (any HostRole)?
  /// The background tasks of the current incarnation.
  var tasks: [any HostTask] = []
  /// The program settings of the host's most recent role. Background tasks run their commands with these settings.
  private(set) var program = ServerSettings.Program()
  /// Whether the host starts only to run a user's inspection command, without running its usual server or client.
  var isInspectionOnly = false
  /// The time of the host's first start, on its own clock.
  private(set) var firstStart: Instant?
  private(set) var hasPower = true
  private(set) var faults = HostState()
  /// Keeps the server stopped until a manager starts it.
  var orderedStop: ServerStop?
  /// The delay of the server's next start.
  var startDelay: Nanoseconds?
  /// The most recent error from a task's command.
  var lastError: String?
  /// The number of commands that tasks have started.
  var jobs: UInt64 = 0
  /// The file corruption faults to apply at the host's next start.
  var damages: [(damage: Damage, seed: UInt64, fault: Int)] = []
  var isDamaged = false
  /// Whether the disk contains the scenario's files and the result of the setup command.
  var isSetUp = false { didSet { if isSetUp { hasEverBeenSetUp = true } } }
  private(set) var hasEverBeenSetUp = false
  /// Whether the host's command has ever listened on a port or passed a health check.
  var hasServed = false
  /// Whether the host's command completed its work.
  var hasFinished = false
  /// Whether the host's command reported that a test template can start.
  var hasAnnouncedSetup = false
  private(set) var hasLostPower = false
  /// The `files` of the scenario as they were last written to the disk.
  var writtenFiles: [String: String] = [:]
  /// The time of the last failed write or sync in this incarnation.
  private(set) var diskErrorAt: Instant?
  /// The random seed of the current incarnation.
  private(set) var seed: UInt64 = 0
  /// The time at which the machine must run next.
  var runAt = Instant.never
  private var timerAt = Instant.never
  /// The recovery probe that this host's client sends in its next step, if any.
  var probe: Probe?
  /// The delay before a client's processes are scheduled again.
  var pause: Nanoseconds?
  private var pausedUntil = Instant.zero
  /// The time of the server's last start, on the simulation clock.
  var startedAt = Instant.zero
  /// Whether the server's most recent start happened after the cluster became ready, which makes it a restart.
  var hasRestarted = false
  /// Whether the host was accepting connections at the end of any earlier incarnation.
  private(set) var hasListened = false
  var recentOutput = RecentOutput()
  var dispensableCalls = DispensableCalls()
  var outputRate = (second: Int64(0), lines: 0)
  var operations: UInt64 = 0
  /// The effects produced in the current step.
  var effects = Effects<MachineProgram>()

  // The checker reads the following properties after each step.
  private(set) var failure: ProcessFailure?
  var stepObservations = StepObservations()
  private(set) var startedFiles: [String] = []
  private(set) var approximations: [(process: String, sentence: String)] = []
  /// The reason why the run may not be reproducible, or nil if it is deterministic.
  private(set) var nondeterminism: String?

  /// Creates a host. Its sockets can reach the other hosts only if `reachesOthers` is true.
  init(_ index: Int, of cluster: MachineCluster, _ kind: Kind, limits: MachineLimits, reachesOthers: Bool) {
    self.limits = limits
    self.index = index
    self.cluster = cluster
    self.kind = kind
    placeholders = reachesOthers ? cluster.placeholders(of: index) : [:]
    network = MachineNetwork(
      NetworkStack(ip: cluster.ip(of: index)) { reachesOthers && cluster.host(at: $0) != nil })
  }

  var name: String { cluster.names[index] }
  var clock: Instant { network.stack.clock }
  /// The host's wall clock time in the current step.
  private(set) var wall = Instant.zero
  var service: ServerPhase { role?.service(on: self) ?? .stopped }
  private var deadline: Instant { tasks.reduce(role?.deadline ?? .never) { min($0, $1.deadline) } }

  // MARK: Incarnations

  private func makeMachine() throws {
    switch kind {
    case .isolated(let makeImage):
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
    if recovered.isNewDisk { disk?.wipe() }
    if !hasPower || recovered.isNewDisk, let image, let root = virtual?.root {
      image.emptyTemporaryDirectories(in: root)
    }
    if recovered.isNewDisk {
      isSetUp = false
      isDamaged = false
    }
    hasPower = true
    diskErrorAt = nil
    lastError = nil
    jobs = 0
    recentOutput = RecentOutput()
    network.failedAttempt = nil
    for (damage, seed, fault) in exchange(&damages, with: []) {
      for number in 0..<UInt64(damage.records) {
        var sentence = disk?.damage(damage, seed: seed &+ number)
        for volume in disk?.shared ?? [] where sentence == nil && !lifecycle.isInUse(volume) {
          sentence = volume.disk.damage(damage, seed: seed &+ number)
        }
        guard let sentence else { break }
        isDamaged = true
        observer.notifications.append(.damaged(by: fault))
        try log("(\(sentence))", isHighlighted: true)
      }
    }
  }

  /// Applies a new fault state. Returns whether the host's processes must be scheduled as a result.
  @discardableResult
  func update(to state: HostState) -> Bool {
    let releases = faults.holdsThreads && !state.holdsThreads
    let stopsOrStarts = faults.stop != state.stop
    faults = state
    lifecycle.setAbsence(of: index, to: state.isAbsent)
    if state.isAbsent { hasPower = false }
    virtual?.setDisk(isFull: state.disk.isFull)
    disk?.isFull = state.disk.isFull
    observer.errors = state.callErrors
    if releases { virtual?.releaseThreads() }
    return releases || stopsOrStarts
  }

  func holdThread() -> Bool { role != nil && virtual?.holdThread() == true }

  /// Applies a power loss to the disk after the processes have terminated. Returns a description of each data loss.
  func losePower(keeping survival: Survival, at time: Instant) -> [String] {
    _ = end(losesPower: true)
    hasLostPower = true
    disk?.clock = time
    defer { crashDump.copy(disk, as: "disk-after-crash") }
    guard let disk else { return [] }
    return disk.shared.flatMap { $0.losePower(keeping: survival, isInUse: lifecycle.isInUse($0), mayLose: mayLose) }
      + disk.losePower(keeping: survival, mayLose: mayLose)
  }

  /// Kills all processes, and returns the packets that close their connections.
  func end(losesPower: Bool) -> [(message: MachineMessage, to: Endpoint)] {
    if network.stack.acceptsConnections { hasListened = true }
    role = nil
    for task in exchange(&tasks, with: []) { task.end(on: self) }
    disk?.endProcesses()
    crashDump.copy(disk, as: "disk-before-crash")
    crashDump.copy(disk, as: "disk-after-crash")
    hasPower = !losesPower
    runAt = .never
    timerAt = .never
    // If the power stays on, packets that are lost now are retransmitted once the process is up again.
    if losesPower {
      network.stack.reboot()
      virtual?.reboot()
    }
    return takePackets()
  }

  private func takePackets() -> [(message: MachineMessage, to: Endpoint)] {
    var sent: [(message: MachineMessage, to: Endpoint)] = []
    for packet in network.stack.transmit() {
      let hop = network.stack.nextHop(of: packet)
      let message = MachineMessage.packet(PacketMessage(packet: packet))
      if let host = cluster.host(at: hop) {
        sent.append((message, Endpoint(NodeID(UInt32(host)))))
      } else if SocketAddress.isGroup(hop) {
        sent += cluster.names.indices.filter { $0 != index }.map { (message, Endpoint(NodeID(UInt32($0)))) }
      }
    }
    return sent
  }

  func takeCalls() -> [String] { virtual?.takeCalls() ?? [] }

  // MARK: Steps

  func step(
    _ input: Input<MachineProgram>, _ makeRole: () -> any HostRole, _ context: inout StepContext,
    _ buffer: inout Effects<MachineProgram>
  ) {
    swap(&effects, &buffer)
    defer { swap(&effects, &buffer) }
    failure = nil
    network.stack.clock = context.monotonic
    wall = context.wallReading
    lifecycle.healing?.recordsTelemetry = context.telemetry
    disk?.clock = clock
    do {
      try take(input, makeRole, &context)
      // Packets that arrive at the same instant wake the processes only once, as with interrupt coalescing.
      if case .message(.packet, _) = input, virtual?.wakeSockets() == true || runAt <= clock {
        runAt = clock
      } else {
        try run(&context)
      }
      // An action stopped the server and now allows it to restart, possibly as another variant.
      if service == .stopped, faults.stop == nil, orderedStop == nil {
        role = try prepare(makeRole())
        try run(&context)
      }
      lifecycle.advanceStartup(self)
      setTimer()
    } catch {
      if !(error is AllowedExit) {
        failure = error as? ProcessFailure ?? ProcessFailure(violating: "process-starts", "\(error)")
      }
      effects.append(.exit("the program ended"))
    }
    approximations = virtual?.takeApproximations() ?? []
    let paths = machine?.takeStartedFiles() ?? []
    startedFiles = image.map { paths.compactMap($0.origin(of:)) } ?? paths
  }

  private func take(_ input: Input<MachineProgram>, _ makeRole: () -> any HostRole, _ context: inout StepContext)
    throws
  {
    switch input {
    case .started(let recovered):
      seed = context.choose(.processSeed, slot: 0, below: .max)
      let new = try prepare(makeRole())
      try start(recovered)
      firstStart = firstStart ?? clock
      role = new
      if image != nil { tasks.append(NameServer()) }
      if !isInspectionOnly { tasks += program.listeners(hasServer: new is ServerNode) + lifecycle.tasks(on: self) }
    case .message(.packet(let message), _): network.stack.receive(message.packet)
    case .message(.line(let line), let sender): role?.receive(line, from: sender, on: self, &context)
    case .undelivered(.packet(let message), _): network.stack.reset(connectionOf: message.packet)
    case .timerFired(Self.timer): timerAt = .never
    case .timerFired: runAt = clock
    case .writeCompleted(let token), .writeFailed(let token): finish(token)
    case .request(let request, let operation): try send(operation, request)
    case .admin(let command): (command as? ActionCommand).map(perform)
    case .undelivered(.line, _), .connectionClosed, .workDone, .resources: break
    }
  }

  /// Creates the machine for a role, unless the host already has one with the same image. Returns the role to run.
  private func prepare(_ new: any HostRole) throws -> any HostRole {
    let old = program.container
    program = new.program ?? program
    if machine == nil || program.container != old {
      // End the tasks, because their commands run on the old machine.
      for task in tasks where machine != nil { task.end(on: self) }
      do { try makeMachine() } catch { throw ProcessFailure(limit: "the host", "cannot start: \(error)") }
      update(to: faults)
    }
    return isInspectionOnly ? IdleRole() : new
  }

  private func finish(_ token: WriteToken) {
    guard let (number, error) = disk?.takeResult(of: token) else { return }
    virtual?.finish(number, error: error)
    if error != 0 {
      diskErrorAt = clock
      observer.notes.append("(a sync fails)")
    }
    runAt = clock
  }

  private func run(_ context: inout StepContext) throws {
    guard role != nil else { return }
    if let probe = exchange(&probe, with: nil) { try send(probe) }
    if let pause = exchange(&pause, with: nil) { pausedUntil = clock + pause }
    if deadline <= clock { try advance() }
    guard let machine else { return runAt = .never }
    if virtual?.wakeSockets() == true { runAt = clock }
    // Run the processes before sending packets, so that acknowledgments are piggybacked on responses.
    var isHalted = false
    repeat {
      runAt = max(runAt, pausedUntil)
      if runAt <= clock {
        let turn = machine.run(monotonic: clock.nanoseconds, wall: context.wallReading.nanoseconds)
        runAt = turn.next.map(Instant.init(nanoseconds:)) ?? .never
        nondeterminism = turn.nondeterminism
        // Accessing `wall` makes the simulation record the clock read.
        if turn.readsWall { _ = context.wall }
        if exchange(&observer.hasFailedCall, with: false) || turn.lacksSpace { diskErrorAt = clock }
        isHalted = turn.isHalted
        for note in exchange(&observer.notes, with: []) {
          effects.append(.output(secrets.sanitized(note), isHighlighted: true))
        }
        for line in virtual?.takeAssertions() ?? [] { try take(statement: line) }
        for token in disk?.takeSyncs(of: turn) ?? [] {
          effects.append(.replace(FileID(0), with: DirectoryRecord()))
          effects.append(.sync(token, directory: true))
        }
        try advance()
      }
      for (message, to) in takePackets() { effects.send(message, to: to) }
      if virtual?.wakeSockets() == true { runAt = clock }
    } while runAt <= clock && !isHalted
  }

  private func advance() throws {
    try role?.advance(on: self)
    if !tasks.isEmpty { tasks = try tasks.filter { try $0.advance(on: self) } }
  }

  private func setTimer() {
    let next = min(runAt, network.stack.deadline, deadline)
    guard exchange(&timerAt, with: next) != next else { return }
    effects.append(
      next == .never ? .cancelTimer(Self.timer) : .setTimer(Self.timer, after: max(.zero, next - clock)))
  }
}
