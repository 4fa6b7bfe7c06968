import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

extension ClientRequest {
  /// Returns the completed requests in a history, in the order in which they were issued.
  static func all(in history: [HistoryEvent], nodes: Int) -> [ClientRequest] {
    var requests: [ClientRequest] = []
    requests.reserveCapacity(history.count / 2)
    let registry = Registry()
    let degraded: StaticText = "degraded"
    for event in history {
      let number = Int(event.operation)
      guard case .outcome(let outcome) = event.kind else {
        let home = registry.owner(of: UInt64(event.fields.first?.value.integer ?? 0), nodes: nodes)
        requests.append(
          ClientRequest(number: number, at: event.at, home: home, node: NodeID(UInt32(event.process))))
        continue
      }
      guard !event.wasPendingAtEnd else { continue }
      let index = requests.indices.partitioningIndex { requests[$0].number >= number }
      requests[index].outcome = outcome != .ok ? .failed : event.fields.last?.name == degraded ? .degraded : .served
      requests[index].time = event.at - requests[index].at
    }
    return requests.filter { $0.outcome != nil }
  }
}
