import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Returns the operation's value unchanged.
  public static let echo = Function("echo", of: "echo")
}

/// Maelstrom's echo workload, in which each response must repeat the string in its request.
package struct Echo: Workload {
  package var name: String { "echo" }
  package var functions: [Function] { [.echo] }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    Operation(.echo, value: .text("please echo \(number)"))
  }

  package func check(_ history: History) -> WorkloadVerdict {
    anomaly(in: history).map { .violated($0) } ?? .results(of: history)
  }

  private func anomaly(in history: History) -> Anomaly? {
    for case (let call, let outcome?) in history.events where outcome.kind == .ok {
      // Maelstrom histories record the entire reply body.
      guard outcome.value?["echo"] ?? outcome.value != call.operation.value else { continue }
      return Anomaly(
        "echo-returns-the-text", call,
        "returned '\(outcome.value ?? .null)' to \(call.client), which had sent '\(call.operation.value ?? .null)'")
    }
    return nil
  }
}
