import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineSystem
import Foundation

/// The content of a `DataFile`.
package struct DataText {
  package let file: DataFile
  let source: TextFile

  private static let maxMiB = 256

  /// Reads the file specified by a map's `file` and `digest` keys. The path is relative to the scenario.
  ///
  /// - Throws: if the file is not a regular file, is too large, or does not match the digest.
  package init(_ fields: FieldReader) throws(ScenarioError) {
    let field = try fields.required("file")
    let path = try field.inputPath("the path of a file")
    var status = stat()
    // A replay reads the file again.
    guard stat(path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG else {
      throw field.error("\(path): cannot read the file; expected a regular file")
    }
    do { source = try TextFile(path: path, maxMiB: Self.maxMiB) } catch {
      throw field.error("\(path): \(error.message)")
    }
    InputFiles.note(path)
    // Grant access to the file, because derived scenarios reference it too.
    _ = try field.hostPath()
    var digest = Digest()
    digest.fold(bytes: source.bytes)
    file = DataFile(path: absolutePath(path, in: ""), digest: String(digest.hexadecimal.prefix(16)))
    if let known = fields.optional("digest"), try known.text("a digest") != file.digest {
      throw known.error("\(path) has changed since this scenario was written; restore the original file")
    }
  }

  /// Returns the file with warnings about what was not used.
  package func file(noting notes: [String]) -> DataFile {
    var file = file
    file.notes = notes.map { "\(file.path.pathParts.last ?? ""): \($0)" }
    return file
  }

  /// Creates an error at a 1-based line number in the file.
  package func error(line: Int, _ message: String) -> ScenarioError {
    ScenarioError(at: FileLocation(file: source.path, line: line), message)
  }
}
