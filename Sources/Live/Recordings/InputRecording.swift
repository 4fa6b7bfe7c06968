import FaultlineCompression
import FaultlineConfiguration
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaftKVProgram
import Foundation

/// The recorded inputs of a real process, from one start until it exits.
///
/// A file is a sequence of blocks, each a 32-bit length followed by a `Frame`. A recording consists of a header
/// block followed by step blocks. The last block may be incomplete if the process was killed or is still running.
package struct InputRecording: Sendable {
  package struct Header: Codable, Sendable {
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
    let layout: ClusterLayout?

    package init(version: String, cluster: String, nodes: [String], process: Int, seed: UInt64, _ program: RaftKV) {
      self.version = version
      self.cluster = cluster
      self.nodes = nodes
      self.process = process
      self.seed = seed
      raft = program.section.map(RaftSettings.keys(nodes).format.write)?.description
      layout = program.section?.healing.map(ClusterLayout.init)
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
  package static func read(_ bytes: [UInt8], file: String) throws(ScenarioError) -> [InputRecording] {
    var recordings = [InputRecording]()
    var blocks = WireReader(bytes)
    var position = 0
    do {
      while let block = try? blocks.string() {
        if recordings.isEmpty || block.starts(with: "FLIH".utf8) {
          let json = try Frame.unwrap(block, as: "FLIH", limit: block.count)
          recordings.append(InputRecording(header: try JSONDecoder().decode(Header.self, from: Data(json))))
        } else {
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
    } catch {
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
