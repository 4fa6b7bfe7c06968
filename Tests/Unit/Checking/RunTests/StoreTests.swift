import FaultlineCompression
import FaultlineRun
import FaultlineSystem
import Foundation
import Testing

@Suite("Run store")
struct StoreTests {
  /// Runs `body` with a temporary directory, which is removed afterward.
  static func within(_ body: (String) throws -> Void) throws {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString).path
    defer { try? FileManager.default.removeItem(atPath: directory) }
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    try body(directory)
  }

  private static func names(in run: String) throws -> [String] { try OutputDirectory(run).items().map(\.name) }

  static let digest = "0123456789abcdef0123456789abcdef"

  @Test("A run's directory is named after its scenario, seed and digest, and no other files are left")
  func writes() throws {
    try Self.within { root in
      let store = RunStore(root: root)
      try store.prepare()
      let runPath = try store.write(
        [.init("summary.json", Array("{}".utf8)), .init("history.jsonl", [])], scenario: "s", seed: 7,
        digest: Self.digest)
      #expect(runPath == "\(root)/s/7-01234567")
      #expect(try Self.names(in: runPath) == ["history.jsonl", "summary.json"])
      #expect(try FileManager.default.contentsOfDirectory(atPath: "\(root)/s") == ["7-01234567"])
    }
  }

  @Test("A large file is written in blocks and compressed, and a small one is not")
  func blocks() throws {
    try Self.within { root in
      let lines = (0..<3_000).map { [UInt8](repeating: UInt8($0 % 251), count: 3_000) }
      let large = RunStore.File("trace.otlp.jsonl") { emit in lines.forEach(emit) }
      let runPath = try RunStore(root: root).write(
        [large, .init("ledger.json", [1])], scenario: "s", seed: 7, digest: Self.digest, gzips: nil)
      let stored = try #require(FileManager.default.contents(atPath: "\(runPath)/trace.otlp.jsonl.gz"))
      #expect(Gzip.decompressed(Array(stored)) == Array(lines.joined()))
      #expect(FileManager.default.contents(atPath: "\(runPath)/ledger.json") == Data([1]))
    }
  }

  @Test("Storing the same run again replaces its files and keeps unrelated files")
  func replaces() throws {
    try Self.within { root in
      let store = RunStore(root: root)
      try Data("mine".utf8).write(to: URL(fileURLWithPath: "\(root)/notes.txt"))
      _ = try store.write([.init("ledger.json", [1])], scenario: "s", seed: 7, digest: Self.digest)
      let runPath = try store.write([.init("ledger.json.gz", [2])], scenario: "s", seed: 7, digest: Self.digest)
      #expect(try Self.names(in: runPath) == ["ledger.json.gz"])
      #expect(FileManager.default.contents(atPath: "\(root)/notes.txt") == Data("mine".utf8))
    }
  }

  @Test("Files that users added to a run's directory are kept if the run is stored again")
  func keepsOthers() throws {
    try Self.within { root in
      let store = RunStore(root: root)
      let manager = FileManager.default
      let runPath = try store.write([.init("summary.json", [1])], scenario: "s", seed: 7, digest: Self.digest)
      try manager.createDirectory(atPath: "\(runPath)/mine/deep", withIntermediateDirectories: true)
      for path in ["smallest.yaml", "notes.txt", "mine/deep/a"] {
        try Data(path.utf8).write(to: URL(fileURLWithPath: "\(runPath)/\(path)"))
      }
      try manager.createSymbolicLink(atPath: "\(runPath)/link", withDestinationPath: "nowhere")
      _ = try store.write([.init("summary.json", [2])], scenario: "s", seed: 7, digest: Self.digest)
      for path in ["smallest.yaml", "notes.txt", "mine/deep/a"] {
        #expect(manager.contents(atPath: "\(runPath)/\(path)") == Data(path.utf8))
      }
      #expect(try manager.destinationOfSymbolicLink(atPath: "\(runPath)/link") == "nowhere")
      #expect(manager.contents(atPath: "\(runPath)/summary.json") == Data([2]))
      #expect(try manager.contentsOfDirectory(atPath: "\(root)/s") == ["7-01234567"])
    }
  }

  @Test("A run that a killed process had moved aside is restored")
  func movedAside() throws {
    try Self.within { root in
      let store = RunStore(root: root)
      let manager = FileManager.default
      let runPath = try store.write([.init("summary.json", [1])], scenario: "s", seed: 7, digest: Self.digest)
      try Data("mine".utf8).write(to: URL(fileURLWithPath: "\(runPath)/notes.txt"))
      try manager.moveItem(atPath: runPath, toPath: "\(root)/s/.7-01234567.old")
      _ = try store.write([.init("summary.json", [2])], scenario: "s", seed: 7, digest: Self.digest)
      #expect(manager.contents(atPath: "\(runPath)/notes.txt") == Data("mine".utf8))
      #expect(try manager.contentsOfDirectory(atPath: "\(root)/s") == ["7-01234567"])
    }
  }

  @Test("A symbolic link at a run's path is neither followed nor replaced")
  func symbolicLink() throws {
    try Self.within { root in
      let store = RunStore(root: root)
      let manager = FileManager.default
      for directory in ["s", "elsewhere"] {
        try manager.createDirectory(atPath: "\(root)/\(directory)", withIntermediateDirectories: true)
      }
      try Data("mine".utf8).write(to: URL(fileURLWithPath: "\(root)/elsewhere/notes.txt"))
      try manager.createSymbolicLink(atPath: "\(root)/s/7-01234567", withDestinationPath: "\(root)/elsewhere")
      let runPath = try store.write([.init("summary.json", [1])], scenario: "s", seed: 7, digest: Self.digest)
      #expect(try runPath == "\(root)/s/7-01234567-2" && Self.names(in: runPath) == ["summary.json"])
      #expect(try manager.contentsOfDirectory(atPath: "\(root)/elsewhere") == ["notes.txt"])
    }
  }

  @Test("If writing fails, no files are left and an error is thrown")
  func unwritable() throws {
    try Self.within { root in
      try Data().write(to: URL(fileURLWithPath: "\(root)/file"))
      let store = RunStore(root: "\(root)/file/runs")
      #expect(throws: RunStore.WriteError.self) { try store.prepare() }
      // If one file of the run cannot be written, none is kept.
      let other = RunStore(root: "\(root)/runs")
      #expect(throws: RunStore.WriteError.self) {
        try other.write(
          [.init("a", [1]), .init("a/below-a-file", [2])], scenario: "s", seed: 1, digest: Self.digest)
      }
      #expect(try FileManager.default.contentsOfDirectory(atPath: "\(root)/runs/s").isEmpty)
    }
  }
}
