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
  private static let blockSize: Int = 1 << 20

  /// The words after the name in each line, keyed by the encoded name.
  private var lines: [String: [[String]]] = [:]

  /// Reads the manifest of a directory, which need not have one.
  init(in directory: String) throws {
    let path = "\(directory)/\(Self.name)"
    var status = stat()
    let exists = lstat(path, &status) == 0
    guard !exists || status.st_mode & S_IFMT == S_IFREG else { throw Self.foreign(path) }
    try self.init(exists ? Data(contentsOf: URL(fileURLWithPath: path)) : Data(), at: path)
  }

  private init(_ content: Data, at path: String) throws {
    for line in String(decoding: content, as: UTF8.self).components(separatedBy: "\n") where !line.isEmpty {
      let words = line.components(separatedBy: " ")
      guard words.count > 2, words[0] == "faultline", let version = Int(words[1]) else { throw Self.foreign(path) }
      try Self.format.version(declared: version, at: path)
      guard words.count == 6 else { throw Self.foreign(path) }
      lines[words[2], default: []].append(Array(words[3...]))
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
    let content = manifest.content
    guard content != file.content else { return }
    guard !content.isEmpty else { return withExtendedLifetime(file) { _ = unlink(path) } }
    try file.replace(with: content, isDurable: false)
  }

  private var content: Data {
    let all: [String] = lines.keys.sorted().flatMap { name in
      lines[name, default: []].map { "faultline \(Self.format.current) \(name) \($0.joined(separator: " "))\n" }
    }
    return Data(all.joined().utf8)
  }

  func entries(of name: String) -> [Entry] {
    lines[Self.encoded(name), default: []].compactMap { words in
      OutputKind(rawValue: words[0]).map {
        Entry(name: name, kind: $0, hash: words[1], subject: words[2] == "-" ? nil : words[2])
      }
    }
  }

  /// Replaces all lines of a file.
  mutating func set(_ entries: [Entry], for name: String) {
    lines[Self.encoded(name)] = entries.map { [$0.kind.rawValue, $0.hash, $0.subject.map(Self.encoded) ?? "-"] }
  }

  private static func encoded(_ name: String) -> String {
    name.addingPercentEncoding(withAllowedCharacters: .urlPathAllowed) ?? name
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
