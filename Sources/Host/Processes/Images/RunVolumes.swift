import CFaultlineTracer
import FaultlineStorage
import FaultlineSystem
import Foundation

/// A volume shared by several machines. Each machine sees the others' changes immediately, like containers that
/// share a page cache.
package final class SharedVolume {
  fileprivate let name: String
  private let source: String
  /// The volume's path in the volume store.
  private let location: String
  package let disk: HostedDisk
  /// Whether a program synced any file in the volume.
  var hasData = false
  private var hasSkippedPowerLoss = false
  private var hasLostPower = false

  fileprivate init(_ source: String, _ disk: HostedDisk, at location: String) {
    self.source = source
    self.location = location
    name = String(source.split(separator: "/").last ?? "")
    self.disk = disk
  }

  /// Returns the path in the volume store of a source within this volume. Creates it as a directory if it is
  /// missing, as Docker does.
  fileprivate func location(of inner: String) throws -> String {
    guard inner != source else { return location }
    let failure = ProcessError(description: "cannot mount \(inner); expected a file or directory in \(source)")
    // A program may have replaced a part of the path with a symlink, which must not lead out of the volume.
    let files = FileTree(disk.directory.path)
    guard let path = files.resolve(inner.pathParts.dropFirst(source.pathParts.count).joined(separator: "/")) else {
      throw failure
    }
    guard FileTree.status(of: files.root + path) == nil else { return location + path }
    var parent = files.root
    for name in path.pathParts {
      parent += "/" + name
      guard FileTree.status(of: parent) != nil || makeProgramDirectory(parent) else { throw failure }
    }
    disk.makeDurable()
    return location + path
  }

  /// Whether the volume's crash safety went untested. This happens if the volume had unsynced changes at a power
  /// loss, but no power loss was ever applied to it because another machine was still using it.
  fileprivate var isUntested: Bool { hasData && hasSkippedPowerLoss && !hasLostPower }

  /// Handles a power loss on a machine that mounts the volume. Returns the lost changes.
  ///
  /// - Parameter isInUse: whether another machine that mounts the volume is still running. If so, the unsynced
  ///   changes are kept, because that machine may have read them.
  package func losePower(
    keeping survival: Survival, of host: String, isInUse: Bool, allowed: Set<LostChange.Subject>?
  ) -> [LostChange] {
    guard !isInUse else {
      hasSkippedPowerLoss = hasSkippedPowerLoss || disk.hasUnsyncedChanges
      return []
    }
    hasLostPower = true
    disk.endProcesses()
    return disk.losePower(keeping: survival, of: host, volume: name, allowed: allowed)
  }
}

/// The volumes of a run that are stored outside the machines' root file systems: shared volumes and copies of
/// read-only volumes.
package final class RunVolumes {
  /// The machine whose disk stores the volumes, created on first use. Unlike a host directory, its disk behaves
  /// identically on every host, never reuses inode numbers, and is always removed when the run ends.
  package private(set) var store: VirtualMachine?
  private var shared: [String: SharedVolume] = [:]
  private var directories = 0

  package init() {}

  package var inconclusiveReasons: [String] {
    shared.values.filter(\.isUntested).map(\.name).sorted().map {
      "no power loss affected the volume \($0), because another node that mounts it was running"
    }
  }

  /// Sets the image's `volumePaths` and returns its shared volumes. An empty volume is populated with the image's
  /// files at its mount point.
  ///
  /// - Parameter model: an empty file system model, or nil if the run has no power loss.
  package func attach(to image: inout MachineImage, model: FileSystem?) throws -> [SharedVolume] {
    guard let files = image.container else { return [] }
    for (path, copies) in files.readOnlyCopies.sorted(by: { $0.key < $1.key }) {
      let (directory, location) = try makeDirectory()
      directory.restore(copies)
      image.volumePaths[path] = location + "/copy"
    }
    return try files.sharedCopies.sorted { $0.key < $1.key }.compactMap { root, copies in
      let isNew = shared[root] == nil
      let volume = try shared[root] ?? makeVolume(root, model: model)
      shared[root] = volume
      if !copies.isEmpty, FileTree.names(in: volume.disk.directory.path).isEmpty {
        volume.disk.directory.restore(copies)
        volume.disk.makeDurable()
      }
      // Create the directories of all machines now, because doing so later makes unsynced changes durable.
      for source in files.allShared.sorted() where isNew && source.isWithin(root) {
        _ = try volume.location(of: source)
      }
      let mounts = files.volumes.filter { files.sharedRoot(of: $0.value.source) == root }.sorted { $0.key < $1.key }
      for (path, mount) in mounts { image.volumePaths[path] = try volume.location(of: mount.source) }
      // Reading a configuration file from a project's directory must not protect all of it from power losses.
      return mounts.allSatisfy { $1.isReadOnly && VolumeSharing.isHostFile($1.source) } ? nil : volume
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
    guard makeProgramDirectory(path) else { vt_fail("creating a volume") }
    return (NodeDirectory(path: path), location)
  }
}

/// Creates a directory that programs can write to. Returns false on failure.
private func makeProgramDirectory(_ path: String) -> Bool {
  guard mkdir(path, 0o755) == 0, chmod(path, 0o755) == 0 else { return false }
  if geteuid() == 0 { chown(path, uid_t(VT_NOBODY), gid_t(VT_NOBODY)) }
  return true
}
