import FaultlinePrimitives
import FaultlineSockets
import Synchronization

/// The result of a setup command, cached for all runs in this process.
///
/// The command runs on a separate machine that is independent of any run, so the first run gets the same result as
/// later ones.
package struct CachedSetup: Sendable {
  /// The cache key: all inputs that determine the result of a setup command.
  package struct SetupKey: Hashable, Sendable {
    fileprivate let command: ProcessCommand
    fileprivate let files: [String: String]
    fileprivate let image: MachineImage
    fileprivate let ip: UInt32
    fileprivate let limits: MachineLimits
    fileprivate let midnight: Int64
    /// The name of the current scenario. It is part of the cache key so that each scenario in a sweep runs the
    /// setup command itself. Otherwise, the files read by the command would be recorded as inputs of only the first
    /// scenario.
    private let scope = FileAccessLog.scope

    /// Creates a cache key. The key includes the date of `wall` but not the time of day, because a node's exact
    /// start time depends on the seed.
    package init(
      _ command: ProcessCommand, files: [String: String], image: MachineImage, ip: UInt32, limits: MachineLimits,
      wall: Instant
    ) {
      var command = command
      command.arguments[0] = image.program(command.arguments[0], searching: command.environment["PATH"] ?? "") ?? ""
      command.shufflesThreads = false
      self.command = command
      self.files = files
      var image = image
      // The setup runs on a machine that has no name server.
      image.listsHosts = true
      self.image = image
      self.ip = ip
      self.limits = limits
      midnight = wall.nanoseconds - wall.nanoseconds % Nanoseconds.seconds(86_400).count
    }
  }

  private static let maxDuration = Nanoseconds.seconds(120)
  private static let cache = Mutex<[SetupKey: CachedSetup?]>([:])

  /// How long the setup command takes in virtual time, assuming that disk syncs complete instantly.
  package let duration: Nanoseconds
  package let output: [String]
  private let image: MachineImage
  /// The directory snapshots taken after setup: first the disk, then each temporary directory.
  private let directories: [[NodeDirectory.SavedFile]]

  /// Returns the cached result of a setup command, running the command if necessary.
  ///
  /// Returns nil if the command fails, uses the network, times out or creates hard links. Such a command must run
  /// on the node itself.
  package static func of(_ key: SetupKey) -> CachedSetup? {
    cache.withLock { cache in
      if let setup = cache[key] { return setup }
      let setup = try? CachedSetup(key)
      cache[key] = .some(setup)
      return setup
    }
  }

  private init?(_ key: SetupKey) throws {
    image = key.image
    let network = MachineNetwork(NetworkStack(ip: key.ip) { _ in true })
    let observer = MachineObserver()
    let machine = try VirtualMachine(image, network, limits: key.limits, observer)
    let disk = HostedDisk(image.disk(in: machine.root), model: nil)
    observer.disk = disk
    for (name, text) in key.files.sorted(by: <) { try disk.create(name, text) }
    let process = try machine.start(
      key.command, seed: avalanche(UInt64(key.ip)), hasInput: false, mergesOutput: true)
    var now = Int64(0)
    var lines = [String]()
    while true {
      let turn = machine.run(monotonic: now, wall: key.midnight + now)
      lines += process.takeText()
      let usesNetwork = machine.wakeSockets() || !network.stack.transmit().isEmpty
      guard !usesNetwork, turn.nondeterminism == nil, lines.count < 100_000, process.takeCrashes().isEmpty else {
        return nil
      }
      if process.end != nil { break }
      let syncs = disk.takeSyncs(of: turn).compactMap(disk.takeResult(of:))
      for sync in syncs { machine.finish(sync.number, error: 0) }
      guard let next = syncs.isEmpty ? turn.next : now, next <= Self.maxDuration.count else { return nil }
      now = next
    }
    let saved = Self.directories(of: machine, image).map { $0.save() }
    guard process.end == .exited(0), !saved.contains(where: \.hasHardLinks) else { return nil }
    duration = Nanoseconds(now)
    output = lines
    directories = saved.map(\.files)
  }

  private static func directories(of machine: VirtualMachine, _ image: MachineImage) -> [NodeDirectory] {
    [image.disk(in: machine.root)] + image.temporaryDirectories(in: machine.root)
  }

  package func restore(on machine: VirtualMachine) {
    for (directory, files) in zip(Self.directories(of: machine, image), directories) { directory.restore(files) }
  }
}
