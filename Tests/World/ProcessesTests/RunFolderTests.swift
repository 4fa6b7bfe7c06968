import FaultlineProcesses
import Foundation
import Testing

@Suite("The temporary folder of a run")
struct RunFolderTests {
  /// No process has such a high number. The second name begins like one UUID in forty.
  @Test("Only the folders of ended runs are removed", arguments: [("9999999", false), ("67672230", true)])
  func leftovers(start: String, stays: Bool) throws {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent("faultline-\(start)-\(UUID())")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    _ = RunFolder()
    #expect(FileManager.default.fileExists(atPath: folder.path) == stays)
  }
}
