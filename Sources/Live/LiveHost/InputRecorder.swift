import FaultlineNode
import FaultlineRaftKVProgram
import FaultlineRecordings
import Foundation

/// Sees every step of a host, on its thread.
package protocol StepRecorder<P>: AnyObject, Sendable {
  associatedtype P: Program

  func add(_ input: Input<P>, _ context: StepContext, _ effects: Effects<P>)
  /// Called before any effect of the added steps leaves the process, so that a kill cannot hide a step that others saw.
  func flush()
}

/// Writes the recording of one incarnation. A node goes on without it if the file is too large or cannot be written.
package final class InputRecorder: StepRecorder, @unchecked Sendable {
  private var encoder: InputRecording.Encoder
  private var file: File?
  private var room: Int
  private let ended: @Sendable (_ reason: String) -> Void
  /// The digest of the last step in the file. It is read on the host's thread, or after the host has stopped.
  package private(set) var digest: UInt64 = 0

  package init(
    _ header: InputRecording.Header, directory: String, name: String, incarnation: UInt64, limit: Int,
    ended: @escaping @Sendable (_ reason: String) -> Void
  ) throws(StorageError) {
    let name = name + String(format: "-%06ld", Int(incarnation)) + InputRecording.suffix
    file = try File(Directory(creating: directory)[name], O_WRONLY | O_CREAT | O_EXCL)
    (encoder, room, self.ended) = (InputRecording.Encoder(header), limit, ended)
  }

  package func add(_ input: Input<RaftKV>, _ context: StepContext, _ effects: Effects<RaftKV>) {
    if file != nil { encoder.add(input, context, effects) }
  }

  package func flush() {
    guard let file else { return }
    do {
      let blocks = try encoder.takeBlocks()
      room -= blocks.count
      guard room >= 0 else { throw StorageError(file.path, "the recording has reached record_limit") }
      try file.append(blocks[...])
      digest = encoder.digest
    } catch {
      self.file = nil
      ended("\(error)")
    }
  }
}
