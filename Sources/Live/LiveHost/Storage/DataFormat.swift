import FaultlineCompression
import FaultlineRecordings
import FaultlineSystem

/// The version of a data directory. One number covers the names of its files, the log segments, and the encoding of
/// votes, log entries and snapshots. It is stored in a frame, whose checksum tells damage from a later version.
enum DataFormat {
  static let file: String = "format-version"
  private static let format: StoredFormat = StoredFormat("data directory", current: 1)

  static func store(in root: Directory) throws(StorageError) {
    try root.replace(file, with: Frame.wrap(Array("\(format.current)".utf8), as: "FLWV", level: 0))
  }

  /// Throws if a newer Faultline wrote the directory or one of its frames. Changes nothing.
  static func check(_ root: Directory) throws {
    if let frame = try root.read(file) {
      try format.check(frame: frame, as: "FLWV", at: root[file])
      // With an unknown version, recovery could take newer records for damaged ones, and overwrite them.
      guard let digits = try? Frame.unwrap(frame, as: "FLWV", limit: 32),
        let declared = Int(String(decoding: digits, as: UTF8.self))
      else {
        throw StorageError(root[file], "the file is corrupt; expected the format version of a data directory")
      }
      try format.version(declared: declared, at: root.path)
    }

    guard root.contains("files") else { return }
    let files: Directory = Directory(root["files"])
    for name in try files.names() where name.hasSuffix(".record") || name.hasSuffix(".first") {
      try format.check(
        frame: files.prefix(Frame.headerSize, of: name), as: name.hasSuffix(".record") ? "FLWR" : "FLWF",
        at: files[name])
    }
  }
}
