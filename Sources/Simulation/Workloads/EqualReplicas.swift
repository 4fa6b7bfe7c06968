import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Workload {
  /// Checks that all servers returned the same results for the final reads.
  ///
  /// A write with an unknown outcome can take effect between two reads. A difference therefore counts only if there
  /// is no such write, or if the first server returned the same result before and after the other was read.
  ///
  /// - Parameter first: the operation number of the first final read to compare.
  package func compareReplicas(in events: [HistoryEvent], from first: UInt64 = RequestID.firstFinal)
    -> HistoryVerdict<String>
  {
    typealias ReadResult = (server: Value, value: Value, from: Instant, until: Instant)
    var responses = [[Value?]: [ReadResult]]()
    var requests = [[Value?]]()
    var open: [UInt64: HistoryEvent] = [:]
    // A failed read counts as missing until a retry succeeds.
    var missing: Set<[Value?]> = []
    for event in events where event.operation >= first {
      guard let invocation = open.updateValue(event, forKey: event.operation) else { continue }
      let read = [invocation["key"], invocation["value"], invocation["server"]]
      guard event.kind == .outcome(.ok) else {
        missing.insert(read)
        continue
      }
      missing.remove(read)
      guard let server = event["server"] ?? invocation["server"] else { continue }
      let request = [invocation["key"], invocation["value"]]
      if responses[request] == nil { requests.append(request) }
      responses[request, default: []].append((server, canonical(event["value"] ?? .null), invocation.at, event.at))
    }
    guard missing.isEmpty else { return .inconclusive("not checked: a final read did not succeed") }
    let servers = Set(responses.values.joined().map(\.server)).count
    guard servers > 1 else {
      return .inconclusive("not checked: the final reads went through fewer than two servers")
    }
    let isSettled = !events.contains { $0.kind == .outcome(.info) }
    var isChanging = false
    for request in requests {
      let all = (responses[request] ?? []).sorted { $0.from < $1.from }
      guard let first = all.first, let last = all.last, let other = all.first(where: { $0.value != first.value })
      else { continue }
      guard isSettled || last.value == first.value && first.until <= other.from && other.until <= last.from else {
        isChanging = true
        continue
      }
      let key = request[0].map { " for key \($0)" } ?? ""
      return .violated(
        "\(first.server) and \(other.server) differ at the end\(key): " + Self.difference(first.value, other.value))
    }
    guard !isChanging else {
      return .inconclusive("the final reads differ, but a write of unknown outcome may have come between them")
    }
    return .passed("\(servers) servers returned the same results")
  }

  private func canonical(_ value: Value) -> Value {
    guard !Set(functions).isDisjoint(with: [.add, .addElement, .broadcast]) else { return value }
    return .set(value.elements.sorted { ($0.integer ?? 0, $0.description) < ($1.integer ?? 0, $1.description) })
  }

  private static func difference(_ first: Value, _ second: Value) -> String {
    if case .set = first {
      let only = [(first, second), (second, first)].map { own, other in
        Value.set(own.elements.filter(Set(own.elements).subtracting(other.elements).contains)).brief
      }
      return "only the first has \(only[0]), and only the second \(only[1])"
    }
    // For a transaction, show only the first micro-operation that differs.
    let pair = zip(first.elements, second.elements).first { $0 != $1 && $0.list != nil }
    return "they returned \((pair?.0 ?? first).brief) and \((pair?.1 ?? second).brief)"
  }
}

extension HistoryEvent {
  fileprivate subscript(name: StaticString) -> Value? {
    fields.first { $0.name == .init(stringLiteral: name) }?.value
  }
}
