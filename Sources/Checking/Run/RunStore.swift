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
  /// The names of the files that runs write, without `.gz`.
  private static let ownNames: Set = [
    "summary.json", "history.jsonl", "trace.otlp.jsonl", "metrics.om", "metrics.otlp.jsonl", "ledger.json",
    TapeFile.name, "scenario.yaml", "linearizability.json", "linearizability.txt", "anomaly.json", "anomaly.txt",
    "report.html", "output.log", writtenDirectory,
  ]

  private static func isOwn(_ name: String) -> Bool {
    ownNames.contains(name.hasSuffix(".gz") ? String(name.dropLast(3)) : name)
  }

  /// Writes a run's files into a temporary directory, which is then renamed. The files of an earlier run with the same
  /// seed and digest are replaced.
  ///
  /// - Parameters:
  ///   - keepsOthers: whether other files in the directory of that run are kept.
  ///   - gzips: whether to compress all files except HTML; nil to compress those that are larger than a block.
  package func write(
    _ files: [File], scenario: String, seed: UInt64, digest: String, keepsOthers: Bool = true, gzips: Bool? = false
  ) throws(WriteError) -> String {
    let destination = directory(scenario: scenario, seed: seed, digest: digest)
    let hidden = "\(root)/\(scenario)/.\(seed)-\(digest.prefix(8))"
    let partial = "\(hidden).\(getpid()).partial"
    let old = "\(hidden).old"
    try makeDirectory("\(root)/\(scenario)")
    try? FileManager.default.removeItem(atPath: partial)
    // A process that was killed while it replaced a run may have left the earlier run under this name.
    if !FileManager.default.fileExists(atPath: destination) { _ = rename(old, destination) }
    do {
      try makeDirectory(partial)
      for file in files { try write(file, into: partial, gzips: file.name.hasSuffix(".html") ? false : gzips) }
      if keepsOthers { try keepOthers(from: destination, in: partial, files) }
      try replace(destination, with: partial, old: old)
    } catch {
      try? FileManager.default.removeItem(atPath: partial)
      throw error
    }
    return destination
  }

  private func write(_ file: File, into directory: String, gzips: Bool?) throws(WriteError) {
    let url = URL(fileURLWithPath: "\(directory)/\(file.name)")
    var block: [UInt8] = []
    var output: FileHandle?
    var compresses = gzips ?? false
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
  }

  /// Preserves extra files when a run's directory is replaced, such as the user's notes or the scenario that
  /// `shrink` wrote. The files are linked into the new directory rather than moved, so the old directory stays
  /// complete until it is replaced.
  private func keepOthers(from destination: String, in partial: String, _ files: [File]) throws(WriteError) {
    let manager = FileManager.default
    // A symbolic link in place of the run's directory is replaced and not followed.
    guard (try? manager.attributesOfItem(atPath: destination))?[.type] as? FileAttributeType == .typeDirectory
    else {
      return
    }
    let names: [String]
    do { names = try manager.contentsOfDirectory(atPath: destination) } catch {
      throw failure(destination, "cannot read the directory")
    }
    for name in names where !Self.isOwn(name) && !files.contains(where: { $0.name == name }) {
      let from = "\(destination)/\(name)"
      let to = "\(partial)/\(name)"
      do { try manager.linkItem(atPath: from, toPath: to) } catch {
        // Not every file system supports hard links.
        try? manager.removeItem(atPath: to)
        do { try manager.copyItem(atPath: from, toPath: to) } catch {
          throw failure(from, "cannot preserve the file")
        }
      }
    }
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
