import FaultlineNode
import FaultlinePrimitives

/// The operating system of the hosts, for programs whose messages are the packets of a transport protocol.
///
/// With one, the crash of a process leaves its host running: unsynced writes survive, and peers learn that their
/// connections are gone. Only a loss of power does neither. The simulation's own streams are never reset. Instead, a packet
/// that a stream loses is returned to its sender as `undelivered`, which then resets the packet's connection.
package protocol OperatingSystem<Message>: AnyObject, Sendable {
  associatedtype Message

  /// A process has ended. Returns the packets with which its host closes the connections.
  func end(process: Int, losesPower: Bool) -> [(message: Message, to: Endpoint)]
  /// Returns the host's answer to a packet for a process that is down; nil if there is none.
  func refusal(of message: Message, by process: Int) -> Message?
  func setDisk(of process: Int, isFull: Bool)
  /// Returns the system calls since the last call, if the log is to have them.
  func takeCalls(of process: Int) -> [String]
}

extension Simulation {
  /// A stream has lost a message.
  @usableFromInline mutating func resetStream(of delivery: Delivery<P.Message>) {
    guard plan.system != nil else { return reset(Int(delivery.link), .reset) }
    schedule(
      .undelivered(delivery.message, to: processes[Int(delivery.to)].endpoint), for: Int(delivery.from), at: now)
  }

  /// A message has reached a process that is down.
  @usableFromInline mutating func refuse(_ delivery: Delivery<P.Message>) {
    let (number, target) = (Int(delivery.link), Int(delivery.to))
    drop(.processDown)
    if links.links[number].profile.transport == .stream { reset(number, .processDown) }
    guard let answer = plan.system?.refusal(of: delivery.message, by: target) else { return }
    transmit(answer, from: target, to: processes[Int(delivery.from)].endpoint, mark: answer.mark, nil)
  }
}
