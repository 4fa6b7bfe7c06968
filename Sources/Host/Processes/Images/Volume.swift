import FaultlineSystem

/// A directory or file that is mounted into a container and is not part of its image.
package struct Volume: Hashable, Sendable {
  /// An absolute host path, or a volume name that may be followed by a subdirectory. Empty for an anonymous volume.
  package var source = ""
  package var target: String
  package var isReadOnly = false
  /// Whether a volume without a host path begins empty, instead of with the image's files at its target.
  package var startsEmpty = false
  /// The content of a single file that has no source.
  package var content: String?
  /// The permissions of the file that has `content`.
  package var mode: UInt32 = 0o444

  package init(_ target: String) { self.target = target }

  package var isHostPath: Bool { source.hasPrefix("/") }
}

/// Determines which volumes the nodes of a cluster have in common. Two volumes have files in common if they have
/// the same source, or if one source is inside the other.
package struct VolumeSharing {
  private struct Users {
    var all: Set<Int> = []
    var writers: Set<Int> = []
    /// Whether some node mounts no other volume inside this one. Only such a node can share it.
    var isShareable = false
  }

  private var users: [String: Users] = [:]

  /// - Parameter volumes: the volumes of each node.
  package init(_ volumes: [[Volume]]) {
    for (node, own) in volumes.enumerated() {
      for volume in own where !volume.source.isEmpty {
        var found = users[volume.source] ?? Users()
        found.all.insert(node)
        if !volume.isReadOnly { found.writers.insert(node) }
        let hasInner = own.contains { $0.target != volume.target && $0.target.isWithin(volume.target) }
        if !hasInner { found.isShareable = true }
        users[volume.source] = found
      }
    }
  }

  /// The sources that one node can write and another can read. A single file is included only as a part of such a
  /// directory.
  package var sources: Set<String> {
    var sources: Set<String> = []
    for (outer, outerUsers) in users where !Self.isHostFile(outer) {
      for (inner, innerUsers) in users where inner == outer || inner.isWithin(outer) && outerUsers.isShareable {
        if Self.meet(outerUsers, innerUsers) { sources.formUnion([outer, inner]) }
      }
    }
    return sources
  }

  /// Returns the nodes that mount any of the files of `source`.
  package func nodes(seeing source: String) -> Set<Int> {
    guard !source.isEmpty else { return [] }
    return Set(users.filter { $0.key.isWithin(source) || source.isWithin($0.key) }.flatMap(\.value.all))
  }

  /// Whether a node writes to one volume while a different node mounts the other.
  private static func meet(_ one: Users, _ other: Users) -> Bool {
    one.writers.contains { other.all != [$0] } || other.writers.contains { one.all != [$0] }
  }

  static func isHostFile(_ source: String) -> Bool {
    source.hasPrefix("/") && CommandResolver.exists(source) && !source.isDirectory
  }
}
