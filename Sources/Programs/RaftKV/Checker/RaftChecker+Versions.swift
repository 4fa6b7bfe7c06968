import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// Checks the versions in which servers send messages, and what they do with messages in a version that they do not
/// support.
extension RaftChecker {
  /// Whether the input is a message in a version that the server does not support. The server may only reject it.
  mutating func checkUnderstanding(
    of input: Input<RaftKV>, _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) -> Bool {
    guard case .message(.raft(_, let header), _) = input, header.version > program.wireVersion else { return false }
    checkRefusal(of: header, effects, program, step)
    return true
  }

  private mutating func checkRefusal(
    of header: WireHeader, _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) {
    versionRefusals += 1
    let changed = !(program.serverStatus == views[step.process].serverStatus)
    let acted = effects.items.withElements { items in
      items.indices.contains { position in
        if case .send(.versionRefused, _, _, _) = items[position] { false } else { true }
      }
    }
    guard changed || acted else { return }
    record(
      RaftInvariant.speaksWhatIsUnderstood, step,
      """
      \(step.name) supports versions up to \(program.wireVersion.rawValue) but acted on a message in version \
      \(header.version.rawValue); it should reject such messages.
      """)
  }

  @inline(__always)
  mutating func checkWriting(_ header: WireHeader, _ spoken: WireVersion, _ step: Step) {
    // Neither the announced version may exceed the server's own, nor the message's version the announced one.
    if header.highest > spoken || header.version > header.highest { recordWriting(header, spoken, step) }
  }

  private mutating func recordWriting(_ header: WireHeader, _ spoken: WireVersion, _ step: Step) {
    record(
      RaftInvariant.speaksWhatIsUnderstood, step,
      """
      \(step.name) sent a message in version \(header.version.rawValue) and announced versions up to \
      \(header.highest.rawValue), although it supports versions up to \(spoken.rawValue).
      """)
  }
}
