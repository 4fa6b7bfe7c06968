import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Runs a test. A failed operation means a failed test.
  package static let test = Function("test", of: "tests")
}

/// A workload in which clients repeatedly run a test command, such as `pytest`.
package struct TestRuns: Workload {
  package var name: String { "test" }
  package var functions: [Function] { [.test] }

  package func operation(number: UInt64, choices: Choices) -> Operation { Operation(.test) }

  package func check(_ history: History) -> WorkloadVerdict {
    if let call = history.calls.first(where: { $0.outcome?.kind == .fail }) {
      return .violated(
        Anomaly("test-passes", call, "failed the test of \(call.client)"))
    }
    // The run may have ended during the last test of each client.
    let earlier = Dictionary(grouping: history.calls, by: \.client).values.flatMap { $0.dropLast() }
    guard earlier.allSatisfy(\.isOK) else {
      return .inconclusive("a test did not finish within `workload.timeout`")
    }
    return .passed("the test passed \(HumanFormat.count(UInt64(history.calls.count(where: \.isOK)), "time"))")
  }
}

/// One client runs a test suite once. The tests start faults themselves, and have results instead of a history.
package struct TestSuite: Workload {
  package static let name = "suite"

  package var name: String { Self.name }
  package var functions: [Function] { [] }

  package func operation(number: UInt64, choices: Choices) -> Operation { Operation(.test) }
  package func check(_ history: History) -> WorkloadVerdict { .passed("") }
}
