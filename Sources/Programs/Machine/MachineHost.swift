import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets
import FaultlineStorage
import FaultlineTelemetry
import FaultlineWorld

/// A host in all of its incarnations: the machine with its disk and its sockets. The simulation uses it from one thread.
///
/// A crash ends the processes, and keeps what they have written. Only a loss of power can undo what they have not synced.
final class MachineHost: @unchecked Sendable {
  enum Kind {
    /// A machine with its own files, user and network.
    case isolated(MachineImage)
    /// Processes that share the files and the network of the real machine.
    case shared(RunFolder)
    case realTime(RunFolder, RealTimeMachine.Start)
    /// The role is simulated, and starts no process.
    case simulated
  }

  private static let timer = TimerID(0)
  /// How many lines a process may write in one virtual second.
  private static let mostLines = 200_000
  /// How long after an error of its disk a program may exit.
  private static let timeToExit = Nanoseconds.seconds(10)

  let index: Int
  let cluster: MachineCluster
  let network: MachineNetwork
  private let kind: Kind
  private let image: MachineImage?
  private let limits: MachineLimits
  // These have to be set before the first start.
  var logsCalls = false
  var observer = MachineObserver()
  var places = WatchedPlaces()
  /// An empty model of the disk; nil if no fault needs one.
  var fileSystem: FileSystem?

  private let placeholders: [String: String]
  /// They are nil until the first start, so that the thread which runs the simulation creates them.
  private var machine: (any HostedMachine)?
  private var virtual: VirtualMachine?
  var disk: HostedDisk? { observer.disk }
  /// nil while the host's process is down.
  private(set) var role: (any HostRole)?
  private(set) var hasPower = true
  private var faults = HostState()
  /// What is done to the files at the next start.
  var damages: [(damage: Damage, seed: UInt64, fault: Int)] = []
  private var isDamaged = false
  /// Whether the disk has the files and the result of the setup command.
  var isSetUp = false { didSet { if isSetUp { hasEverBeenSetUp = true } } }
  private(set) var hasEverBeenSetUp = false
  /// The `files` of the scenario as they were last written to the disk.
  var writtenFiles: [String: String] = [:]
  /// When a write or a sync has last failed in this incarnation.
  private var diskErrorAt: Instant?
  /// The seed of this incarnation.
  private var seed: UInt64 = 0
  /// When the machine has to run next.
  private var runAt = Instant.never
  private var timerAt = Instant.never
  private(set) var recentOutput = RecentOutput()
  private var flood = (second: Int64(0), lines: 0)
  private var operations: UInt64 = 0
  /// Those of the current step.
  var effects = Effects<MachineProgram>()

  // What the checker reads after each step.
  private(set) var failure: ProcessFailure?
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
    image = if case .isolated(let image) = kind { image } else { nil }
    placeholders = reachesOthers ? cluster.placeholders(of: index) : [:]
    network = MachineNetwork(
      NetworkStack(ip: cluster.ip(of: index)) { reachesOthers && cluster.host(at: $0) != nil })
  }

  var name: String { cluster.names[index] }
  var clock: Instant { network.stack.clock }

  // MARK: Incarnations

  private func makeMachine() throws {
    switch kind {
    case .isolated(let image):
      let isolated = try VirtualMachine(image, network, limits: limits, observer, logsCalls: logsCalls)
      machine = isolated
      let folder = NodeFolder(
        path: isolated.root, base: MachineImage.workingFolder.dropFirst() + "/", fixed: image.paths)
      observer.disk = HostedDisk(folder, model: fileSystem)
    case .shared(let run):
      let folder = run.folder(for: name)
      machine = try VirtualMachine(folder: folder.path, limits: limits, observer, logsCalls: logsCalls)
      observer.disk = HostedDisk(folder, model: fileSystem)
    case .realTime(let run, let start):
      machine = RealTimeMachine(folder: run.folder(for: name).path, since: start)
    case .simulated: break
    }
    virtual = machine as? VirtualMachine
  }

  private func start(_ recovered: Recovered<FolderRecord>) throws {
    precondition(role == nil, "an incarnation ends before the next one starts")
    if machine == nil { try makeMachine() }
    update(to: faults)
    if recovered.isNewDisk { disk?.wipe() }
    if !hasPower || recovered.isNewDisk, let image, let root = virtual?.root {
      image.emptyTemporaryFolders(in: root)
    }
    if recovered.isNewDisk { (isSetUp, isDamaged) = (false, false) }
    hasPower = true
    diskErrorAt = nil
    recentOutput = RecentOutput()
    network.refusal = nil
    for (damage, seed, fault) in exchange(&damages, with: []) {
      for number in 0..<UInt64(damage.records) {
        guard let sentence = disk?.damage(damage, seed: seed &+ number) else { break }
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
    faults = state
    virtual?.setDisk(isFull: state.disk.isFull)
    disk?.isFull = state.disk.isFull
    observer.errors = state.callErrors
    if releases { virtual?.releaseThreads() }
    return releases
  }

  func holdThread() -> Bool { role != nil && virtual?.holdThread() == true }

  /// The processes have ended before. Returns a sentence for each loss.
  func losePower(keeping survival: Survival, at time: Instant) -> [String] {
    _ = end(losesPower: true)
    disk?.clock = time
    return disk?.losePower(keeping: survival) ?? []
  }

  /// Kills all processes, and returns the packets that close their connections.
  func end(losesPower: Bool) -> [(message: MachineMessage, to: Endpoint)] {
    role = nil
    disk?.endProcesses()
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
    disk?.clock = clock
    do {
      try take(input, makeRole, &context)
      // Packets that arrive at the same moment share one turn of the processes, as they would share an interrupt.
      if case .message(.packet, _) = input, virtual?.wakeSockets() == true || runAt <= clock {
        runAt = clock
      } else {
        try run(&context)
      }
      setTimer()
    } catch {
      if !(error is AllowedExit) {
        failure = error as? ProcessFailure ?? ProcessFailure(violating: "process-starts", "\(error)")
      }
      effects.append(.exit("the program ended"))
    }
    approximations = virtual?.takeApproximations() ?? []
    let paths = machine?.takeStartedFiles() ?? []
    startedFiles = image.map { paths.compactMap($0.realPath(of:)) } ?? paths
  }

  private func take(_ input: Input<MachineProgram>, _ makeRole: () -> any HostRole, _ context: inout StepContext)
    throws
  {
    switch input {
    case .started(let recovered):
      seed = context.choose(.processSeed, slot: 0, below: .max)
      try start(recovered)
      role = makeRole()
    case .message(.packet(let message), _): network.stack.receive(message.packet)
    case .message(.line(let line), let sender): role?.receive(line, from: sender, on: self, &context)
    case .undelivered(.packet(let message), _): network.stack.reset(connectionOf: message.packet)
    case .timerFired(Self.timer): timerAt = .never
    case .timerFired: runAt = clock
    case .writeCompleted(let token), .writeFailed(let token): finish(token)
    case .request(let request, let operation): try role?.begin(operation, request, on: self)
    case .undelivered(.line, _), .connectionClosed, .workDone, .resources, .admin: break
    }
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
    guard let role else { return }
    if role.deadline <= clock { try role.advance(on: self) }
    guard let machine else { return }
    if virtual?.wakeSockets() == true { runAt = clock }
    // The processes run before packets are sent, so that their answers carry the acknowledgments.
    var isHalted = false
    repeat {
      if runAt <= clock {
        let turn = machine.run(monotonic: clock.nanoseconds, wall: context.shownWall.nanoseconds)
        runAt = turn.next.map(Instant.init(nanoseconds:)) ?? .never
        doubt = turn.doubt
        // The simulation notes that the clock was read.
        if turn.readsWall { _ = context.wall }
        if exchange(&observer.hasFailedCall, with: false) || turn.lacksSpace { diskErrorAt = clock }
        isHalted = turn.isHalted
        for note in exchange(&observer.notes, with: []) { effects.append(.output(note, isHighlighted: true)) }
        for token in disk?.takeSyncs(of: turn) ?? [] {
          effects.append(.replace(FileID(0), with: FolderRecord()))
          effects.append(.sync(token, directory: true))
        }
        try role.advance(on: self)
      }
      for (message, to) in takePackets() { effects.send(message, to: to) }
      if virtual?.wakeSockets() == true { runAt = clock }
    } while runAt <= clock && !isHalted
  }

  private func setTimer() {
    let next = min(runAt, network.stack.deadline, role?.deadline ?? .never)
    guard exchange(&timerAt, with: next) != next else { return }
    effects.append(
      next == .never ? .cancelTimer(Self.timer) : .setTimer(Self.timer, after: max(.zero, next - clock)))
  }

  // MARK: For roles

  /// Replaces the placeholders in a text.
  func expand(_ text: String, _ more: [String: String] = [:]) -> String {
    text.replacingPlaceholders { more[$0] ?? placeholders[$0] }
  }

  /// Starts a process, which runs in this step.
  ///
  /// - Parameter number: tells the processes of an incarnation apart, so that each has its own random numbers.
  func launch(_ command: ProcessCommand, number: UInt64, hasInput: Bool, mergesOutput: Bool) throws
    -> any HostedProcess
  {
    guard let machine else { preconditionFailure("a host starts before its processes") }
    var command = command
    let path = command.environment["PATH"] ?? ""
    command.words[0] = image?.program(command.words[0], searching: path) ?? command.words[0]
    if case .shared(let run) = kind { command.environment["TMPDIR"] = run.temporaryFolder(for: name) }
    if case .realTime(let run, _) = kind { command.environment["TMPDIR"] = run.temporaryFolder(for: name) }
    var digest = Digest()
    digest.fold(seed, number)
    runAt = clock
    return try machine.start(command, seed: digest.words.low, hasInput: hasInput, mergesOutput: mergesOutput)
  }

  /// Writes a line to the input of a process, which reads it in this step.
  func write(_ line: [UInt8], to process: any HostedProcess) {
    process.write(line)
    runAt = clock
  }

  func send(_ line: LineMessage, to receiver: Endpoint) { effects.send(.line(line), to: receiver) }

  /// Begins an operation that the client has chosen, and returns its number.
  func begin(_ operation: Operation) -> RequestID {
    let clients = cluster.names.count - cluster.nodes
    let request = RequestID(operations * UInt64(clients) + UInt64(index - cluster.nodes))
    operations += 1
    effects.append(.begin(request, Boxed(operation)))
    return request
  }

  func log(_ line: String, isHighlighted: Bool = false) throws {
    effects.append(.output(line, isHighlighted: isHighlighted))
    recentOutput.append(line, at: clock)
    let second = clock.nanoseconds / 1_000_000_000
    if second != flood.second { flood = (second, 0) }
    flood.lines += 1 + line.utf8.count / 500
    guard flood.lines > Self.mostLines else { return }
    throw ProcessFailure(
      limit: "the amount of output", "wrote more than \(Self.mostLines) lines, or 100 MB, in one virtual second")
  }

  // MARK: The end of a process

  /// A program that cannot write, or whose files are damaged, is right to exit or to abort, but not to crash in another way.
  var hasDiskError: Bool { isDamaged || diskErrorAt.map { clock - $0 <= Self.timeToExit } ?? false }

  /// Throws if a process of the program has crashed, or has reported a defect in these lines, and was not allowed to.
  ///
  /// - Returns: whether an allowed crash has ended the program.
  func judgeCrashes(of process: any HostedProcess, _ lines: [String], allowed: [TextPattern]) throws -> Bool {
    let crashes = lines.compactMap(ProcessCrash.init(reportedIn:)) + process.takeCrashes()
    for crash in crashes {
      let isAllowed = crash.isAllowed(by: allowed) || crash.isAbort && hasDiskError
      let failure = isAllowed ? nil : recentOutput.failure(after: crash, of: process, at: clock)
      try log("(\(crash.description))", isHighlighted: true)
      if let failure { throw failure }
    }
    return crashes.contains(where: \.endsProgram)
  }

  /// Ends the incarnation after the end of its program.
  ///
  /// - Parameter subject: words before the description of the end.
  func exit(after end: ProcessEnd, of process: any HostedProcess, isAllowed: Bool, subject: String = "") throws {
    guard isAllowed || hasDiskError, end.limit == nil else {
      throw failure(after: end, of: process, subject: subject)
    }
    try log("(the process \(end))", isHighlighted: true)
    throw AllowedExit()
  }

  /// Describes the end of a process that should not have ended, with what may have caused it.
  func failure(after end: ProcessEnd, of process: any HostedProcess, subject: String = "") -> ProcessFailure {
    var remarks = end == .exited(0) ? ["A server has to stay in the foreground"] : []
    if let refusal = network.refusal { remarks.append("It had tried to \(refusal)") }
    return recentOutput.failure(
      after: end, of: process, subject: subject, remarks: remarks, isIsolated: image != nil, at: clock)
  }
}
