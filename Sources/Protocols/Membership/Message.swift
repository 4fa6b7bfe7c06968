import FaultlinePrimitives

extension Membership {
  /// A SWIM ping, ack or ping-req. Every message names the initiator and the target of its probe, so that proxies
  /// are stateless.
  public struct Message: Hashable, Sendable {
    public enum Form: UInt8, Hashable, Sendable, CaseIterable {
      case ping, ack
      /// A request that the receiver ping the target on the initiator's behalf (ping-req in the SWIM paper).
      case pingRequest
    }

    public let form: Form
    /// The sequence number of the protocol period in which the initiator started the probe.
    public let sequence: UInt32
    /// The member that started the probe.
    public let initiator: NodeID
    /// The member that is probed.
    public let target: NodeID
    /// The piggybacked membership updates (SWIM section 4.1), at most 255.
    public let updates: [Update]

    public init(_ form: Form, sequence: UInt32, initiator: NodeID, target: NodeID, updates: [Update] = []) {
      self.form = form
      self.sequence = sequence
      self.initiator = initiator
      self.target = target
      self.updates = updates
    }
  }
}
