import CFaultlineVirtualTime
import FaultlineStorage
import Foundation

/// A volume of several machines. They see each other's changes at once, as containers with one page cache do.
package final class SharedVolume {
  fileprivate let name: String
  /// Its path in the store.
  fileprivate let location: String
  package let disk: HostedDisk
  /// Whether a program has synced one of its files.
  var hasData = false
  private var wasSpared = false
  private var hasLostPower = false

  fileprivate init(_ source: String, _ disk: HostedDisk, at location: String) {
    self.location = location
    name = String(source.split(separator: "/").last ?? "")
    self.disk = disk
  }

  /// Whether each loss of power so far has left it alone, although one could have changed its data.
  fileprivate var isUntested: Bool { hasData && wasSpared && !hasLostPower }

  /// One of its machines has lost its power. Returns a sentence for each loss.
  ///
  /// - Parameter isInUse: whether another one still runs. That one may have read the unsynced changes, so they have to stay.
  package func losePower(keeping survival: Survival, isInUse: Bool, mayLose: ((String) -> Bool)? = nil) -> [String]
  {
    guard !isInUse else {
      wasSpared = wasSpared || disk.hasUnsyncedChanges
      return []
    }
    hasLostPower = true
    disk.endProcesses()
    let prefix = "in the volume \(name), "
    return disk.losePower(keeping: survival, mayLose: mayLose.map { test in { test(prefix + $0) } }).map {
      prefix + $0
    }
  }
}

/// The volumes of one run that are in no machine's root file system: shared ones, and copies of read-only ones.
package final class RunVolumes {
  /// Its disk has the volumes; nil until there is one. Unlike a directory of the host, that disk has the same size and mount options
  /// everywhere, reuses no inode, and disappears however the run ends.
  package private(set) var store: VirtualMachine?
  private var shared: [String: SharedVolume] = [:]
  private var directories = 0

  package init() {}

  package var doubts: [String] {
    shared.values.filter(\.isUntested).map(\.name).sorted().map {
      "no loss of power has reached the volume \($0), because another node that has it was running"
    }
  }

  /// Gives the image the paths of these volumes in the store, and returns the shared ones. An empty one gets the files that the image has in
  /// its place.
  ///
  /// - Parameter model: as for `HostedDisk`.
  package func attach(to image: inout MachineImage, model: FileSystem?) throws -> [SharedVolume] {
    guard let files = image.container else { return [] }
    for (path, copies) in files.readOnlyCopies.sorted(by: { $0.key < $1.key }) {
      let (directory, location) = try makeDirectory()
      directory.restore(copies)
      image.volumePaths[path] = location + "/copy"
    }
    return try files.sharedCopies.sorted { $0.key < $1.key }.map { source, copies in
      let volume = try shared[source] ?? makeVolume(source, model: model)
      shared[source] = volume
      for (path, use) in files.volumes where use.source == source {
        image.volumePaths[path] = volume.location
      }
      if !copies.isEmpty, FileTree.names(in: volume.disk.directory.path).isEmpty {
        volume.disk.directory.restore(copies)
        volume.disk.makeDurable()
      }
      return volume
    }
  }

  private func makeVolume(_ source: String, model: FileSystem?) throws -> SharedVolume {
    let (directory, location) = try makeDirectory()
    return SharedVolume(source, HostedDisk(directory, model: model), at: location)
  }

  private func makeDirectory() throws -> (directory: NodeDirectory, location: String) {
    let store = try store ?? VirtualMachine.withoutPeers()
    self.store = store
    directories += 1
    let location = "\(MachineImage.workingDirectory)/\(directories)"
    let path = store.root + location
    guard mkdir(path, 0o755) == 0, chmod(path, 0o755) == 0 else { vt_fail("creating a volume") }
    if geteuid() == 0 { chown(path, uid_t(VT_NOBODY), gid_t(VT_NOBODY)) }
    return (NodeDirectory(path: path), location)
  }
}
