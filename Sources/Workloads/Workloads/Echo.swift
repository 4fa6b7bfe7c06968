import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Returns its value.
  public static let echo = Function("echo", of: "echo")
}

/// Each answer is the text of its request. This is the first of Maelstrom's workloads.
package struct Echo: Workload {
  package var name: String { "echo" }
  package var functions: [Function] { [.echo] }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    Operation(.echo, value: .text("please echo \(number)"))
  }

  package func anomaly(in history: History) -> Anomaly? {
    for case (let call, let outcome?) in history.events where outcome.kind == .ok {
      guard outcome.value != call.operation.value else { continue }
      return Anomaly(
        "echo-returns-the-text", call,
        "returned '\(outcome.value ?? .null)' to \(call.client), which had sent '\(call.operation.value ?? .null)'")
    }
    return nil
  }
}
