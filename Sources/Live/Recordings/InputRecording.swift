import FaultlineCompression
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import Foundation

/// The inputs of one incarnation of a real process.
///
/// A file is a sequence of blocks, each a 32-bit length and a `Frame`. A block with a header begins a recording, and blocks
/// with steps follow. The last block may be incomplete, because the process was killed or still runs.
package struct InputRecording: Sendable {
  package struct Header: Codable, Sendable {
    package let version: String
    package let cluster: String
    package let nodes: [String]
    /// The index of the process. Clients follow the nodes.
    package let process: Int
    /// The seed of its random choices.
    package let seed: UInt64
    /// A node's `raft` section as YAML; nil for a client.
    let raft: String?

    package init(version: String, cluster: String, nodes: [String], process: Int, seed: UInt64, _ program: RaftKV) {
      self.version = version
      self.cluster = cluster
      self.nodes = nodes
      self.process = process
      self.seed = seed
      raft = program.section.map(RaftSettings.keys(nodes).format.write)
    }
  }

  package struct Step: Sendable {
    let input: Input<RaftKV>
    let monotonic: Instant
    let wall: Instant
    /// The digest of all effects so far, including those of this step.
    package let digest: UInt64
  }

  /// Makes the blocks of a recording.
  package struct Encoder: Sendable {
    private var steps = WireWriter()
    private var effects = Digest()
    private var header: Header?

    package init(_ header: Header) { self.header = header }

    package var digest: UInt64 { effects.words.low }

    package mutating func add(_ input: Input<RaftKV>, _ context: StepContext, _ done: Effects<RaftKV>) {
      effects.fold(done)
      steps.write(input)
      steps.write(UInt64(bitPattern: context.monotonic.nanoseconds))
      steps.write(UInt64(bitPattern: context.shownWall.nanoseconds))
      steps.write(digest)
    }

    /// The bytes to append to the file for the steps since the last call.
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
  /// The size of an incomplete last block.
  private(set) var unreadBytes = 0

  /// The part of a file that consists of whole blocks. Another file can be appended to it.
  package static func wholeBlocks(of bytes: [UInt8]) -> ArraySlice<UInt8> {
    var reader = WireReader(bytes)
    var end = 0
    while (try? reader.string()) != nil { end = reader.position }
    return bytes[..<end]
  }

  /// Reads all recordings of a file that have at least one step.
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
      // A damaged length must not pass for an incomplete end. The frame after it has the length too.
      let rest = Array(bytes[position...].dropFirst(4))
      if let size = Frame.contentSize(of: rest), size <= rest.count - Frame.headerSize { throw Frame.Fault.header }
      if !recordings.isEmpty { recordings[recordings.count - 1].unreadBytes = bytes.count - position }
    } catch {
      throw ScenarioError(
        at: Place(file: file),
        "the block at byte \(position) is damaged (\(error)); expected the recording of a live node")
    }
    return recordings.filter { !$0.steps.isEmpty }
  }

  private mutating func add(_ bytes: [UInt8]) throws(WireError) {
    var reader = WireReader(bytes)
    func instant() throws(WireError) -> Instant { Instant(nanoseconds: Int64(try reader.word64() & (1 << 62 - 1))) }
    while reader.remaining > 0 {
      steps.append(try Step(input: reader.input(), monotonic: instant(), wall: instant(), digest: reader.word64()))
    }
  }
}
