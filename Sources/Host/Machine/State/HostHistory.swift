import FaultlinePrimitives

/// Records what a host and its command have done so far, across all incarnations.
package struct HostHistory {
  /// The time of the host's first start, on its own clock.
  package private(set) var firstStart: Instant?
  package private(set) var hasPower = true
  /// Whether a power loss was ever applied to the host's disk.
  package private(set) var hasLostPower = false
  /// Whether the host was accepting connections at the end of any earlier incarnation.
  package private(set) var hasListened = false

  /// The time of the server's last start, on the simulation clock.
  package private(set) var serverStartedAt = Instant.zero
  /// Whether the server's most recent start happened after the cluster became ready, which makes it a restart.
  package private(set) var hasRestarted = false
  /// Whether the host's command has ever listened on a port or passed a health check.
  package private(set) var hasServed = false
  /// Whether the host's command completed its work.
  package private(set) var hasFinished = false

  package init() {}

  // MARK: The host

  package mutating func powerOn() { hasPower = true }
  package mutating func powerOff() { hasPower = false }

  package mutating func recordStart(at clock: Instant) {
    precondition(hasPower, "a host must be powered on before it starts")
    firstStart = firstStart ?? clock
  }

  package mutating func recordEnd(wasListening: Bool, losesPower: Bool) {
    if wasListening { hasListened = true }
    hasPower = !losesPower
  }

  package mutating func recordPowerLoss() {
    precondition(!hasPower, "the incarnation must end before a power loss is applied to the disk")
    hasLostPower = true
  }

  // MARK: The command

  /// Records a server start. `clusterReadyAt` is nil while the cluster is starting.
  package mutating func recordServerStart(at now: Instant, clusterReadyAt: Instant?) {
    serverStartedAt = now
    hasRestarted = clusterReadyAt.map { now > $0 } ?? false
  }

  package mutating func recordListening() { hasServed = true }

  /// Records a passed health check. A job, which another node waits for, does not count as a server even then.
  package mutating func recordPassedHealthCheck(isJob: Bool) { hasServed = !isJob }

  package mutating func recordFinish() {
    precondition(!hasFinished, "a command that completed its work must not run again")
    hasFinished = true
  }
}
