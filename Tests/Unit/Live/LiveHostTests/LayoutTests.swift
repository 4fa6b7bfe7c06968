import FaultlineCompression
import FaultlineControlLoop
import FaultlineLiveHost
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import FaultlineRecordings
import Foundation
import Testing

/// If one of these tests fails, the format needs a new version, with a file of its own in `Corpus`. Each line of
/// such a file is a name and the expected bytes in base64. Never edit the file of a released version.
@Suite("The layout of stored data changes only with its version")
struct LayoutTests {
  static let operations: [KVOperation] = [
    .put(KVKey([1]), [2]), .compareAndSet(KVKey([1]), expected: [2], new: [3]), .get(KVKey([1]), .log),
    .compareAndSet(KVKey([4]), expected: nil, new: [5]), .append(KVKey([6]), [7]), .add(KVKey([8]), [9]),
    .delete(KVKey([4])),
  ]
  static let configuration: Configuration = Configuration(voters: [NodeID(1), NodeID(2)], learners: [NodeID(3)])
  static let vote: RaftRecord = .hardState(HardState(term: 3, vote: NodeID(2), lost: .entries))

  /// One entry of each kind. The first one opens session 1.
  static let entries: [Entry] =
    [Entry(term: 1, command: KVCommand.bytes(openingFor: Endpoint(NodeID(7)), requestID: RequestID(8)))]
    + operations.enumerated().map { number, operation in
      let request: KVRequest = KVRequest(
        request: RequestID(UInt64(number + 1)), attempt: 1, session: 1, oldestOpen: RequestID(1),
        operation: operation)
      return Entry(term: 2, command: KVCommand.bytes(of: request))
    } + [.noop(term: 3), Entry(term: 3, configuration: configuration)]

  func expect(_ files: [String: Data], equal corpus: String) throws {
    let file: URL = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent(
      "Corpus/\(corpus).txt")
    let lines: String = files.map { "\($0) \($1.base64EncodedString())\n" }.sorted().joined()
    #expect(try lines == String(contentsOf: file, encoding: .utf8))
  }

  @Test("A data directory with a vote, a compacted log and a snapshot")
  func dataDirectory() throws {
    var store: KVStore = KVStore(sessions: 4)
    for (index, entry) in zip(LogIndex(1)..., Self.entries) { _ = store.apply(entry, at: index) }
    let snapshot: Snapshot = Snapshot(
      lastIndex: 10, lastTerm: 3, configuration: Self.configuration, content: store.snapshot(level: 0))
    let directory: Scratch = try Scratch()
    try directory.open().0.commit(
      Self.entries.map { .append(.entry($0), RaftRecord.logFile) } + [
        .replace(RaftRecord.hardStateFile, Self.vote), .replace(RaftRecord.hardStateCopyFile, Self.vote),
        .replace(RaftRecord.snapshotFile, .snapshot(snapshot)), .discard(RaftRecord.logFile, before: 2),
      ])

    var files: [String: Data] = [:]
    for name in try FileManager.default.subpathsOfDirectory(atPath: directory.path) where name != "files" {
      files[name] = try Data(contentsOf: URL(fileURLWithPath: "\(directory.path)/\(name)"))
    }
    let version: [UInt8] = try Frame.unwrap(Array(try #require(files["format-version"])), as: "FLWV", limit: 32)
    try expect(files, equal: "data-directory-\(String(decoding: version, as: UTF8.self))")
  }

  @Test("A recording with each kind of input")
  func recording() throws {
    let peer: Endpoint = Endpoint(NodeID(2))
    let message: KVMessage = .openSession(SessionRequest(requestID: RequestID(5)))
    let disk: [StoredFile<RaftRecord>] = (0..<StepLimits.files).map {
      StoredFile([Self.vote], from: $0, endsInDamage: $0 == 1)
    }
    var identity: IdentityStatus = IdentityStatus()
    identity.age = 0.5
    let inputs: [Input<RaftKV>] = [
      .started(Recovered(files: disk, restarts: 1, isNewDisk: false)),
      .started(Recovered(files: disk, restarts: 2, isNewDisk: true)), .message(message, from: peer),
      .undelivered(message, to: peer), .timerFired(TimerID(3)), .writeCompleted(WriteToken(4)),
      .writeFailed(WriteToken(5)), .connectionClosed(peer), .request(RequestID(6), Self.operations[0]),
      .admin(
        AdminCommand.membership(
          adding: [NodeID(1)], learning: [NodeID(2)], removing: [NodeID(3)], turning: [NodeID(4)])),
      .admin(AdminCommand.abandon), .admin(AdminCommand.transferLeadership(to: [NodeID(1)])), .workDone(WorkID(7)),
      .admin(identity),
    ]
    var encoder: InputRecording.Encoder = InputRecording.Encoder(
      .init(
        version: "", cluster: "a", nodes: ["n1"], process: 0, seed: 1,
        RaftKV(server: NodeID(0), of: 1, RaftSettings())))
    let header: Data = Data(try encoder.takeBlocks().dropFirst(4 + Frame.headerSize))
    let context: StepContext = StepContext(
      monotonic: Instant(nanoseconds: 8), wall: Instant(nanoseconds: 9), telemetry: false,
      choices: Choices(seed: 1),
      process: Entities(0), draws: DrawCounters())
    encoder.add(.success("line"))
    encoder.add(.failure(PolicyError("error")))
    for input in inputs { encoder.add(input, context, Effects<RaftKV>()) }

    let version: Int = try #require(
      (JSONSerialization.jsonObject(with: header) as? [String: Any])?["format"] as? Int)
    try expect(["steps": Data(try encoder.takeBlocks())], equal: "recording-\(version)")
  }

  @Test("Each kind of message in a recording is encoded as in the corpus")
  func messages() throws {
    for bytes in try FuzzTests.corpus("batches") {
      let frame: [UInt8] = Frame.wrap(bytes, as: "FLBA", level: 0)
      #expect(try Batch(frame, limit: 1 << 20).encoded() == frame)
    }
  }
}
