import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Workload {
  /// Checks that all servers have given the same answers to the final reads.
  ///
  /// A write of unknown outcome can take effect between two of them. So a difference counts only if there is no such write, or if the
  /// first server has answered the same before and after the other one.
  ///
  /// - Parameter first: the number of the first final read that counts.
  package func compareReplicas(in events: [HistoryEvent], from first: UInt64 = RequestID.firstFinal)
    -> HistoryVerdict<String>
  {
    typealias Answer = (server: Value, value: Value, from: Instant, until: Instant)
    var answers = [[Value?]: [Answer]]()
    var requests = [[Value?]]()
    var open: [UInt64: HistoryEvent] = [:]
    // A read that has failed counts as missing until it is repeated with success.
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
      if answers[request] == nil { requests.append(request) }
      answers[request, default: []].append((server, canonical(event["value"] ?? .null), invocation.at, event.at))
    }
    guard missing.isEmpty else { return .inconclusive("not checked: a final read did not succeed") }
    let servers = Set(answers.values.joined().map(\.server)).count
    guard servers > 1 else {
      return .inconclusive("not checked: the final reads went through fewer than two servers")
    }
    let isSettled = !events.contains { $0.kind == .outcome(.info) }
    var isChanging = false
    for request in requests {
      let all = (answers[request] ?? []).sorted { $0.from < $1.from }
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
    return .held("\(servers) servers gave the same answers")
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
    // Of a transaction, one step is enough.
    let step = zip(first.elements, second.elements).first { $0 != $1 && $0.list != nil }
    return "they returned \((step?.0 ?? first).brief) and \((step?.1 ?? second).brief)"
  }
}

extension HistoryEvent {
  fileprivate subscript(name: StaticString) -> Value? {
    fields.first { $0.name == .init(stringLiteral: name) }?.value
  }
}
