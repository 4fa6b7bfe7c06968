import FaultlineNode
import FaultlinePolicies
import FaultlineRaftKVProgram
import FaultlineRecordings
import Foundation

/// Records every step of a program that runs on a `RealHost`. Methods are called on the host's step thread.
package protocol StepRecorder<P>: AnyObject, Sendable {
  associatedtype P: Program

  func add(_ input: Input<P>, _ context: StepContext, _ effects: Effects<P>)
  /// Writes the buffered steps to the recording. Called before their effects leave the process, so that killing the
  /// process cannot lose a step that other processes observed.
  func flush()
}

/// Records the inputs of one process to a file for later replay. If the file reaches its size limit or a write
/// fails, recording stops and the process keeps running.
package final class InputRecorder: StepRecorder, @unchecked Sendable {
  private var encoder: InputRecording.Encoder
  private var file: File?
  private var remainingBytes: Int
  private let ended: @Sendable (_ reason: String) -> Void
  /// The digest of all effects up to the last step written to the file. Must be read on the step thread or after
  /// the `RealHost` has stopped.
  package private(set) var digest: UInt64 = 0

  package init(
    _ header: InputRecording.Header, directory: String, name: String, incarnation: UInt64, limit: Int,
    ended: @escaping @Sendable (_ reason: String) -> Void
  ) throws(StorageError) {
    let name = name + String(format: "-%06ld", Int(incarnation)) + InputRecording.suffix
    file = try File(Directory(creating: directory)[name], O_WRONLY | O_CREAT | O_EXCL)
    encoder = InputRecording.Encoder(header)
    remainingBytes = limit
    self.ended = ended
  }

  package func add(_ input: Input<RaftKV>, _ context: StepContext, _ effects: Effects<RaftKV>) {
    if file != nil { encoder.add(input, context, effects) }
  }

  package func add(_ response: PolicyProcesses.Response) {
    if file != nil { encoder.add(response) }
  }

  package func flush() {
    guard let file else { return }
    do {
      let blocks = try encoder.takeBlocks()
      remainingBytes -= blocks.count
      guard remainingBytes >= 0 else { throw StorageError(file.path, "the recording reached record_limit") }
      try file.append(blocks[...])
      digest = encoder.digest
    } catch {
      self.file = nil
      ended("\(error)")
    }
  }
}
