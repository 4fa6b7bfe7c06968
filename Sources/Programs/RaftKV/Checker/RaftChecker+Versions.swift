import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking

/// Checks the wire versions of sent messages, and how servers handle messages in unsupported versions.
extension RaftChecker {
  /// Checks that the server rejects a message in an unsupported version. Returns true if the input is such a
  /// message.
  mutating func checkUnsupportedVersion(
    of input: Input<RaftKV>, _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) -> Bool {
    guard case .message(.raft(_, let header), _) = input, header.version > program.wireVersion else { return false }
    checkRejection(of: header, effects, program, step)
    return true
  }

  private mutating func checkRejection(
    of header: WireHeader, _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) {
    versionRefusals += 1
    let changed = !(program.serverStatus == safety.views[step.process].serverStatus)
    let acted = effects.items.withElements { items in
      items.indices.contains { position in
        if case .send(.versionRefused, _, _, _) = items[position] { false } else { true }
      }
    }
    guard changed || acted else { return }
    safety.record(
      RaftInvariant.speaksWhatIsUnderstood, step,
      """
      \(step.name) supports versions up to \(program.wireVersion.rawValue) but acted on a message in version \
      \(header.version.rawValue); it must reject such messages.
      """)
  }

  @inline(__always)
  mutating func checkSentVersion(_ header: WireHeader, _ ownVersion: WireVersion, _ step: Step) {
    // The announced version must not exceed the server's own, and the message's must not exceed the announced one.
    if header.highest > ownVersion || header.version > header.highest {
      reportSentVersion(header, ownVersion, step)
    }
  }

  private mutating func reportSentVersion(_ header: WireHeader, _ ownVersion: WireVersion, _ step: Step) {
    safety.record(
      RaftInvariant.speaksWhatIsUnderstood, step,
      """
      \(step.name) sent a message in version \(header.version.rawValue) and announced versions up to \
      \(header.highest.rawValue), although it supports versions up to \(ownVersion.rawValue).
      """)
  }
}
