import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Puts its value, an integer, into the queue.
  public static let enqueue = Function("enqueue", of: "queue")
  /// Takes an element out of the queue and returns it; `null` if there is none.
  public static let dequeue = Function("dequeue", of: "queue")
  /// Takes all elements out of the queue, and returns them as a list.
  public static let drain = Function("drain", of: "queue")
}

/// Clients put elements into one queue, and take them out. The order is not checked.
package struct Queue: Workload {
  /// Each element is delivered at most once, so a `dequeue` of unknown outcome may have taken one.
  static let exact = Queue(name: "queue", isAtLeastOnce: false)
  /// Each element is delivered at least once, as in Jepsen's checker of this name.
  static let total = Queue(name: "total-queue", isAtLeastOnce: true)

  package let name: String
  package let isAtLeastOnce: Bool

  package var functions: [Function] { [.enqueue, .dequeue, .drain] }
  package var needsFinalReads: Bool { true }
  package var hasPlainReads: Bool { false }

  package func finalReads(after operations: UInt64) -> [Operation] { [Operation(.drain)] }

  /// Enqueues are more frequent, so that faults find elements to lose.
  package func operation(number: UInt64, choices: Choices) -> Operation {
    choices.draw(for: number, 0, below: 5) < 3
      ? Operation(.enqueue, value: .integer(Int64(number))) : Operation(.dequeue)
  }

  package var probedFunctions: [Function] { [.enqueue, .dequeue] }

  /// A broker delivers an unacknowledged element again only after a timeout.
  package func missingData(in history: History) -> Anomaly? {
    guard isAtLeastOnce, case .violated(let anomaly) = check(history) else { return nil }
    return anomaly.invariant == "no-element-is-lost" ? anomaly : nil
  }

  package func check(_ history: History) -> WorkloadVerdict {
    // The elements form a multiset, since Jepsen's tests may enqueue a value again.
    var attempts = [Value: Int]()
    var deliveries = [Value: [Call]]()
    for (call, outcome) in history.events {
      let function = call.operation.function
      if function == .enqueue, outcome == nil, call.outcome?.kind != .fail {
        attempts[call.operation.value ?? .null, default: 0] += 1
      }
      guard function != .enqueue, outcome?.kind == .ok, let value = outcome?.value, value != .null else { continue }
      for element in function == .drain ? value.elements : [value] {
        guard let count = attempts[element] else {
          return .violated(
            Anomaly("nothing-invented", call, "returned the element \(element), which nobody has enqueued"))
        }
        if !isAtLeastOnce, let earlier = deliveries[element], earlier.count >= count {
          return .violated(
            Anomaly(
              "no-element-is-duplicated", call, "returned a duplicate of the element \(element)", besides: earlier))
        }
        deliveries[element, default: []].append(call)
      }
    }
    let delivered = "\(HumanFormat.count(UInt64(deliveries.count), "element")) delivered"
    let takes = history.calls.filter { $0.operation.function != .enqueue }
    // Jepsen's tests of a total queue may end with dequeues instead, and its checker `queue` needs no drain.
    let ending = history.isNumbered || !isAtLeastOnce ? nil : takes.last
    guard let drain = takes.last(where: { $0.operation.function == .drain && $0.isOK }) ?? ending else {
      guard history.isNumbered || deliveries.isEmpty else {
        return .held("\(delivered); without a drain, no loss shows")
      }
      return .inconclusive("not checked for lost elements: no drain has succeeded")
    }
    var left = deliveries.mapValues(\.count)
    let lost = history.calls.filter { call in
      guard call.operation.function == .enqueue, call.isOK, call.end < drain.call else { return false }
      left[call.operation.value ?? .null, default: 0] -= 1
      return left[call.operation.value ?? .null, default: 0] < 0
    }
    guard let first = lost.first else {
      return deliveries.isEmpty ? .inconclusive("not checked: no element was delivered") : .held(delivered)
    }
    let unknown = takes.filter { $0.end == .max && (!isAtLeastOnce || $0.operation.function == .drain) }
    guard !unknown.contains(where: { $0.operation.function == .drain }) else {
      return .inconclusive(
        "\(HumanFormat.count(UInt64(lost.count), "element")) may have been taken by a drain of unknown outcome")
    }
    guard lost.count > unknown.count else {
      return .held("\(delivered); dequeues of unknown outcome explain \(lost.count) more")
    }
    let excuse = unknown.isEmpty ? "" : ", and only \(unknown.count) dequeues have an unknown outcome"
    let count = HumanFormat.count(UInt64(lost.count), "acknowledged element")
    let words = "never delivered \(count), such as \(first.operation.value ?? .null)\(excuse)"
    return .violated(Anomaly("no-element-is-lost", drain, words, besides: [first]))
  }
}
