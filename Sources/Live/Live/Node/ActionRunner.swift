#if Live
import FaultlineControlLoop
import FaultlineHealing
import FaultlineLiveHost
import FaultlinePrimitives
import FaultlineSystem
import Foundation
import Synchronization

/// Runs a node's `actions` in the background. An exit status is only logged, because the loop checks the effect.
final class ActionRunner: Sendable {
  private let config: NodeConfiguration
  private let healing: ClusterHealingSettings
  /// The earliest time for the next renewal. The loop repeats its request in each cycle until it sees the result.
  private let nextRenewal = Mutex(Instant.zero)

  init(_ config: NodeConfiguration, _ healing: ClusterHealingSettings) {
    self.config = config
    self.healing = healing
  }

  func restart(_ node: NodeID) {
    Thread.detachNewThread { [self] in run(.restart, on: config.access.members[node.index].name) }
  }

  func renewIdentity() {
    let isDue = nextRenewal.withLock { next in
      guard next <= .monotonic else { return false }
      next = .never
      return true
    }
    guard isDue else { return }
    Thread.detachNewThread { [self] in
      run(.renewIdentity, on: config.name)
      nextRenewal.withLock { $0 = .monotonic + healing.cooldown }
    }
  }

  private func run(_ remediation: Remediation, on node: String) {
    func fail(_ reason: String) {
      log("action_failed", ["action": remediation.word, "subject": node, "reason": reason])
    }
    guard healing.loop.remediations.contains(remediation), let command = config.actions.command(for: remediation)
    else { return }
    log("action_started", ["action": remediation.word, "subject": node])
    do {
      try closeDescriptorsOnExec()
      let process = try ChildProcess(command + [node])
      process.closeInput()
      let status = process.wait(within: healing.loop.actionLimit.seconds).status
      if status != 0 { fail(status.map { "it exited with status \($0)" } ?? "it timed out or was killed") }
    } catch { fail("\(error)") }
  }
}
#endif
