import CFaultlineVirtualTime
import FaultlineSockets
import Foundation

/// What the programs of a machine may use together.
package struct MachineLimits: Hashable, Sendable {
  /// In bytes.
  package var memory: UInt64 = 4 << 30
  /// Each process has at least one, also after its end until its parent has waited for it.
  package var threads = 2_000
  /// After how many seconds of computing, or of waiting for the kernel, a program counts as hanging.
  package var patience = 10

  package init() {}
}

/// A machine whose programs run on virtual time. The same seeds, and the same input at the same times, give the same output.
///
/// The kernel lets only one thread control a process. Therefore a machine and its programs must only be used by the thread
/// that has created it.
package final class VirtualMachine: HostedMachine {
  let machine: OpaquePointer
  /// nil if the machine is not isolated, and its programs use the real network.
  package let network: MachineNetwork?
  private let observer: MachineObserver
  private let tracker: AccessTracker?
  private var assertions = LineBuffer()

  /// A machine that shares its files and its network with the real one.
  ///
  /// - Parameter logsCalls: whether `takeCalls` returns the system calls.
  /// - Throws: `ProcessError` if this system does not allow it.
  package init(
    directory: String, limits: MachineLimits = .init(), _ observer: MachineObserver = .init(), logsCalls: Bool = false
  ) throws {
    network = nil
    self.observer = observer
    tracker = AccessTracker(nil, workingDirectory: directory)
    var settings = vt_settings()
    if let tracker { settings.tracker = tracker.callback }
    machine = try Self.create(settings, directory: directory, limits, observer, logsCalls: logsCalls)
  }

  /// A machine with its own files, name, user and sockets.
  ///
  /// - Parameter volumeStore: the machine that has the image's `volumePaths`.
  package init(
    _ image: MachineImage, _ network: MachineNetwork, limits: MachineLimits = .init(),
    _ observer: MachineObserver = .init(), logsCalls: Bool = false, volumeStore: VirtualMachine? = nil
  ) throws {
    self.observer = observer
    self.network = network
    let tracker = AccessTracker(image, workingDirectory: MachineImage.workingDirectory)
    self.tracker = tracker
    let texts = CStrings()
    defer { extendLifetime(texts) }
    let entries = image.entries.map {
      vt_entry(
        kind: $0.kind, path: texts.keep($0.path), content: texts.keep($0.content),
        is_volume: image.volumePaths["/" + $0.path] != nil)
    }
    machine = try entries.withUnsafeBufferPointer { entries in
      var settings = vt_settings()
      settings.network = {
        Unmanaged<MachineNetwork>.fromOpaque($0!).takeUnretainedValue().result(of: &$1!.pointee)
      }
      settings.context = Unmanaged.passUnretained(network).toOpaque()
      settings.name = UnsafePointer(texts.keep(image.name))
      if let tracker { settings.tracker = tracker.callback }
      settings.ip = network.stack.ip
      settings.entries = entries.baseAddress
      settings.entry_count = entries.count
      settings.volume_store = volumeStore?.machine
      settings.is_container = image.container != nil
      return try Self.create(settings, directory: MachineImage.workingDirectory, limits, observer, logsCalls: logsCalls)
    }
    tracker?.attach(root: root)
  }

  private static func create(
    _ settings: vt_settings, directory: String, _ limits: MachineLimits, _ observer: MachineObserver, logsCalls: Bool
  )
    throws -> OpaquePointer
  {
    try directory.withCString { directory in
      var settings = settings
      settings.directory = directory
      settings.patience = Int32(limits.patience)
      settings.most_threads = limits.threads
      settings.most_memory = Int(limits.memory)
      settings.logs_calls = logsCalls
      settings.observer = observer.functions
      var step: UnsafePointer<CChar>?
      if let machine = vt_create(&settings, &step) { return machine }
      let reason = String(cString: strerror(errno))
      throw ProcessError(
        description: "this system does not allow \(step.map { String(cString: $0) } ?? "it") (\(reason))")
    }
  }

  deinit { vt_destroy(machine) }

  /// An isolated machine that is no part of a cluster.
  static func withoutPeers(_ image: MachineImage = MachineImage(name: "n1", hosts: [], mounts: [])) throws
    -> VirtualMachine
  {
    try VirtualMachine(image, MachineNetwork(NetworkStack(ip: 0x0A00_0001) { _ in false }))
  }

  /// Why this system cannot run programs on virtual time; nil if it can.
  package static let obstacle = failure { try VirtualMachine(directory: "/") }
  /// The same for isolated machines.
  package static let isolationObstacle = obstacle ?? failure { try withoutPeers() }

  /// The same for machines with a container image.
  package static var overlayObstacle: String? {
    isolationObstacle
      ?? failure {
        var image = MachineImage(name: "n1", hosts: [], mounts: [])
        image.container = ContainerFiles(probing: "/usr/bin")
        return try withoutPeers(image)
      }
  }

  /// The beginning of the approximation for a sync of a file that is not on the disk.
  package static let syncBesideDisk = VT_SYNC_BESIDE_DISK

  private static func failure(of make: () throws -> VirtualMachine) -> String? {
    if case .failure(let error) = Result(catching: make) { "\(error)" } else { nil }
  }

  /// The path under which this process finds the root of the machine's file system.
  package var root: String { "/proc/\(vt_pid(machine))/root/." }

  /// Makes all machines stop running their programs, now and later. A signal handler may call this.
  package static func abandonRuns() { vt_abandon_runs() }

  package func start(_ command: ProcessCommand, seed: UInt64, hasInput: Bool, mergesOutput: Bool) throws
    -> any HostedProcess
  {
    vt_observe(machine, observer.interest)
    tracker?.track(command)
    return try VirtualProcess(command, on: self, seed: seed, hasInput: hasInput, mergesOutput: mergesOutput)
  }

  /// All arguments count as paths, because one of them may be a script.
  package func takeStartedFiles() -> [String] { take(VT_STARTED_FILES) }
  /// Returns the system calls since the last call, in the notation of strace.
  package func takeCalls() -> [String] { take(VT_CALLS) }

  /// Returns where the machine has behaved otherwise than Linux since the last call. Each pair comes once.
  package func takeApproximations() -> [(process: String, sentence: String)] {
    take(VT_APPROXIMATIONS).map { text in
      let process = text.prefix { $0 != "\t" }
      return (String(process), String(text.dropFirst(process.count + 1)))
    }
  }

  /// Returns the lines that programs have sent through the library or the file for assertions since the last call.
  package func takeAssertions() -> [String] {
    var bytes: UnsafePointer<CChar>?
    let count = vt_take(machine, VT_ASSERTIONS, &bytes)
    return assertions.lines(after: UnsafeRawBufferPointer(start: bytes, count: count)).map {
      String(decoding: $0, as: UTF8.self)
    }
  }

  /// Changes all further random numbers of the programs.
  package func reseed(_ seed: UInt64) { vt_reseed(machine, seed) }

  /// The processes as they stand between two turns, in the order of their numbers.
  package var processes: [StoppedProcess] {
    var threads = [vt_thread](repeating: vt_thread(), count: vt_list_threads(machine, nil, 0))
    vt_list_threads(machine, &threads, threads.count)
    return Dictionary(grouping: threads, by: \.shown_pid).sorted { $0.key < $1.key }.map {
      StoppedProcess($0.value)
    }
  }

  /// Forgets what a kernel keeps in memory when its processes are gone.
  package func reboot() { vt_reboot(machine) }

  /// The name of a system call of x86-64; nil if it is not known.
  package static func name(ofCall number: Int32) -> String? { vt_call_name(number).map { String(cString: $0) } }

  private func take(_ list: vt_list) -> [String] {
    var texts: UnsafePointer<CChar>?
    let count = vt_take(machine, list, &texts)
    guard count > 0 else { return [] }
    return UnsafeRawBufferPointer(start: texts, count: count).split(separator: 0).map {
      String(decoding: $0, as: UTF8.self)
    }
  }

  /// While the disk is full, its files cannot grow.
  package func setDisk(isFull: Bool) { vt_set_disk_full(machine, isFull) }

  /// Lets the programs see what has happened to their sockets, in their next turn. Returns false if nothing has.
  package func wakeSockets() -> Bool {
    let changed = network?.stack.takeChangedSockets() ?? []
    for socket in changed { vt_wake_socket(machine, Int32(socket)) }
    return !changed.isEmpty
  }

  package func run(monotonic: Int64, wall: Int64) -> ProcessTurn {
    vt_observe(machine, observer.interest)
    let state = vt_run(machine, monotonic, wall)
    let doubt: String? =
      switch state.doubt {
      case VT_INTERRUPTED: "was interrupted while it computed without a system call"
      case VT_RANDOM_ADDRESSES: "has random addresses, because this system does not allow fixed ones"
      default: nil
      }
    return ProcessTurn(
      next: state.next == .max ? nil : state.next, readsWall: state.reads_wall, isHalted: state.is_halted,
      lacksSpace: state.lacks_space, doubt: doubt)
  }

  /// - Parameter error: the `errno` of the sync, or 0.
  package func finish(_ sync: UInt64, error: Int32) { vt_finish_sync(machine, sync, error) }

  /// Keeps the thread or goroutine at which the last turn has halted from going on. Returns false if there is none.
  package func holdThread() -> Bool { vt_hold(machine) }
  package func releaseThreads() { vt_release_held(machine) }
}

/// Copies of texts for C functions, which are freed with the object.
final class CStrings {
  private var copies: [UnsafeMutablePointer<CChar>?] = []

  func keep(_ text: String) -> UnsafeMutablePointer<CChar>? {
    copies.append(strdup(text))
    return copies[copies.count - 1]
  }

  deinit { for copy in copies { free(copy) } }
}
