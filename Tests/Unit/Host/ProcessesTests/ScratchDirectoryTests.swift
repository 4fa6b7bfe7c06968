import FaultlineProcesses
import Foundation
import Testing

@Suite("The temporary directory of a run")
struct ScratchDirectoryTests {
  /// Both numbers exceed any process ID. The second resembles an all-digit UUID prefix, which 1 in 40 UUIDs has.
  @Test("Only the directories of finished runs are removed", arguments: [("9999999", false), ("67672230", true)])
  func leftovers(start: String, stays: Bool) throws {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("faultline-\(start)-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    _ = ScratchDirectory()
    #expect(FileManager.default.fileExists(atPath: directory.path) == stays)
  }
}
