import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets
import FaultlineStorage
import FaultlineSystem
import FaultlineTelemetry
import FaultlineWorld

/// A host in all of its incarnations: the machine with its disk and its sockets. The simulation uses it from one thread.
///
/// A crash ends the processes, and keeps what they have written. Only a loss of power can undo what they have not synced.
final class MachineHost: @unchecked Sendable {
  enum Kind {
    /// A machine with its own files, user and network. The files depend on the program.
    case isolated((ServerSettings.Program) throws -> MachineImage)
    /// Processes that share the files and the network of the real machine.
    case shared(RunDirectory)
    case realTime(RunDirectory, RealTimeMachine.Start)
    /// The role is simulated, and starts no process.
    case simulated
  }

  private static let timer = TimerID(0)

  let index: Int
  let cluster: MachineCluster
  let network: MachineNetwork
  let kind: Kind
  private(set) var image: MachineImage?
  let limits: MachineLimits
  // These have to be set before the first start.
  var secrets = Secrets()
  var logsCalls = false
  var capturesPackets = false
  var listsSightings = false
  var observer = MachineObserver()
  var places = WatchedPlaces()
  var life = ClusterLife()
  var ledger = ServiceLedger()
  /// As in `Scenario`.
  var allowedLosses: Set<String>?
  /// Where the disk is copied at each crash; nil if it is not.
  var crashDirectory: String?
  /// The stacks of the processes that have crashed since then.
  var crashStacks = ""
  /// An empty model of the disk; nil if no fault needs one.
  var fileSystem: FileSystem?

  let placeholders: [String: String]
  /// They are nil until the first start, so that the thread which runs the simulation creates them.
  private(set) var machine: (any HostedMachine)?
  private(set) var virtual: VirtualMachine?
  var disk: HostedDisk? { observer.disk }
  /// nil while the host's process is down.
  private(set) var role: (any HostRole)?
  /// What runs beside the role in this incarnation.
  var tasks: [any HostTask] = []
  /// The settings of the last role, with which tasks run their commands.
  private(set) var program = ServerSettings.Program()
  /// Whether it starts only for a command of the user, and without its role.
  var isVisited = false
  /// When it first started, on its own clock.
  private(set) var firstStart: Instant?
  private(set) var hasPower = true
  private(set) var faults = HostState()
  /// What has last gone wrong with a command of a task.
  var lastError: String?
  /// The number of commands that tasks have started.
  var jobs: UInt64 = 0
  /// What is done to the files at the next start.
  var damages: [(damage: Damage, seed: UInt64, fault: Int)] = []
  private(set) var isDamaged = false
  /// Whether the disk has the files and the result of the setup command.
  var isSetUp = false { didSet { if isSetUp { hasEverBeenSetUp = true } } }
  private(set) var hasEverBeenSetUp = false
  /// Whether its command has ever listened or been healthy, whether it has done its work, and whether it has said that a test template
  /// can begin.
  var hasServed = false
  var hasFinished = false
  var hasAnnouncedSetup = false
  private(set) var hasLostPower = false
  /// The `files` of the scenario as they were last written to the disk.
  var writtenFiles: [String: String] = [:]
  /// When a write or a sync has last failed in this incarnation.
  private(set) var diskErrorAt: Instant?
  /// The seed of this incarnation.
  private(set) var seed: UInt64 = 0
  /// When the machine has to run next.
  var runAt = Instant.never
  private var timerAt = Instant.never
  /// What a client sends in its next step, and how long its processes wait before their next turn.
  var probe: Probe?
  var pause: Nanoseconds?
  private var pausedUntil = Instant.zero
  /// When its server last started, on the simulation's clock.
  var startedAt = Instant.zero
  /// Whether it accepted connections when an incarnation ended.
  private(set) var hasListened = false
  var recentOutput = RecentOutput()
  var dispensableCalls = DispensableCalls()
  var flood = (second: Int64(0), lines: 0)
  var operations: UInt64 = 0
  /// Those of the current step.
  var effects = Effects<MachineProgram>()

  // What the checker reads after each step.
  private(set) var failure: ProcessFailure?
  var statements = Statements()
  private(set) var startedFiles: [String] = []
  private(set) var approximations: [(process: String, sentence: String)] = []
  /// Why a repetition of the run may differ; nil if it cannot.
  private(set) var doubt: String?

  /// - Parameter reachesOthers: whether its sockets can reach the other hosts.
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
  /// The reading of its wall clock in this step.
  private(set) var wall = Instant.zero
  var service: Service { role?.service(on: self) ?? .stopped }
  private var deadline: Instant { tasks.reduce(role?.deadline ?? .never) { min($0, $1.deadline) } }

  // MARK: Incarnations

  private func makeMachine() throws {
    switch kind {
    case .isolated(let makeImage):
      let old = (image: self.image, disk: disk, machine: machine)
      var image = try makeImage(program)
      let volumes = try life.volumes.attach(to: &image, model: fileSystem)
      let isolated = try VirtualMachine(
        image, network, limits: limits, observer, logsCalls: logsCalls, volumeStore: life.volumes.store)
      machine = isolated
      observer.disk = HostedDisk(image.disk(in: isolated.root), model: fileSystem)
      disk?.shared = volumes
      self.image = image
      if let image = old.image, let files = old.disk {
        withExtendedLifetime(old.machine) { disk?.adopt(files, of: image) }
      } else if image.container != nil, index >= cluster.nodes || isVisited {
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
    precondition(role == nil, "an incarnation ends before the next one starts")
    update(to: faults)
    if recovered.isNewDisk { disk?.wipe() }
    if !hasPower || recovered.isNewDisk, let image, let root = virtual?.root {
      image.emptyTemporaryDirectories(in: root)
    }
    if recovered.isNewDisk { (isSetUp, isDamaged) = (false, false) }
    hasPower = true
    diskErrorAt = nil
    lastError = nil
    jobs = 0
    recentOutput = RecentOutput()
    network.refusal = nil
    for (damage, seed, fault) in exchange(&damages, with: []) {
      for number in 0..<UInt64(damage.records) {
        var sentence = disk?.damage(damage, seed: seed &+ number)
        for volume in disk?.shared ?? [] where sentence == nil && !life.isInUse(volume) {
          sentence = volume.disk.damage(damage, seed: seed &+ number)
        }
        guard let sentence else { break }
        isDamaged = true
        observer.news.append(.damaged(by: fault))
        try log("(\(sentence))", isHighlighted: true)
      }
    }
  }

  /// Returns whether the processes have to run because of the change.
  @discardableResult
  func update(to state: HostState) -> Bool {
    let releases = faults.holdsThreads && !state.holdsThreads
    let stopsOrStarts = faults.stop != state.stop
    faults = state
    life.setAbsence(of: index, to: state.isAbsent)
    if state.isAbsent { hasPower = false }
    virtual?.setDisk(isFull: state.disk.isFull)
    disk?.isFull = state.disk.isFull
    observer.errors = state.callErrors
    if releases { virtual?.releaseThreads() }
    return releases || stopsOrStarts
  }

  func holdThread() -> Bool { role != nil && virtual?.holdThread() == true }

  /// The processes have ended before. Returns a sentence for each loss.
  func losePower(keeping survival: Survival, at time: Instant) -> [String] {
    _ = end(losesPower: true)
    hasLostPower = true
    disk?.clock = time
    defer { copyDisk(as: "disk-after-crash") }
    guard let disk else { return [] }
    return disk.shared.flatMap { $0.losePower(keeping: survival, isInUse: life.isInUse($0), mayLose: mayLose) }
      + disk.losePower(keeping: survival, mayLose: mayLose)
  }

  /// Kills all processes, and returns the packets that close their connections.
  func end(losesPower: Bool) -> [(message: MachineMessage, to: Endpoint)] {
    if network.stack.acceptsConnections { hasListened = true }
    role = nil
    for task in exchange(&tasks, with: []) { task.end(on: self) }
    disk?.endProcesses()
    copyDisk(as: "disk-before-crash")
    copyDisk(as: "disk-after-crash")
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

  private func copyDisk(as name: String) {
    // The dump at the end writes to the same directory, and reports the error.
    if let crashDirectory { try? disk?.directory.copy(to: "\(crashDirectory)/\(name)") }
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
    wall = context.shownWall
    disk?.clock = clock
    do {
      try take(input, makeRole, &context)
      // Packets that arrive at the same moment share one turn of the processes, as they would share an interrupt.
      if case .message(.packet, _) = input, virtual?.wakeSockets() == true || runAt <= clock {
        runAt = clock
      } else {
        try run(&context)
      }
      // An action has stopped the server, and now lets it start, perhaps as another variant.
      if service == .stopped, faults.stop == nil {
        role = try prepare(makeRole())
        try run(&context)
      }
      life.follow(self)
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
      tasks +=
        isVisited
        ? [] : program.listeners(isClient: index >= cluster.nodes) + (life.template?.tasks(on: self) ?? [])
    case .message(.packet(let message), _): network.stack.receive(message.packet)
    case .message(.line(let line), let sender): role?.receive(line, from: sender, on: self, &context)
    case .undelivered(.packet(let message), _): network.stack.reset(connectionOf: message.packet)
    case .timerFired(Self.timer): timerAt = .never
    case .timerFired: runAt = clock
    case .writeCompleted(let token), .writeFailed(let token): finish(token)
    case .request(let request, let operation): try send(operation, request)
    case .admin(let command): (command as? Order).map(carryOut)
    case .undelivered(.line, _), .connectionClosed, .workDone, .resources: break
    }
  }

  /// Makes the machine for a role, unless the host has one with the same image. Returns the role that runs.
  private func prepare(_ new: any HostRole) throws -> any HostRole {
    let old = program.container
    program = new.program ?? program
    if machine == nil || program.container != old {
      // The commands of a task run on the old machine.
      for task in tasks where machine != nil { task.end(on: self) }
      do { try makeMachine() } catch { throw ProcessFailure(limit: "the real machine", "cannot start: \(error)") }
      update(to: faults)
    }
    return isVisited ? IdleRole() : new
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
    // The processes run before packets are sent, so that their answers carry the acknowledgments.
    var isHalted = false
    repeat {
      runAt = max(runAt, pausedUntil)
      if runAt <= clock {
        let turn = machine.run(monotonic: clock.nanoseconds, wall: context.shownWall.nanoseconds)
        runAt = turn.next.map(Instant.init(nanoseconds:)) ?? .never
        doubt = turn.doubt
        // The simulation notes that the clock was read.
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
