import FaultlineCompression
import FaultlineSystem
import Foundation

/// Atomically stores the files of each run in `<root>/<scenario>/<seed>-<digest8>/`.
package struct RunStore: Sendable {
  package let root: String

  /// Creates a store in `root`, a directory that must exist or be creatable.
  package init(root: String) { self.root = root }

  /// An output file. Its contents are produced piece by piece, so that a large file is never in memory as a whole.
  package struct File: Sendable {
    package let name: String
    package let write: @Sendable (_ emit: ([UInt8]) -> Void) -> Void
    /// What the file is evidence of, if runs with the same digest can differ in that.
    package var subject: String?

    package init(_ name: String, write: @escaping @Sendable (_ emit: ([UInt8]) -> Void) -> Void) {
      self.name = name
      self.write = write
    }

    package init(_ name: String, _ bytes: [UInt8]) { self.init(name) { $0(bytes) } }
  }

  /// A file or directory could not be written.
  package struct WriteError: Error, CustomStringConvertible {
    package let path: String
    package let reason: String

    package init(path: String, reason: String) {
      self.path = path
      self.reason = reason
    }

    package var description: String { "\(path): \(reason)" }
  }

  /// Creates the root directory if needed and checks that it is writable, so that errors surface before a long run.
  package func prepare() throws(WriteError) {
    try makeDirectory(root)
    guard access(root, W_OK | X_OK) == 0 else { throw failure(root, "the directory is not writable") }
  }

  package func directory(scenario: String, seed: UInt64, digest: String) -> String {
    "\(root)/\(scenario)/\(seed)-\(digest.prefix(8))"
  }

  /// The subdirectory of a run for the files that its tests wrote.
  package static let writtenDirectory = "written"
  /// The number of bytes of a file that are written at once.
  private static let blockSize = 4_000_000

  /// Returns the paths at which a run may be stored. Later ones are for runs with the same digest but another outcome.
  package func directories(scenario: String, seed: UInt64, digest: String) -> some Sequence<String> {
    let first = directory(scenario: scenario, seed: seed, digest: digest)
    return (1...).lazy.map { $0 == 1 ? first : "\(first)-\($0)" }
  }

  /// Writes a run's files into a temporary directory, which is then renamed. `RunPlacement` decides what happens to an
  /// earlier run with the same seed and digest.
  ///
  /// - Parameters:
  ///   - trustsEarlier: whether files that are there already may become part of the run's directory.
  ///   - gzips: whether to compress all files except HTML; nil to compress those that are larger than a block.
  package func write(
    _ files: [File], scenario: String, seed: UInt64, digest: String, trustsEarlier: Bool = true,
    gzips: Bool? = false
  ) throws(WriteError) -> String {
    let partial = OutputDirectory("\(root)/\(scenario)/.\(seed)-\(digest.prefix(8)).\(UUID().uuidString).partial")
    defer { try? FileManager.default.removeItem(atPath: partial.path) }
    try makeDirectory("\(root)/\(scenario)")
    try makeDirectory(partial.path)
    var subjects: [String: String] = [:]
    for file in files {
      let stored = try write(file, into: partial.path, gzips: file.name.hasSuffix(".html") ? false : gzips)
      if !stored.isEmpty { subjects[stored.name] = file.subject ?? digest }
    }
    do {
      let entries = try partial.record { ($0 == RunPlacement.reportName ? .report : .run, subjects[$0]) }
      for path in directories(scenario: scenario, seed: seed, digest: digest) {
        // A process that was killed while it replaced a run may have left the earlier run under this name.
        let old = "\(root)/\(scenario)/.\(path.pathParts.last ?? "").old"
        if !FileManager.default.fileExists(atPath: path) { _ = rename(old, path) }
        switch RunPlacement(of: entries, in: OutputDirectory(path), trustsEarlier: trustsEarlier) {
        case .elsewhere: continue
        case .alreadyThere: return path
        case .replace(let kept):
          try partial.link(kept, from: OutputDirectory(path))
          try replace(path, with: partial.path, old: old)
          return path
        }
      }
    } catch {
      throw error as? WriteError
        ?? WriteError(path: "\(root)/\(scenario)", reason: "cannot store the run: \(error)")
    }
    preconditionFailure("some directory name is free")
  }

  /// Deletes the stored runs of a scenario, except for those in which anything was added or changed.
  package func removeRuns(of scenario: String, except kept: String? = nil) throws {
    let parent = "\(root)/\(scenario)"
    try ConfinedPath(parent).rejectSymlinks()
    var hasRemoved = false
    for name in (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? [] {
      let run = OutputDirectory("\(parent)/\(name)")
      guard run.path != kept, let items = try? run.items(), !items.isEmpty,
        items.allSatisfy({ $0.isOwn && RunPlacement.belongsToRun($0) })
      else { continue }
      try run.remove(items)
      hasRemoved = rmdir(run.path) == 0 || hasRemoved
    }
    if hasRemoved, rmdir(parent) == 0 { rmdir(root) }
  }

  /// Returns the name of the file on the disk, and whether it has no content.
  private func write(_ file: File, into directory: String, gzips: Bool?) throws(WriteError) -> (
    name: String, isEmpty: Bool
  ) {
    let url = URL(fileURLWithPath: "\(directory)/\(file.name)")
    var block: [UInt8] = []
    var output: FileHandle?
    var compresses = gzips ?? false
    var isEmpty = true
    // Concatenated gzip files are a valid gzip file (RFC 1952, section 2.2).
    func flush() throws {
      if output == nil {
        let target = compresses ? url.appendingPathExtension("gz") : url
        try Data().write(to: target)
        output = try FileHandle(forWritingTo: target)
      }
      try output?.write(contentsOf: compresses ? Gzip.compressed(block) : block)
    }
    do {
      try FileManager.default.createDirectory(
        at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
      var progress = Result<Void, any Error>.success(())
      file.write { bytes in
        block += bytes
        isEmpty = isEmpty && bytes.isEmpty
        guard block.count > Self.blockSize else { return }
        compresses = gzips ?? true
        progress = progress.flatMap { Result(catching: flush) }
        block.removeAll(keepingCapacity: true)
      }
      try progress.get()
      try flush()
      try output?.close()
    } catch {
      throw failure(url.path, "cannot write the file")
    }
    return (file.name + (compresses ? ".gz" : ""), isEmpty)
  }

  private func replace(_ destination: String, with partial: String, old: String) throws(WriteError) {
    try? FileManager.default.removeItem(atPath: old)
    let existed = rename(destination, old) == 0
    guard rename(partial, destination) == 0 else {
      let error = failure(destination, "cannot rename the temporary run directory")
      if existed { _ = rename(old, destination) }
      throw error
    }
    if existed { try? FileManager.default.removeItem(atPath: old) }
  }

  private func makeDirectory(_ path: String) throws(WriteError) {
    do {
      try ConfinedPath(path).createDirectory()
    } catch {
      throw WriteError(path: path, reason: "cannot create the directory: \(error)")
    }
  }

  private func failure(_ path: String, _ what: String) -> WriteError {
    WriteError(path: path, reason: errno == 0 ? what : "\(what): \(String(cString: strerror(errno)))")
  }
}
