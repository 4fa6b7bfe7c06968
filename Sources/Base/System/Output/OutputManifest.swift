import FaultlinePrimitives
import Foundation

/// The hidden file that lists what Faultline has written into a directory, with a hash of each file.
///
/// Each line is `faultline VERSION NAME KIND HASH SUBJECT`, with a percent-encoded name. A file has several lines if
/// it was being replaced, and is unchanged if any of them has its hash.
package struct OutputManifest {
  package struct Entry: Hashable, Sendable {
    /// The path relative to the directory.
    package let name: String
    package let kind: OutputKind
    let hash: String
    /// Identifies what the file is complete evidence of, such as the digest of a run; nil if it is none.
    package let subject: String?
  }

  /// Begins the names of the manifest, of temporary files, and of the directory for files that were set aside.
  package static let hiddenPrefix: String = ".faultline-"
  package static let name: String = hiddenPrefix + "outputs"
  private static let format: StoredFormat = StoredFormat("list of outputs", current: 1)
  private static let linePrefix: String = "faultline \(format.current) "
  private static let newline: UInt8 = UInt8(ascii: "\n")
  private static let plainCharacters: CharacterSet = CharacterSet.urlPathAllowed
  private static let blockSize: Int = 1 << 20

  /// The lines stay unparsed, because a command looks up a few of what may be thousands.
  private var lines: Data

  /// Reads the manifest of a directory, which need not have one.
  init(in directory: String) throws {
    let path = "\(directory)/\(Self.name)"
    var status = stat()
    let exists = lstat(path, &status) == 0
    guard !exists || status.st_mode & S_IFMT == S_IFREG else { throw Self.foreign(path) }
    try self.init(exists ? Data(contentsOf: URL(fileURLWithPath: path)) : Data(), at: path)
  }

  private init(_ lines: Data, at path: String) throws {
    self.lines = lines
    guard !lines.isEmpty else { return }
    let first = lines.prefix { $0 != Self.newline }
    let last = lines.dropLast().reversed().prefix { $0 != Self.newline }.reversed()
    for line in [Data(first), Data(last)] {
      let words = String(decoding: line, as: UTF8.self).split(separator: " ")
      guard words.count > 2, words[0] == "faultline", let version = Int(words[1]), lines.last == Self.newline else {
        throw Self.foreign(path)
      }
      try Self.format.version(declared: version, at: path)
    }
  }

  private static func foreign(_ path: String) -> OutputError {
    .collision(path: path, reason: "this is not a list of outputs that Faultline wrote")
  }

  /// Changes the manifest of a directory while no other process can. An empty one is removed.
  static func update(in directory: String, _ change: (inout OutputManifest) throws -> Void) throws {
    let path = "\(directory)/\(name)"
    let file = try LockedFile(path)
    var manifest = try OutputManifest(file.content, at: path)
    try change(&manifest)
    guard manifest.lines != file.content else { return }
    guard !manifest.lines.isEmpty else { return withExtendedLifetime(file) { _ = unlink(path) } }
    try file.replace(with: manifest.lines, isDurable: false)
  }

  func entries(of name: String) -> [Entry] {
    ranges(of: name).compactMap { range in
      let words = String(decoding: lines[range].dropLast(), as: UTF8.self).split(separator: " ").map(String.init)
      guard words.count == 6, let kind = OutputKind(rawValue: words[3]) else { return nil }
      return Entry(name: name, kind: kind, hash: words[4], subject: words[5] == "-" ? nil : words[5])
    }
  }

  /// Replaces all lines of a file.
  mutating func set(_ entries: [Entry], for name: String) {
    for range in ranges(of: name).reversed() { lines.removeSubrange(range) }
    for entry in entries {
      lines += "\(Self.start(of: name))\(entry.kind.rawValue) \(entry.hash) \(entry.subject ?? "-")\n".utf8
    }
  }

  private static func start(of name: String) -> String {
    "\(linePrefix)\(name.addingPercentEncoding(withAllowedCharacters: plainCharacters) ?? name) "
  }

  private func ranges(of name: String) -> [Range<Data.Index>] {
    let start = Data(Self.start(of: name).utf8)
    var found: [Range<Data.Index>] = []
    while let head = lines.range(of: start, in: (found.last?.upperBound ?? lines.startIndex)..<lines.endIndex),
      let end = lines[head.upperBound...].firstIndex(of: Self.newline)
    {
      found.append(head.lowerBound..<end + 1)
    }
    return found
  }

  /// Returns a hash of a file's content, of a symlink's target, or of the type of anything else.
  static func hash(at path: String) throws -> String {
    var status = stat()
    guard lstat(path, &status) == 0 else { throw OutputError.system(path) }
    var digest = Digest()
    digest.fold(UInt64(status.st_mode & S_IFMT))
    if status.st_mode & S_IFMT == S_IFLNK {
      digest.fold(bytes: Array(try FileManager.default.destinationOfSymbolicLink(atPath: path).utf8))
    } else if status.st_mode & S_IFMT == S_IFREG {
      guard let file = FileHandle(forReadingAtPath: path) else { throw OutputError.system(path) }
      while let block = try file.read(upToCount: blockSize), !block.isEmpty {
        block.withUnsafeBytes { digest.fold(bytes: $0) }
      }
    }
    return digest.hexadecimal
  }
}
