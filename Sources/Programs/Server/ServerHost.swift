import Node
import Primitives
import Processes
import Sockets
import Telemetry

/// What runs on a host in one incarnation: a server, or the commands of a client.
protocol HostRole: AnyObject {
  var status: Status { get }
  /// When `advance` has to be called, on the host's monotonic clock.
  var deadline: Instant { get }
  func begin(_ operation: ServerOperation, _ request: RequestID, on host: ServerHost) throws
  /// Starts and ends processes, and takes their output. It is called at the deadline, and after each turn of the machine.
  func advance(on host: ServerHost, _ effects: inout Effects<Server>) throws
}

extension HostRole {
  var status: Status { Status(tags: 0, epoch: 0) }
  func begin(_ operation: ServerOperation, _ request: RequestID, on host: ServerHost) {}
}

/// A server has exited, and was allowed to.
struct ServerExit: Error {}

/// A host in all of its incarnations: the machine with its disk and its sockets. The simulation uses it from one thread.
final class ServerHost: @unchecked Sendable {
  private static let timer = TimerID(0)
  /// How many lines a process may write in one virtual second.
  private static let mostLines = 200_000

  let cluster: ServerCluster
  let network: MachineNetwork
  private let image: MachineImage
  private let placeholders: [String: String]
  /// Both are nil until the first start, so that the thread which runs the simulation creates them.
  private var machine: VirtualMachine?
  private(set) var disk: HostedDisk?
  /// nil while the host's process is down.
  private(set) var role: (any HostRole)?
  private(set) var hasPower = true
  var isDiskFull = false { didSet { machine?.setDisk(isFull: isDiskFull) } }
  /// Whether the disk has the files and the result of the setup command.
  var isSetUp = false { didSet { if isSetUp { hasEverBeenSetUp = true } } }
  private(set) var hasEverBeenSetUp = false
  /// The `files` of the scenario as they were last written to the disk.
  var writtenFiles: [String: String] = [:]
  /// When a write or a sync has last failed in this incarnation.
  private(set) var diskErrorAt: Instant?
  /// The seed of this incarnation.
  private var seed: UInt64 = 0
  /// When the machine has to run next, and when the timer fires.
  private var (runAt, timerAt) = (Instant.never, Instant.never)
  private(set) var recentOutput = RecentOutput()
  private var flood = (second: Int64(0), lines: 0)

  // What the checker reads after each step.
  private(set) var lines: [(text: String, isHighlighted: Bool)] = []
  private(set) var failure: ProcessFailure?
  private(set) var startedFiles: [String] = []
  /// Why a repetition of the run may differ; nil if it cannot.
  private(set) var doubt: String?

  init(_ index: Int, of cluster: ServerCluster, _ image: MachineImage) {
    self.cluster = cluster
    self.image = image
    placeholders = cluster.placeholders(of: index)
    network = MachineNetwork(NetworkStack(ip: cluster.ip(of: index)) { cluster.host(at: $0) != nil })
  }

  var clock: Instant { network.stack.clock }

  // MARK: Incarnations

  private func start(_ recovered: Recovered<FolderRecord>) throws {
    let machine = try machine ?? VirtualMachine(image, network)
    self.machine = machine
    machine.setDisk(isFull: isDiskFull)
    if disk == nil { disk = HostedDisk(NodeFolder(path: machine.root, fixed: image.paths)) }
    disk?.recover(recovered, losesWrites: !hasPower)
    if !hasPower || recovered.isNewDisk {
      for folder in MachineImage.temporaryFolders { NodeFolder(path: machine.root + folder).wipe() }
    }
    if recovered.isNewDisk { isSetUp = false }
    hasPower = true
    diskErrorAt = nil
    recentOutput = RecentOutput()
    network.refusal = nil
  }

  /// Kills all processes, and returns the packets that close their connections.
  func end(losesPower: Bool) -> [(message: ServerMessage, to: Endpoint)] {
    role = nil
    (hasPower, runAt, timerAt) = (!losesPower, .never, .never)
    // If the power stays on, packets that are lost now are retransmitted once the process is up again.
    if losesPower { network.stack.reboot() }
    return takePackets()
  }

  private func takePackets() -> [(message: ServerMessage, to: Endpoint)] {
    network.stack.transmit().compactMap { packet in
      cluster.host(at: packet.destination.ip).map { (ServerMessage(packet: packet), Endpoint(NodeID(UInt32($0)))) }
    }
  }

  // MARK: Steps

  func step(
    _ input: Input<Server>, _ makeRole: () -> any HostRole, _ context: inout StepContext,
    _ effects: inout Effects<Server>
  ) {
    lines = []
    failure = nil
    network.stack.clock = context.monotonic
    do {
      switch input {
      case .started(let recovered):
        seed = context.choose(.processSeed, slot: 0, below: .max)
        try start(recovered)
        role = makeRole()
      case .message(let message, _): network.stack.receive(message.packet)
      case .undelivered(let message, _): network.stack.reset(connectionOf: message.packet)
      case .timerFired: timerAt = .never
      case .writeCompleted(let token): finish(token, succeeded: true)
      case .writeFailed(let token): finish(token, succeeded: false)
      case .request(let request, let operation): try role?.begin(operation, request, on: self)
      case .connectionClosed, .workDone, .resources, .admin: break
      }
      // Packets that arrive at the same moment share one turn of the processes, as they would share an interrupt.
      if case .message = input, machine?.wakeSockets() == true || runAt <= clock {
        runAt = clock
      } else {
        try run(&context, &effects)
      }
      setTimer(&effects)
    } catch {
      if !(error is ServerExit) {
        failure = error as? ProcessFailure ?? ProcessFailure(violating: "process-starts", "\(error)")
      }
      effects.append(.exit("the program ended"))
    }
    startedFiles = machine?.takeStartedFiles().compactMap(image.realPath(of:)) ?? []
    for line in lines { context.fold(Array(line.text.utf8)) }
  }

  private func finish(_ token: WriteToken, succeeded: Bool) {
    guard let number = disk?.end(token) else { return }
    machine?.finish(number, succeeded: succeeded)
    if !succeeded { diskErrorAt = clock }
    runAt = clock
  }

  private func run(_ context: inout StepContext, _ effects: inout Effects<Server>) throws {
    guard let machine, let role else { return }
    if role.deadline <= clock { try role.advance(on: self, &effects) }
    if machine.wakeSockets() { runAt = clock }
    // The processes run before packets are sent, so that their answers carry the acknowledgments.
    repeat {
      if runAt <= clock {
        let turn = machine.run(monotonic: clock.nanoseconds, wall: context.shownWall.nanoseconds)
        (runAt, doubt) = (turn.next.map(Instant.init(nanoseconds:)) ?? .never, turn.doubt)
        if turn.readsWall { _ = context.wall }
        if turn.lacksSpace { diskErrorAt = clock }
        disk?.take(turn, machine.takeSyncs(), &effects)
        try role.advance(on: self, &effects)
      }
      for (message, to) in takePackets() { effects.send(message, to: to) }
      if machine.wakeSockets() { runAt = clock }
    } while runAt <= clock
  }

  private func setTimer(_ effects: inout Effects<Server>) {
    let next = min(runAt, network.stack.deadline, role?.deadline ?? .never)
    guard exchange(&timerAt, with: next) != next else { return }
    effects.append(
      next == .never ? .cancelTimer(Self.timer) : .setTimer(Self.timer, after: max(.zero, next - clock)))
  }

  // MARK: Processes

  /// Replaces the placeholders in a text.
  func expand(_ text: String, _ more: [String: String] = [:]) -> String {
    text.replacingPlaceholders { more[$0] ?? placeholders[$0] }
  }

  /// Starts a process, which runs in this step.
  ///
  /// - Parameters:
  ///   - number: tells the processes of an incarnation apart, so that each has its own random numbers.
  ///   - more: the values of further placeholders.
  func launch(
    _ command: ServerCommand, _ program: ServerSettings.Program, number: UInt64, _ more: [String: String] = [:],
    mergesOutput: Bool = true
  ) throws -> VirtualProcess {
    guard let machine else { preconditionFailure("a host starts before its processes") }
    var words = command.words.map { expand($0, more) }
    let environment = program.wholeEnvironment.mapValues { expand($0) }
    words[0] = image.program(words[0], searching: environment["PATH"] ?? "") ?? words[0]
    var digest = Digest()
    digest.fold(seed, number)
    runAt = clock
    return try VirtualProcess(
      ProcessCommand(words, environment: environment, shufflesThreads: program.shufflesThreads), on: machine,
      seed: digest.words.low, hasInput: false, mergesOutput: mergesOutput)
  }

  func log(_ line: String, isHighlighted: Bool = false) throws {
    lines.append((line, isHighlighted))
    recentOutput.append(line, at: clock)
    let second = clock.nanoseconds / 1_000_000_000
    flood = (second, (second == flood.second ? flood.lines : 0) + 1 + line.utf8.count / 500)
    guard flood.lines > Self.mostLines else { return }
    throw ProcessFailure(
      limit: "the amount of output", "wrote more than \(Self.mostLines) lines, or 100 MB, in one virtual second")
  }

  /// Describes the end of a process that should not have ended, with what may have caused it.
  func failure(after end: ProcessEnd, of process: VirtualProcess, subject: String = "") -> ProcessFailure {
    var remarks = end == .exited(0) ? ["A server has to stay in the foreground"] : []
    if let refusal = network.refusal { remarks.append("It had tried to \(refusal)") }
    return recentOutput.failure(
      after: end, of: process, subject: subject, remarks: remarks, isIsolated: true, at: clock)
  }
}

extension VirtualProcess {
  /// Returns the lines of standard output since the last call.
  func takeText() -> [String] {
    takeLines().map { String(decoding: $0.last == 13 ? $0.dropLast() : $0[...], as: UTF8.self) }
  }
}
