import FaultlineCompression
import FaultlineLiveHost
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import FaultlineRecordings
import FaultlineWorkloads
import Foundation
import Testing

/// Each line of a file in `Corpus` is an unframed input in base64. The fuzzer adds valid checksums so that mutated
/// inputs reach the decoders. `FUZZ_ROUNDS` sets the number of mutations per input.
@Suite("Fuzzing the decoders of a live node")
struct FuzzTests {
  static func corpus(_ name: String) throws -> [[UInt8]] {
    let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent(
      "Corpus/\(name).txt")
    return try String(contentsOf: file, encoding: .utf8).split(separator: "\n").map {
      Array(try #require(Data(base64Encoded: String($0))))
    }
  }

  /// Fuzzes `decode` with the named corpus. Unmodified inputs must decode, which also detects format changes.
  func fuzz(_ name: String, _ decode: ([UInt8]) throws -> Void) throws {
    let (corpus, rounds) = (
      try Self.corpus(name), ProcessInfo.processInfo.environment["FUZZ_ROUNDS"].flatMap { Int($0) } ?? 1_000
    )
    var counter = UInt64(0)
    var accepted = 0
    func random(_ bound: Int) -> Int {
      counter += 1
      return Int(avalanche(counter) % UInt64(bound))
    }
    for input in corpus {
      try decode(input)
      for _ in 0..<rounds {
        var bytes = input
        for _ in 0...random(3) where !bytes.isEmpty {
          let start = random(bytes.count)
          let range = start..<min(bytes.count, start + 1 << random(4))
          switch random(5) {
          case 0: bytes[start] ^= 1 << random(8)
          case 1: bytes[start] = UInt8(random(17))
          case 2: bytes.replaceSubrange(range, with: repeatElement([0, 0x7F, 0xFF][random(3)], count: range.count))
          case 3: bytes.removeSubrange(range)
          default: bytes.replaceSubrange(start..., with: corpus[random(corpus.count)].dropFirst(start))
          }
        }
        if (try? decode(bytes)) != nil { accepted += 1 }
      }
    }
    #expect((1..<corpus.count * rounds).contains(accepted))
  }

  @Test("A batch is either rejected or round-trips")
  func batches() throws {
    var kinds: Set<UInt8> = []
    try fuzz("batches") { bytes in
      let batch = try Batch(Frame.wrap(bytes, as: "FLBA", level: 0), limit: 1 << 20)
      kinds.formUnion(batch.items.map(\.message.kind))
      #expect((try? Batch(batch.encoded(compresses: true), limit: 1 << 20))?.encoded() == batch.encoded())
    }
    #expect(kinds.count == KVMessage.kinds.count)
  }

  @Test("No decodable request stops a leader")
  func requests() async throws {
    var section = RaftSettings(snapshots: SnapshotSettings(entries: 100))
    section.begin.leader = NodeID(0)
    let directory = try Scratch()
    let (disk, recovered) = try directory.open()
    let host = RealHost(RaftKV(server: NodeID(0), of: 1, section), seed: 1, disk: disk)
    host.start(recovered) { _ in }
    func settle() async throws {
      for _ in 0..<20_000 {
        if await host.inspect({ $0.serverStatus.applied >= max(1, $0.serverStatus.lastIndex) }) { return }
        try await Task.sleep(for: .milliseconds(5))
      }
      Issue.record("the leader has stopped")
    }
    try await settle()
    try fuzz("batches") { bytes in
      for (message, _) in try Batch(Frame.wrap(bytes, as: "FLBA", level: 0), limit: 1 << 20).items
      where [8, 10].contains(message.kind) {
        host.submit(.message(message, from: Endpoint(NodeID(7))))
      }
    }
    try await settle()
    #expect(await host.inspect { $0.serverStatus.applied } > 100)
    host.stop()
    withExtendedLifetime(directory) {}
  }

  @Test("The steps of a recording, including stored records, are either decoded or rejected")
  func recordings() throws {
    let program = RaftKV(server: NodeID(0), of: 1, RaftSettings())
    var encoder = InputRecording.Encoder(
      .init(version: "", cluster: "a", nodes: ["n1"], process: 0, seed: 1, program))
    let header = try encoder.takeBlocks()
    try fuzz("steps") { bytes in
      var block = WireWriter()
      block.write(Frame.wrap(bytes, as: "FLIS", level: 0))
      _ = try InputRecording.read(header + block.bytes, file: "fuzz")
    }
  }

  @Test("A small batch that expands beyond the limit is rejected before decompression")
  func bomb() {
    let bomb = Frame.wrap([UInt8](repeating: 0, count: 2 << 20), as: "FLBA", level: 9)
    #expect(throws: Frame.FormatError.tooLarge(2 << 20, limit: 1 << 20)) { try Batch(bomb, limit: 1 << 20) }
  }
}
