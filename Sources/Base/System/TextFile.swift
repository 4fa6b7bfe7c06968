import FaultlineConfiguration
import FaultlinePrimitives
import Foundation

/// A text file of the user, of limited size.
package struct TextFile {
  package let path: String
  package let bytes: [UInt8]

  package init(_ bytes: some Collection<UInt8>, path: String, maxMiB: Int) throws(ScenarioError) {
    guard bytes.count <= maxMiB << 20 else { throw Self.tooLarge(path, maxMiB) }
    self.path = path
    self.bytes = Array(bytes)
  }

  /// Reads a file, a pipe or a device.
  package init(path: String, maxMiB: Int) throws(ScenarioError) {
    func failure(_ action: String) -> ScenarioError {
      ScenarioError(at: FileLocation(file: path), "cannot \(action) the file: \(String(cString: strerror(errno)))")
    }
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw failure("open") }
    let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { throw failure("read") }
    guard status.st_mode & S_IFMT != S_IFDIR else {
      throw ScenarioError(at: FileLocation(file: path), "this is a directory; expected a file")
    }
    guard status.st_size <= maxMiB << 20 else { throw Self.tooLarge(path, maxMiB) }

    let data: Data?
    // A device or a pipe may never end.
    do { data = try handle.read(upToCount: maxMiB << 20 + 1) } catch { throw failure("read") }
    try self.init(data ?? Data(), path: path, maxMiB: maxMiB)
  }

  private static func tooLarge(_ path: String, _ maxMiB: Int) -> ScenarioError {
    ScenarioError(
      at: FileLocation(file: path),
      "the file is larger than \(maxMiB) MiB; expected at most \(HumanFormat.count(UInt64(maxMiB << 20))) bytes")
  }

  /// Returns the text, which must be UTF-8, without a byte order mark.
  package func text() throws(ScenarioError) -> String {
    let content = bytes.starts(with: "\u{FEFF}".utf8) ? bytes.dropFirst(3) : bytes[...]
    if let text = String(validating: content, as: UTF8.self) { return text }

    let valid = String(decoding: content, as: UTF8.self).unicodeScalars.prefix { $0 != "\u{FFFD}" }
    throw ScenarioError(at: location(after: valid), "found an invalid UTF-8 byte; expected a UTF-8 text file")
  }

  /// Returns the position that follows a beginning of the text.
  package func location(after prefix: some Sequence<Unicode.Scalar>) -> FileLocation {
    var (line, column) = (1, 1)
    var previous: Unicode.Scalar?
    for scalar in prefix {
      // These are the line breaks of YAML 1.1, so that positions agree with the parser's.
      switch scalar {
      case "\n" where previous == "\r": break
      case "\n", "\r", "\u{85}", "\u{2028}", "\u{2029}": (line, column) = (line + 1, 1)
      default: column += 1
      }
      previous = scalar
    }
    return FileLocation(file: path, line: line, column: column)
  }
}
