import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives

extension MachineHost {
  private var clientNumber: Int { index - cluster.nodes }

  /// The timeout of a client's operations during a burst; nil if there is no burst.
  var burstTimeout: Nanoseconds? { faults.burst?.timeout(of: clientNumber) }

  /// Counts an operation of a burst, and returns its server. Returns nil if there is no burst, or if the client
  /// cannot use any of the servers that the burst needs.
  func takeBurstServer(for request: RequestID, among servers: [Int]) -> String? {
    guard let burst = faults.burst else { return nil }
    let action = FaultAction(burst)
    observer.notifications.append(.effect(.burstOperations, of: action))
    let selected = action.sides[0].map(\.index)
    let avoidsSelected = burst.reads && !burst.isReader(clientNumber)
    let targets = servers.filter { selected.contains($0) != avoidsSelected }
    return targets.isEmpty ? nil : cluster.names[targets[Int(avalanche(request.rawValue) % UInt64(targets.count))]]
  }
}
