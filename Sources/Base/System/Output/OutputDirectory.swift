import Foundation

/// A directory that a command fills as a whole, such as that of a run. The rule of `OutputFile` applies to each file in
/// it, and one manifest lists the whole tree.
package struct OutputDirectory {
  /// A file, a symlink or an empty directory in the tree.
  package struct Item {
    /// The path relative to the directory.
    package let name: String
    /// What the manifest says about it; nil if Faultline has no record of writing it.
    package let entry: OutputManifest.Entry?
    package let isChanged: Bool

    package var isOwn: Bool { entry != nil && !isChanged }
  }

  package let path: String

  package init(_ path: String) { self.path = path }

  /// Returns what the directory contains, which is nothing if it is missing.
  package func items() throws -> [Item] {
    guard let type = Self.type(of: path) else { return [] }
    guard type == S_IFDIR else { throw OutputError.collision(path: path, reason: "this is not a directory") }
    let manifest = try OutputManifest(in: path)
    return try names().map { name in
      let entries = manifest.entries(of: name)
      guard !entries.isEmpty else { return Item(name: name, entry: nil, isChanged: false) }
      let hash = try OutputManifest.hash(at: "\(path)/\(name)")
      let match = entries.last { $0.hash == hash }
      return Item(name: name, entry: match ?? entries.last, isChanged: match == nil)
    }
  }

  /// Empties the directory for new output of a kind. Throws, and removes nothing, if it contains anything else.
  package func clear(_ kind: OutputKind) throws {
    let items = try items()
    if let other = items.first(where: { !$0.isOwn || $0.entry?.kind != kind }) {
      let reason = other.isChanged ? "has changed since Faultline wrote it" : "is not the output of this command"
      throw OutputError.collision(
        path: path, reason: "this directory is not empty, and \(other.name.shellQuoted) \(reason)")
    }
    try remove(items)
  }

  /// Replaces all output of a kind with these files, and leaves the rest. Writing each as an `OutputFile` would read
  /// the manifest each time.
  package func replace(_ kind: OutputKind, with files: [String: Data]) throws {
    let items = try items()
    let others = items.filter { (!$0.isOwn || $0.entry?.kind != kind) && !$0.name.contains("/") }
      .filter { files[$0.name] != nil || Self.type(of: "\(path)/\($0.name)") == S_IFREG }
      .map { (file: OutputFile("\(path)/\($0.name)", kind), new: files[$0.name]) }
    for (file, new) in others where new != nil { try file.claim(for: new) }

    try remove(items.filter { $0.isOwn && $0.entry?.kind == kind })
    for (file, new) in others where new == nil || FileManager.default.contents(atPath: file.path) != new {
      try file.remove()
    }
    try ConfinedPath(path).createDirectory()
    for (name, content) in files {
      let draft = try FileDraft(of: "\(path)/\(name)")
      try draft.append(content)
      try draft.commit()
    }
    try record(Array(files.keys)) { _ in (kind, nil) }
  }

  /// Deletes files that are Faultline's own, and the subdirectories that this leaves empty.
  package func remove(_ items: [Item]) throws {
    precondition(items.allSatisfy(\.isOwn), "only unchanged output is deleted")
    guard !items.isEmpty else { return }
    for item in items {
      guard Foundation.remove("\(path)/\(item.name)") == 0 else { throw OutputError.system("\(path)/\(item.name)") }
      var parent = item.name.pathParts.dropLast()
      while !parent.isEmpty, rmdir("\(path)/\(parent.joined(separator: "/"))") == 0 { parent.removeLast() }
    }
    try OutputManifest.update(in: path) { manifest in
      for item in items { manifest.set([], for: item.name) }
    }
  }

  /// Records files that the command has just written as Faultline's own.
  ///
  /// - Parameters:
  ///   - written: their names; nil for everything in the directory, which must have been empty before.
  ///   - describe: returns the kind and the `OutputManifest.Entry.subject` of a file.
  @discardableResult
  package func record(
    _ written: [String]? = nil, describe: (_ name: String) -> (kind: OutputKind, subject: String?)
  ) throws -> [OutputManifest.Entry] {
    let entries: [OutputManifest.Entry] = try (written ?? names()).map { name in
      let (kind, subject) = describe(name)
      return .init(name: name, kind: kind, hash: try OutputManifest.hash(at: "\(path)/\(name)"), subject: subject)
    }
    try add(entries)
    return entries
  }

  /// Adds items of another directory. They are linked and not moved, so that the other one stays complete.
  package func link(_ items: [Item], from other: OutputDirectory) throws {
    let manager = FileManager.default
    for item in items {
      let (from, to) = ("\(other.path)/\(item.name)", "\(path)/\(item.name)")
      try manager.createDirectory(
        at: URL(fileURLWithPath: to).deletingLastPathComponent(), withIntermediateDirectories: true)
      // Not every file system has hard links, and none has them for directories.
      if linkat(AT_FDCWD, from, AT_FDCWD, to, 0) != 0 { try manager.copyItem(atPath: from, toPath: to) }
    }
    try add(items.compactMap(\.entry))
  }

  private func add(_ entries: [OutputManifest.Entry]) throws {
    guard !entries.isEmpty else { return }
    try OutputManifest.update(in: path) { manifest in
      for entry in entries { manifest.set([entry], for: entry.name) }
    }
  }

  private func names(below prefix: String = "") throws -> [String] {
    try FileManager.default.contentsOfDirectory(atPath: "\(path)/\(prefix)").sorted().flatMap { last -> [String] in
      let name = prefix + last
      guard name != OutputManifest.name else { return [] }
      let inside = Self.type(of: "\(path)/\(name)") == S_IFDIR ? try names(below: name + "/") : []
      return inside.isEmpty ? [name] : inside
    }
  }

  private static func type(of path: String) -> mode_t? {
    var status = stat()
    return lstat(path, &status) == 0 ? status.st_mode & S_IFMT : nil
  }
}
