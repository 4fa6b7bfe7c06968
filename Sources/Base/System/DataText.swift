import FaultlineConfiguration
import FaultlinePrimitives
import Foundation

/// The content of a `DataFile`.
package struct DataText {
  package let file: DataFile
  package let text: String
  /// The path shown in error messages.
  private let displayPath: String

  private static let maxBytes = 256 << 20

  /// Reads the file specified by a map's `file` and `digest` keys. The path is relative to the scenario.
  ///
  /// - Throws: if the file is not a regular file, is too large, is not UTF-8, or does not match the digest.
  package init(_ fields: FieldReader) throws(ScenarioError) {
    let field = try fields.required("file")
    displayPath = try field.inputPath("the path of a file")
    var status = stat()
    guard stat(displayPath, &status) == 0 else {
      throw field.error("\(displayPath): cannot open the file: \(String(cString: strerror(errno)))")
    }
    guard status.st_mode & S_IFMT == S_IFREG, status.st_size <= Self.maxBytes,
      let data = FileManager.default.contents(atPath: displayPath),
      let text = String(validating: data, as: UTF8.self)
    else { throw field.error("\(displayPath): cannot read the file; expected UTF-8 text of at most 256 MiB") }
    InputFiles.note(displayPath)
    // Grant access to the file, because derived scenarios reference it too.
    _ = try field.hostPath()
    var digest = Digest()
    digest.fold(bytes: Array(data))
    file = DataFile(path: absolutePath(displayPath, in: ""), digest: String(digest.hexadecimal.prefix(16)))
    self.text = text.hasPrefix("\u{FEFF}") ? String(text.dropFirst()) : text
    if let known = fields.optional("digest"), try known.text("a digest") != file.digest {
      throw known.error("\(displayPath) has changed since this scenario was written; restore the original file")
    }
  }

  /// Creates an error at a 1-based line number in the file.
  package func error(line: Int, _ message: String) -> ScenarioError {
    ScenarioError(at: FileLocation(file: displayPath, line: line), message)
  }

  /// A table row with its line number.
  package struct Row {
    package let line: Int
    package let cells: [String]
  }

  /// The file's table rows, skipping blank lines and `#` comments. Cells are separated by commas, or by whitespace
  /// in lines without a comma.
  package var rows: [Row] {
    let blank: (UInt8) -> Bool = { $0 <= UInt8(ascii: " ") }
    let padding: (UInt8) -> Bool = { blank($0) || $0 == UInt8(ascii: "\"") }
    let lines = Array(text.utf8).split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    return lines.enumerated().compactMap { number, line in
      guard let first = line.first(where: { !blank($0) }), first != UInt8(ascii: "#") else { return nil }
      let parts = line.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
      let cells = (parts.count > 1 ? parts : line.split(whereSeparator: blank)).map { cell in
        var cell = cell.drop(while: padding)
        while cell.last.map(padding) == true { cell.removeLast() }
        return String(decoding: cell, as: UTF8.self)
      }
      return Row(line: number + 1, cells: cells)
    }
  }

  /// Parses a cell as a number within `bounds`. `expected` describes the valid values in the error message.
  package func number(_ cell: String, in bounds: ClosedRange<Double>, line: Int, _ expected: String)
    throws(ScenarioError) -> Double
  {
    guard let number = Double(cell), bounds.contains(number) else {
      throw error(line: line, "found \(quoted(cell)); expected \(expected)")
    }
    return number
  }
}
