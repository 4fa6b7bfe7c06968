import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage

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
  /// Returns the system calls since the last call, if the log is to have them.
  func takeCalls(of process: Int) -> [String]
  /// The faults that act on a host have changed. Returns whether the process has something to do because of that, for which it then
  /// gets its last timer.
  func update(_ process: Int, to state: HostState) -> Bool
  func takeNews(of process: Int) -> [SystemNews]
  func service(of process: Int) -> Service
  /// What has last gone wrong with a command or a check of readiness, as a clause; nil if nothing has.
  func lastError(of process: Int) -> String?
  /// Changes all further random numbers of the programs.
  func reseed(_ seed: UInt64)

  /// A sync has reached the disk. The process learns of it by an input.
  func endSync(_ token: WriteToken, of process: Int, _ outcome: SyncOutcome)
  /// Changes the files of a process that has ended. Returns a sentence for each loss.
  ///
  /// - Parameter time: on the host's monotonic clock.
  func losePower(of process: Int, keeping survival: Survival, at time: Instant) -> [String]
  /// Changes the files when the process next starts.
  func damage(_ process: Int, _ damage: Damage, seed: UInt64, by fault: Int)

  /// Counts the events of a place from now on, and halts the process that reaches it until its next step.
  func watch(_ place: FaultPlace, for occurrence: UInt32)
  func unwatch(_ occurrence: UInt32)
  /// Keeps the thread at which the process has halted from going on. Returns false if there is none.
  func holdThread(of process: Int) -> Bool
}

/// What a real program has met in a step.
package enum SystemNews: Hashable, Sendable {
  /// The place of the occurrence of a fault with this number.
  case reached(UInt32)
  case callFailed
  /// Damage by the fault with this index.
  case damaged(by: Int)
  /// The order of the action with this number has ended.
  case finished(UInt32, failure: String?)
  /// A server has not stopped in time.
  case killed
  /// The process with this index may start, or has something else to do.
  case wakes(Int)
  case clusterIsReady
  /// All faults are to end, and none is to begin for this time.
  case stopsFaults(for: Nanoseconds)
  /// The run is to go on for at least this time.
  case needsTime(Nanoseconds)
}

/// The state of the server on a host.
package enum Service: Sendable {
  case starting, ready, stopping, stopped
}

extension Simulation {
  @usableFromInline func endRealSync(_ token: WriteToken, of index: Int, _ outcome: SyncOutcome) {
    // Nothing shows whether a majority has the same data, so the budget spares all of it.
    let isSpared = outcome == .lost && plan.diskBudget == .recoverable
    plan.system?.endSync(token, of: index, isSpared ? .written : outcome)
  }

  /// A stream has lost a message.
  @usableFromInline mutating func resetStream(of delivery: Delivery<P.Message>) {
    guard plan.system != nil else { return reset(Int(delivery.link), .reset) }
    schedule(
      .undelivered(delivery.message, to: processes[Int(delivery.to)].endpoint), for: Int(delivery.from), at: now)
  }

  /// A message has reached a process that is down.
  @usableFromInline mutating func refuse(_ delivery: Delivery<P.Message>) {
    let number = Int(delivery.link)
    let target = Int(delivery.to)
    drop(.processDown)
    if links.links[number].profile.transport == .stream { reset(number, .processDown) }
    guard let answer = plan.system?.refusal(of: delivery.message, by: target) else { return }
    transmit(answer, from: target, to: processes[Int(delivery.from)].endpoint, mark: answer.mark, nil)
  }
}
