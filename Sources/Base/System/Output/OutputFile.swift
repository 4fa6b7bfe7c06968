import Foundation
import Synchronization

/// A file that a command writes. Faultline replaces or deletes only what it wrote, and only if nobody has changed it
/// since. This type enforces that with an `OutputManifest`, and `ConfinedPath` decides which symlinks it follows.
///
/// A file that looks like Faultline's but is in no manifest may have been edited, so it is set aside and not deleted.
package struct OutputFile: Sendable {
  /// What is at the path.
  package enum Occupant: Equatable {
    /// Nothing, or an empty file.
    case nothing
    /// A device, a pipe, or the file to which standard output or standard error is redirected.
    case stream
    /// A file of the same kind that Faultline wrote, and that has not changed.
    case own(OutputManifest.Entry)
    /// See `OutputKind.recognizes`.
    case recognized
    /// Something that must stay, for the given reason.
    case protected(String)
  }

  /// An output that is written piece by piece, and that appears only once it is complete.
  package struct Draft {
    fileprivate let file: OutputFile
    fileprivate let target: String
    fileprivate let content: FileDraft

    package func append(_ bytes: some Sequence<UInt8>) throws { try content.append(Data(bytes)) }

    /// - Parameter subject: see `OutputManifest.Entry.subject`.
    package func commit(subject: String? = nil) throws { try file.commit(content, to: target, subject: subject) }
  }

  private static let asideDirectory: String = OutputManifest.hiddenPrefix + "replaced"
  /// The directories of that name about which the user has been told.
  private static let announced: Mutex<Set<String>> = Mutex([])

  package let path: String
  private let kind: OutputKind

  package init(_ path: String, _ kind: OutputKind) {
    self.path = path
    self.kind = kind
  }

  // MARK: Checks

  package func occupant() throws -> Occupant {
    try ConfinedPath(path).rejectSymlinks()
    var status = stat()
    let exists = stat(path, &status) == 0
    guard !exists || status.st_mode & S_IFMT != S_IFDIR else {
      throw OutputError.unwritable(path: path, reason: "it is a directory")
    }
    guard !exists || status.st_mode & S_IFMT == S_IFREG && standardStream == nil else { return .stream }
    let target = try target()
    let manifest = try OutputManifest(in: target.parentPath)
    guard exists, status.st_size > 0 else { return .nothing }
    guard !InputFiles.contains(resolved: target) else { return .protected("this file is an input of the command") }
    let entries = manifest.entries(of: Self.name(of: target))
    guard !entries.isEmpty else {
      return kind.recognizes(target) ? .recognized : .protected("Faultline has no record of writing this file")
    }
    let hash = try OutputManifest.hash(at: target)
    guard let entry = entries.last(where: { $0.hash == hash }) else {
      return .protected("this file has changed since Faultline wrote it")
    }
    return entry.kind == kind
      ? .own(entry) : .protected("this file is another kind of output (\(entry.kind.rawValue))")
  }

  /// Throws if writing would collide with what is there. Commands call this before their work starts.
  ///
  /// - Parameter content: the new content, if it is known already. A file that has it is no collision.
  package func claim(for content: Data? = nil) throws {
    guard case .protected(let reason) = try occupant() else { return }
    guard let content, FileManager.default.contents(atPath: path) == content else {
      throw OutputError.collision(path: path, reason: reason)
    }
  }

  /// Claims the file, and checks that its directory is writable.
  package func prepare(createsDirectory: Bool = true) throws {
    try claim()
    if try occupant() != .stream { try Self.prepareDirectory(of: path, creates: createsDirectory) }
  }

  static func prepareDirectory(of path: String, creates: Bool) throws {
    let directory = URL(fileURLWithPath: path).deletingLastPathComponent()
    if creates { try? FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true) }
    guard access(directory.path, W_OK) == 0 else { throw OutputError.system(path) }
  }

  // MARK: Changes

  /// Replaces a regular file atomically, or writes to a stream.
  ///
  /// - Parameters:
  ///   - subject: see `OutputManifest.Entry.subject`.
  ///   - mode: the permissions of the file; nil for the usual ones.
  package func write(
    _ bytes: some Sequence<UInt8>, subject: String? = nil, mode: mode_t? = nil, createsDirectory: Bool = false
  ) throws {
    guard try occupant() != .stream else { return try writeToStream(Data(bytes)) }
    let draft = try draft(mode: mode, createsDirectory: createsDirectory)
    try draft.append(bytes)
    try draft.commit(subject: subject)
  }

  package func draft(mode: mode_t? = nil, createsDirectory: Bool = false) throws -> Draft {
    try ConfinedPath(path).rejectSymlinks()
    try Self.prepareDirectory(of: path, creates: createsDirectory)
    let target = try target()
    return Draft(file: self, target: target, content: try FileDraft(of: target, mode: mode))
  }

  /// Writes a file that belongs to the user from then on, such as a starter scenario. Nothing ever replaces it.
  package func handOver(_ bytes: some Sequence<UInt8>, mode: mode_t? = nil) throws {
    let content = Data(bytes)
    try claim(for: content)
    switch try occupant() {
    case .stream: return try writeToStream(content)
    case .protected: return
    case .own, .recognized: throw OutputError.collision(path: path, reason: "this file exists already")
    case .nothing: break
    }
    let draft = try draft(mode: mode, createsDirectory: true)
    try draft.append(content)
    try draft.content.commit()
  }

  /// Deletes the file if Faultline may, and otherwise leaves it.
  package func remove() throws {
    switch try occupant() {
    case .nothing, .stream, .protected: break
    case .recognized: try setAside(try target())
    case .own(let entry):
      let target = try target()
      guard unlink(target) == 0 else { throw OutputError.system(path) }
      try OutputManifest.update(in: target.parentPath) { $0.set([], for: entry.name) }
    }
  }

  private func commit(_ draft: FileDraft, to target: String, subject: String?) throws {
    let name = Self.name(of: target)
    let entry = OutputManifest.Entry(
      name: name, kind: kind, hash: try OutputManifest.hash(at: draft.temporaryPath), subject: subject)
    // The work may have taken long enough for somebody to create or edit the file.
    let occupant = try occupant()
    var entries = [entry]
    switch occupant {
    case .nothing: break
    case .stream: throw OutputError.collision(path: path, reason: "this is not a regular file")
    // Both versions are listed, so that a kill at any moment leaves a file that is known.
    case .own(let old): if old.hash != entry.hash { entries.insert(old, at: 0) }
    case .recognized: if try OutputManifest.hash(at: target) != entry.hash { try setAside(target) }
    case .protected(let reason):
      guard try OutputManifest.hash(at: target) == entry.hash else {
        throw OutputError.collision(path: path, reason: reason)
      }
    }
    try draft.sync()
    try OutputManifest.update(in: target.parentPath) { $0.set(entries, for: name) }
    try draft.commit()
  }

  private func setAside(_ target: String) throws {
    let directory = "\(target.parentPath)/\(Self.asideDirectory)"
    try ConfinedPath(Self.asideDirectory, below: target.parentPath).createDirectory()
    let name = Self.name(of: target)
    var copy = "\(directory)/\(name)"
    var status = stat()
    for number in 2... {
      guard lstat(copy, &status) == 0 else { break }
      copy = "\(directory)/\(number)-\(name)"
    }
    guard rename(target, copy) == 0 else { throw OutputError.system(path) }
    guard Self.announced.withLock({ $0.insert(directory).inserted }) else { return }
    let notice =
      "Earlier outputs without a record may have been edited, so they move to \(directory.shellQuoted).\n"
    try? FileHandle.standardError.write(contentsOf: Data(notice.utf8))
  }

  // MARK: Paths and streams

  private func target() throws -> String {
    guard let target = resolvedPath(path) else { throw OutputError.system(path) }
    return target
  }

  private static func name(of target: String) -> String { target.pathParts.last ?? "" }

  /// Standard output or standard error, if it is the same file as the path.
  private var standardStream: FileHandle? {
    var file = stat()
    guard stat(path, &file) == 0 else { return nil }
    return [FileHandle.standardOutput, .standardError].first { stream in
      var status = stat()
      return fstat(stream.fileDescriptor, &status) == 0 && status.st_dev == file.st_dev
        && status.st_ino == file.st_ino
    }
  }

  private func writeToStream(_ data: Data) throws {
    do {
      try (standardStream ?? FileHandle(forWritingTo: URL(fileURLWithPath: path))).write(contentsOf: data)
    } catch {
      throw OutputError.system(path)
    }
  }
}
