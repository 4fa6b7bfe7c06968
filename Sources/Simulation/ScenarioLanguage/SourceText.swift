import FaultlineConfiguration

#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#elseif canImport(Darwin)
import Darwin
#endif

/// Reads and validates the text of a file. The text must be UTF-8, must not exceed 1 MiB, and must not contain YAML
/// directives or characters that YAML forbids. A leading byte order mark is removed.
package enum SourceText {
  /// The maximum size of a file in bytes.
  static let limit = 1 << 20

  /// Reads a file and validates its text.
  ///
  /// - Throws: `ScenarioError` if the file cannot be read or `checked(bytes:file:)` rejects it.
  package static func read(path: String) throws(ScenarioError) -> String {
    let start = FileLocation(file: path)
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw ScenarioError(at: start, "cannot open the file: \(lastError())") }
    defer { _ = close(descriptor) }
    var status = stat()
    guard fstat(descriptor, &status) == 0 else {
      throw ScenarioError(at: start, "cannot read the file: \(lastError())")
    }
    guard status.st_mode & S_IFMT != S_IFDIR else {
      throw ScenarioError(at: start, "this is a directory; expected a scenario file")
    }
    var bytes: [UInt8] = []
    var chunk = [UInt8](repeating: 0, count: 1 << 16)
    // Stop as soon as the limit is exceeded, because a device or a pipe may never end.
    while bytes.count <= limit {
      let count = chunk.withUnsafeMutableBytes { systemRead(descriptor, $0) }
      if count == 0 { break }
      guard count > 0 else {
        if errno == EINTR { continue }
        throw ScenarioError(at: start, "cannot read the file: \(lastError())")
      }
      bytes.append(contentsOf: chunk[..<count])
    }
    return try checked(bytes: bytes, file: path)
  }

  private static func systemRead(_ descriptor: Int32, _ buffer: UnsafeMutableRawBufferPointer) -> Int {
    #if canImport(Glibc)
    Glibc.read(descriptor, buffer.baseAddress, buffer.count)
    #elseif canImport(Musl)
    Musl.read(descriptor, buffer.baseAddress, buffer.count)
    #else
    Darwin.read(descriptor, buffer.baseAddress, buffer.count)
    #endif
  }

  private static func lastError() -> String { String(cString: strerror(errno)) }

  /// Decodes UTF-8 input and validates it for YAML parsing.
  ///
  /// - Throws: an error if the input is too large or contains an invalid byte.
  package static func checked(bytes: some Collection<UInt8>, file: String) throws(ScenarioError) -> String {
    guard bytes.count <= limit else {
      throw ScenarioError(
        at: FileLocation(file: file), "the file is larger than 1 MiB; expected at most 1,048,576 bytes")
    }
    var text = String.UnicodeScalarView()
    var decoder = UTF8()
    var iterator = bytes.makeIterator()
    var line = 1
    var column = 1
    var first = true
    var afterReturn = false
    while true {
      let location = FileLocation(file: file, line: line, column: column)
      switch decoder.decode(&iterator) {
      case .emptyInput: return String(text)
      case .error: throw ScenarioError(at: location, "found an invalid UTF-8 byte; expected a UTF-8 text file")
      case .scalarValue(let scalar):
        defer { first = false }
        if first, scalar == "\u{FEFF}" { continue }
        guard isText(scalar) else {
          let code = String(scalar.value, radix: 16, uppercase: true)
          let padded = String(repeating: "0", count: max(0, 4 - code.count)) + code
          throw ScenarioError(
            at: location, "the character U+\(padded) is not allowed; expected a text file in UTF-8")
        }
        // Scenarios need no directives, and the parser's time is quadratic in the number of `%TAG` lines.
        guard scalar != "%" || column > 1 else {
          throw ScenarioError(
            at: location, "a line that begins with '%' is a YAML directive, which is not supported")
        }
        text.append(scalar)
        // These are the line breaks of YAML 1.1, so that positions agree with the parser's.
        switch scalar {
        case "\n" where afterReturn: break
        case "\n", "\r", "\u{85}", "\u{2028}", "\u{2029}":
          line += 1
          column = 1
        default: column += 1
        }
        afterReturn = scalar == "\r"
      }
    }
  }

  /// Whether YAML allows the character. Excludes the private-use characters that `YAMLTree` uses as placeholders.
  static func isText(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.value {
    case 0x09, 0x0A, 0x0D, 0x20...0x7E, 0x85, 0xA0...0xD7FF, 0xE000...0xFEFE, 0xFF00...0xFFFD: true
    case 0x10000..<0x10FFF0: true
    default: false
    }
  }
}
