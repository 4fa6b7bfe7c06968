import FaultlineCompression
import FaultlineConfiguration
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineSystem
import Foundation

/// The recorded inputs of a real process, from one start until it exits.
///
/// A file is a sequence of blocks, each a 32-bit length followed by a `Frame`. A recording consists of a header
/// block followed by step blocks. The last block may be incomplete if the process was killed or is still running.
package struct InputRecording: Sendable {
  /// The JSON record in a header block. A change to it, or to the encoding of steps, needs a new format version.
  package struct Header: Codable, Sendable {
    struct Layout: Codable, Sendable {
      private struct Zone: Codable, Sendable {
        let name: String
        let indices: [UInt32]
      }

      private let size: Int
      private let zones: [Zone]

      init(_ layout: ClusterLayout) {
        size = layout.size
        zones = layout.zones.map { Zone(name: $0.name, indices: $0.nodes.map(\.rawValue)) }
      }

      var value: ClusterLayout {
        ClusterLayout(size: size, zones: zones.map { .init(name: $0.name, nodes: $0.indices.map { NodeID($0) }) })
      }
    }

    private let format: Int?
    /// The version of Faultline that made the recording.
    package let version: String
    package let cluster: String
    package let nodes: [String]
    /// The index of the recorded process in the cluster. Clients are numbered after the nodes.
    package let process: Int
    /// The process's random seed.
    package let seed: UInt64
    /// The `raft` section of the node's configuration as YAML, or nil if the process is a client.
    let raft: String?
    /// The layout that the node's control loop maintains; nil if it has no loop.
    let layout: Layout?

    package init(version: String, cluster: String, nodes: [String], process: Int, seed: UInt64, _ program: RaftKV) {
      format = InputRecording.format.current
      self.version = version
      self.cluster = cluster
      self.nodes = nodes
      self.process = process
      self.seed = seed
      raft = program.section.map(RaftSettings.keys(nodes).format.write)?.description
      layout = program.section?.healing.map { Layout(ClusterLayout(of: $0)) }
    }
  }

  package struct Step: Sendable {
    /// What an external policy responded during the step. A replay must not depend on that program, or run it.
    let policyResponses: [PolicyProcesses.Response]
    let input: Input<RaftKV>
    let monotonic: Instant
    let wall: Instant
    /// The digest of all effects that the program produced up to and including this step.
    package let digest: UInt64
  }

  /// Serializes steps into recording blocks.
  package struct Encoder: Sendable {
    private var steps = WireWriter()
    private var effects = Digest()
    private var header: Header?

    package init(_ header: Header) { self.header = header }

    package var digest: UInt64 { effects.words.low }

    /// Adds a response that belongs to the next step.
    package mutating func add(_ response: PolicyProcesses.Response) { steps.write(response) }

    package mutating func add(_ input: Input<RaftKV>, _ context: StepContext, _ done: Effects<RaftKV>) {
      effects.fold(done)
      steps.write(input)
      steps.write(UInt64(bitPattern: context.monotonic.nanoseconds))
      steps.write(UInt64(bitPattern: context.wallReading.nanoseconds))
      steps.write(digest)
    }

    /// Returns the encoded blocks for the steps added since the last call.
    package mutating func takeBlocks() throws -> [UInt8] {
      var blocks = WireWriter()
      if let header = header.take() {
        blocks.write(Frame.wrap(Array(try JSONEncoder().encode(header)), as: "FLIH", level: 0))
      }
      let bytes = exchange(&steps, with: WireWriter()).bytes
      if !bytes.isEmpty { blocks.write(Frame.wrap(bytes, as: "FLIS", level: 0)) }
      return blocks.bytes
    }
  }

  package static let suffix = ".inputs"
  private static let format: StoredFormat = StoredFormat("recording", current: 1)

  package let header: Header
  package private(set) var steps: [Step] = []
  /// The size in bytes of the incomplete last block, if any.
  private(set) var unreadBytes = 0

  /// Returns the prefix of a file that consists of complete blocks, so that files can be concatenated.
  package static func completeBlocks(of bytes: [UInt8]) -> ArraySlice<UInt8> {
    var reader = WireReader(bytes)
    var end = 0
    while (try? reader.string()) != nil { end = reader.position }
    return bytes[..<end]
  }

  /// Parses all recordings in a file, skipping recordings that contain no steps.
  ///
  /// - Throws: `StoredFormat.TooNew`, or `ScenarioError` if the file is corrupt.
  package static func read(_ bytes: [UInt8], file: String) throws -> [InputRecording] {
    var recordings = [InputRecording]()
    var blocks = WireReader(bytes)
    var position = 0
    do {
      while let block = try? blocks.string() {
        if recordings.isEmpty || block.starts(with: "FLIH".utf8) {
          try format.check(frame: block, as: "FLIH", at: file)
          let json = try Frame.unwrap(block, as: "FLIH", limit: block.count)
          try format.check(json: json, at: file)
          recordings.append(InputRecording(header: try JSONDecoder().decode(Header.self, from: Data(json))))
        } else {
          try format.check(frame: block, as: "FLIS", at: file)
          try recordings[recordings.count - 1].add(Frame.unwrap(block, as: "FLIS", limit: block.count))
        }
        position = blocks.position
      }
      // Use the frame's own length field to tell a corrupt block length from a truncated file.
      let rest = Array(bytes[position...].dropFirst(4))
      if let size = Frame.contentSize(of: rest), size <= rest.count - Frame.headerSize {
        throw Frame.FormatError.header
      }
      if !recordings.isEmpty { recordings[recordings.count - 1].unreadBytes = bytes.count - position }
    } catch let error where !(error is StoredFormat.TooNew) {
      throw ScenarioError(
        at: FileLocation(file: file),
        "the block at byte \(position) is corrupt (\(error)); expected the recording of a live node")
    }
    return recordings.filter { !$0.steps.isEmpty }
  }

  private mutating func add(_ bytes: [UInt8]) throws(WireError) {
    var reader = WireReader(bytes)
    func instant() throws(WireError) -> Instant { Instant(nanoseconds: Int64(try reader.word64() & (1 << 62 - 1))) }
    while reader.remaining > 0 {
      steps.append(
        try Step(
          policyResponses: reader.policyResponses(), input: reader.input(), monotonic: instant(), wall: instant(),
          digest: reader.word64()))
    }
  }
}
