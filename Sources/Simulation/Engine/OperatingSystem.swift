import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage

/// The operating system of the hosts, for programs whose messages are the packets of a transport protocol.
///
/// With an operating system, a process crash leaves the host running: unsynced writes survive, and peers are
/// notified that their connections closed. A power loss gives neither guarantee. Simulated stream links are never
/// reset. Instead, a lost packet is returned as `undelivered` to its sender, which then resets the packet's
/// connection.
package protocol OperatingSystem<Message>: AnyObject, Sendable {
  associatedtype Message

  /// Handles a process's termination. Returns the packets that its host sends to close its connections.
  func end(process: Int, losesPower: Bool) -> [(message: Message, to: Endpoint)]
  /// Returns the host's response, if any, to a packet addressed to a process that is down.
  func refusal(of message: Message, by process: Int) -> Message?
  /// Returns and clears the process's system call log, which is empty unless call logging is enabled.
  func takeCalls(of process: Int) -> [String]
  /// Applies a change in a host's fault state. Returns true if the caller must wake the process, which it does by
  /// firing the process's highest-numbered timer.
  func update(_ process: Int, to state: HostState) -> Bool
  func takeNotifications(of process: Int) -> [SystemNotification]
  func service(of process: Int) -> ServerPhase
  /// Returns the most recent command or readiness check error as a sentence fragment, or nil if there was none.
  func lastError(of process: Int) -> String?
  /// Returns the text that a node's running server last reported for a value, such as its term.
  func value(_ name: String, of process: Int) -> String?
  /// Returns whether a node is expected to catch up with the others, and has not done so since the last fault.
  func isLagging(_ process: Int) -> Bool

  /// Called when a sync completes on disk. The process is notified separately through an input.
  func endSync(_ token: WriteToken, of process: Int, _ outcome: SyncOutcome)
  /// Applies a power loss to a terminated process's files. Returns the lost changes.
  ///
  /// - Parameter time: the host's monotonic time.
  func losePower(of process: Int, keeping survival: Survival, at time: Instant) -> [LostChange]
  /// Schedules corruption of the process's files for its next start.
  func damage(_ process: Int, _ damage: Damage, seed: UInt64, by fault: Int)

  /// Starts counting the events that match a trigger. The process that fires the trigger is halted until its next
  /// step.
  func watch(_ trigger: FaultTrigger, for occurrence: UInt32)
  func unwatch(_ occurrence: UInt32)
  /// Suspends the thread that fired a trigger. Returns false if there is no such thread.
  func holdThread(of process: Int) -> Bool
}

/// A notification from the operating system about a real program's last step.
package enum SystemNotification: Hashable, Sendable {
  /// The trigger of the given fault occurrence fired.
  case reached(UInt32)
  case callFailed
  /// A fault on connections has had an effect.
  case effect(FaultRecord.Effect, of: FaultAction)
  /// The program encountered corruption caused by the fault with the given index.
  case damaged(by: Int)
  /// A command issued by an operator action finished. The integer identifies the action's fault occurrence.
  case finished(UInt32, failure: String?)
  /// A server was killed because it did not stop within its grace period.
  case killed
  /// The process with the given index must be woken up, because it is now allowed to start or has other work to do.
  case wakes(Int)
  case clusterIsReady
}

/// The state of the server on a host.
package enum ServerPhase: Sendable {
  case starting, ready, stopping, stopped
}

extension Simulation {
  @usableFromInline func endRealSync(_ token: WriteToken, of index: Int, _ outcome: SyncOutcome) {
    // The simulator cannot tell whether a majority holds the same data, so the disk budget prevents every lost
    // sync.
    let isLossPrevented = outcome == .lost && plan.diskBudget == .recoverable
    plan.system?.endSync(token, of: index, isLossPrevented ? .written : outcome)
  }

  /// Resets the affected connection after a stream lost a message.
  @usableFromInline mutating func resetStream(of delivery: Delivery<P.Message>) {
    guard plan.system != nil else { return reset(Int(delivery.link), .reset) }
    schedule(
      .undelivered(delivery.message, to: processes[Int(delivery.to)].endpoint), for: Int(delivery.from), at: now)
  }

  /// Drops a message addressed to a process that is down, and refuses the connection.
  @usableFromInline mutating func refuse(_ delivery: Delivery<P.Message>) {
    let number = Int(delivery.link)
    let target = Int(delivery.to)
    drop(.processDown)
    if links.links[number].profile.transport == .stream { reset(number, .processDown) }
    guard let response = plan.system?.refusal(of: delivery.message, by: target) else { return }
    transmit(
      response, from: target, to: processes[Int(delivery.from)].endpoint, fingerprint: response.fingerprint, nil)
  }
}
