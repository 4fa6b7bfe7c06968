import FaultlineLanguage
import FaultlinePrimitives
import Foundation

/// The content of a `DataFile`.
package struct DataText {
  package let file: DataFile
  package let text: String
  /// The path as errors show it.
  private let shownPath: String

  private static let mostBytes = 256 << 20

  /// Reads the file that the keys `file` and `digest` of a map name. The path is relative to the scenario.
  ///
  /// - Throws: if it is no regular file, is too large, is not UTF-8, or has another digest.
  package init(_ fields: FieldReader) throws(ScenarioError) {
    let field = try fields.required("file")
    shownPath = try field.inputPath("the path of a file")
    var status = stat()
    guard stat(shownPath, &status) == 0 else {
      throw field.error("\(shownPath): cannot open the file: \(String(cString: strerror(errno)))")
    }
    guard status.st_mode & S_IFMT == S_IFREG, status.st_size <= Self.mostBytes,
      let data = FileManager.default.contents(atPath: shownPath), let text = String(validating: data, as: UTF8.self)
    else { throw field.error("\(shownPath): cannot read the file; expected text in UTF-8, of at most 256 MiB") }
    // Derived scenarios name this file too, and need the grant.
    _ = try field.hostPath()
    var digest = Digest()
    digest.fold(bytes: Array(data))
    file = DataFile(path: absolutePath(shownPath, in: ""), digest: String(digest.hexadecimal.prefix(16)))
    self.text = text.hasPrefix("\u{FEFF}") ? String(text.dropFirst()) : text
    if let known = fields.optional("digest"), try known.text("a digest") != file.digest {
      throw known.error("\(shownPath) has changed since this scenario was written; expected its earlier content")
    }
  }

  /// - Parameter line: counted from 1.
  package func error(line: Int, _ message: String) -> ScenarioError {
    ScenarioError(at: Place(file: shownPath, line: line), message)
  }

  /// A line of a table.
  package struct Row {
    package let line: Int
    package let cells: [String]
  }

  /// The lines that are neither empty nor begin with `#`. Commas separate the cells of a line, and white space if it has none.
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

  /// - Parameter expected: describes the number and its bounds.
  package func number(_ cell: String, in bounds: ClosedRange<Double>, line: Int, _ expected: String)
    throws(ScenarioError) -> Double
  {
    guard let number = Double(cell), bounds.contains(number) else {
      throw error(line: line, "found \(quoted(cell)); expected \(expected)")
    }
    return number
  }
}
