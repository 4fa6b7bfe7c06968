import CFaultlineVirtualTime
import FaultlineStorage
import Foundation

/// A volume of several machines. They see each other's changes at once, as containers with one page cache do.
package final class SharedVolume {
  fileprivate let name: String
  package let disk: HostedDisk
  /// Whether a program has synced one of its files.
  var hasData = false
  private var wasSpared = false
  private var hasLostPower = false

  fileprivate init(_ source: String, _ disk: HostedDisk) {
    name = String(source.split(separator: "/").last ?? "")
    self.disk = disk
  }

  /// Whether each loss of power so far has left it alone, although one could have changed its data.
  fileprivate var isUntested: Bool { hasData && wasSpared && !hasLostPower }

  /// One of its machines has lost its power. Returns a sentence for each loss.
  ///
  /// - Parameter isInUse: whether another one still runs. That one may have read the unsynced changes, so they have to stay.
  package func losePower(keeping survival: Survival, isInUse: Bool, mayLose: ((String) -> Bool)? = nil) -> [String] {
    guard !isInUse else {
      wasSpared = wasSpared || disk.hasUnsyncedChanges
      return []
    }
    hasLostPower = true
    disk.endProcesses()
    let prefix = "in the volume \(name), "
    return disk.losePower(keeping: survival, mayLose: mayLose.map { test in { test(prefix + $0) } }).map { prefix + $0 }
  }
}

/// The volumes of one run that are in no machine's root file system: shared ones, and copies of read-only ones.
package final class RunVolumes {
  /// A file system in memory gives no inode twice, so that what programs see does not depend on other runs.
  private lazy var run = RunFolder(in: "/dev/shm")
  private var shared: [String: SharedVolume] = [:]
  private var folders = 0

  package init() {}

  package var doubts: [String] {
    shared.values.filter(\.isUntested).map(\.name).sorted().map {
      "no loss of power has reached the volume \($0), because another node that has it was running"
    }
  }

  /// Gives the image the real paths of these volumes, and returns the shared ones. An empty one gets the files that the image has in
  /// its place.
  ///
  /// - Parameter model: as for `HostedDisk`.
  package func attach(to image: inout MachineImage, model: FileSystem?) -> [SharedVolume] {
    guard let files = image.container else { return [] }
    for (path, copies) in files.readOnlyCopies.sorted(by: { $0.key < $1.key }) {
      let folder = makeFolder()
      folder.restore(copies)
      image.volumePaths[path] = folder.path + "/copy"
    }
    return files.sharedCopies.sorted { $0.key < $1.key }.map { source, copies in
      let volume = shared[source] ?? SharedVolume(source, HostedDisk(makeFolder(), model: model))
      shared[source] = volume
      for (path, use) in files.volumes where use.source == source {
        image.volumePaths[path] = volume.disk.folder.path
      }
      if !copies.isEmpty, FileTree.names(in: volume.disk.folder.path).isEmpty {
        volume.disk.folder.restore(copies)
        volume.disk.makeDurable()
      }
      return volume
    }
  }

  private func makeFolder() -> NodeFolder {
    folders += 1
    let folder = run.folder(for: "\(folders)")
    if geteuid() == 0 { chown(folder.path, uid_t(VT_NOBODY), gid_t(VT_NOBODY)) }
    return folder
  }
}
