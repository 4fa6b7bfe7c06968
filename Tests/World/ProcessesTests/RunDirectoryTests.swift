import FaultlineProcesses
import Foundation
import Testing

@Suite("The temporary directory of a run")
struct RunDirectoryTests {
  /// No process has such a high number. The second name begins like one UUID in forty.
  @Test("Only the directories of ended runs are removed", arguments: [("9999999", false), ("67672230", true)])
  func leftovers(start: String, stays: Bool) throws {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("faultline-\(start)-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    _ = ScratchDirectory()
    #expect(FileManager.default.fileExists(atPath: directory.path) == stays)
  }
}
