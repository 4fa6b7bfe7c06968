import FaultlineSystem
import Foundation

/// The fields at the start of an SQLite file that say who wrote it (sqlite.org/fileformat.html, "The Database Header").
/// They are read without SQLite, which may change a file when it opens it.
struct StoreHeader {
  private static let magic: Data = Data("SQLite format 3\0".utf8)
  private static let size: Int = 100

  let isOwn: Bool
  private let version: Int

  /// Returns nil unless the file is an SQLite database.
  init?(_ path: String) {
    guard let bytes = try? ConfinedPath(path).open(O_RDONLY | O_NONBLOCK).read(upToCount: Self.size),
      bytes.count == Self.size, bytes.starts(with: Self.magic)
    else { return nil }
    func number(at offset: Int) -> Int { bytes[offset..<offset + 4].reduce(0) { $0 << 8 | Int($1) } }
    isOwn = number(at: 68) == ResultSchema.applicationID
    version = number(at: 60)
  }

  /// Throws unless the file is a store that this version can read.
  func check(_ path: String) throws(ResultError) {
    guard isOwn else { throw .bad(path: path, "is not a Faultline database; expected the results of a sweep") }
    do { try ResultSchema.format.version(declared: version, at: path) } catch { throw .tooNew(error) }
  }
}
