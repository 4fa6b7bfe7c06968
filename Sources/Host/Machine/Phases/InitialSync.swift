import FaultlinePrimitives
import FaultlineRuntime

/// Makes everything that a node has written durable, once, at `Scenario.syncAt`.
final class InitialSync: HostTask {
  private let delay: Nanoseconds
  /// Unknown until the cluster is ready, because the times of a scenario count from then.
  private(set) var deadline = Instant.never

  init(at time: Instant) { delay = time - .zero }

  func advance(on host: HostContext) -> Bool {
    if deadline == .never, host.lifecycle.isReady { deadline = host.clock + delay }
    guard host.clock >= deadline else { return true }
    host.disk?.syncAll()
    return false
  }
}
