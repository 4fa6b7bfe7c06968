import FaultlinePrimitives
import FaultlineSockets
import Synchronization

/// What a setup command has left on a machine, for all runs of this process.
///
/// The command runs on a machine of its own, which knows nothing of a run. The first run therefore gets the same as later ones do.
package struct KeptSetup: Sendable {
  /// Everything on which the result depends.
  package struct Order: Hashable, Sendable {
    fileprivate let command: ProcessCommand
    fileprivate let files: [String: String]
    fileprivate let image: MachineImage
    fileprivate let ip: UInt32
    fileprivate let limits: MachineLimits
    fileprivate let midnight: Int64
    /// Each scenario of a sweep runs the command itself, so that the files that it reads count as inputs of each.
    private let scope = FileAccessLog.scope

    /// - Parameter wall: only its date counts, because the time at which a node starts depends on the seed.
    package init(
      _ command: ProcessCommand, files: [String: String], image: MachineImage, ip: UInt32, limits: MachineLimits,
      wall: Instant
    ) {
      var command = command
      command.words[0] = image.program(command.words[0], searching: command.environment["PATH"] ?? "") ?? ""
      command.shufflesThreads = false
      self.command = command
      self.files = files
      self.image = image
      self.ip = ip
      self.limits = limits
      midnight = wall.nanoseconds - wall.nanoseconds % Nanoseconds.seconds(86_400).count
    }
  }

  private static let longest = Nanoseconds.seconds(120)
  private static let known = Mutex<[Order: KeptSetup?]>([:])

  /// In virtual time, with syncs that take none.
  package let duration: Nanoseconds
  package let output: [String]
  private let image: MachineImage
  /// The disk, and then the temporary directories.
  private let directories: [[NodeDirectory.SavedFile]]

  /// Returns nil if the command has to run on the node itself: if it fails, uses the network, takes long or makes hard links.
  package static func of(_ order: Order) -> KeptSetup? {
    known.withLock { known in
      if let setup = known[order] { return setup }
      let setup = try? KeptSetup(order)
      known[order] = .some(setup)
      return setup
    }
  }

  private init?(_ order: Order) throws {
    image = order.image
    let network = MachineNetwork(NetworkStack(ip: order.ip) { _ in true })
    let observer = MachineObserver()
    let machine = try VirtualMachine(image, network, limits: order.limits, observer)
    let disk = HostedDisk(image.disk(in: machine.root), model: nil)
    observer.disk = disk
    for (name, text) in order.files.sorted(by: <) { try disk.create(name, text) }
    let process = try machine.start(
      order.command, seed: avalanche(UInt64(order.ip)), hasInput: false, mergesOutput: true)
    var now = Int64(0)
    var lines = [String]()
    while true {
      let turn = machine.run(monotonic: now, wall: order.midnight + now)
      lines += process.takeText()
      let usesNetwork = machine.wakeSockets() || !network.stack.transmit().isEmpty
      guard !usesNetwork, turn.doubt == nil, lines.count < 100_000, process.takeCrashes().isEmpty else {
        return nil
      }
      if process.end != nil { break }
      let syncs = disk.takeSyncs(of: turn).compactMap(disk.takeResult(of:))
      for sync in syncs { machine.finish(sync.number, error: 0) }
      guard let next = syncs.isEmpty ? turn.next : now, next <= Self.longest.count else { return nil }
      now = next
    }
    let saved = Self.directories(of: machine, image).map { $0.save() }
    guard process.end == .exited(0), !saved.contains(where: \.hasLinks) else { return nil }
    (duration, output, directories) = (Nanoseconds(now), lines, saved.map(\.files))
  }

  private static func directories(of machine: VirtualMachine, _ image: MachineImage) -> [NodeDirectory] {
    [image.disk(in: machine.root)] + image.temporaryDirectories(in: machine.root)
  }

  package func restore(on machine: VirtualMachine) {
    for (directory, files) in zip(Self.directories(of: machine, image), directories) { directory.restore(files) }
  }
}
