import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios

/// A request and the reply to it.
package struct HostedOperation: Sendable {
  package let number: UInt64
  package let request: HostedValue
  package let sentAt: Instant
  package fileprivate(set) var reply: (content: HostedValue, at: Instant)?
}

/// Checks the user-defined rules of a `Hosted` program, and reports API usage errors by its nodes.
package struct HostedChecker: ProgramChecker {
  package typealias Watched = Hosted

  private var rules: RuleChecker<Hosted>
  /// The requests that expect a reply, in the order in which they were sent.
  package private(set) var operations: [HostedOperation] = []
  private var pendingIndices: [UInt64: Int] = [:]
  package var violations: [Violation] { rules.violations }
  package var isViolated: Bool { rules.isViolated }

  package init(_ rules: RuleChecker<Hosted>) { self.rules = rules }

  package mutating func observe(
    _ input: Input<Hosted>, effects: borrowing Effects<Hosted>, program: borrowing Hosted, process: Int,
    at now: Instant
  ) {
    if let usageError = program.node.usageError { rules.record("correct-node", process, now, usageError) }
    if case .request(let number, .message(let content, expectsReply: true)) = input {
      pendingIndices[number.rawValue] = operations.count
      operations.append(HostedOperation(number: number.rawValue, request: content, sentAt: now))
    }
    if !pendingIndices.isEmpty { takeReplies(effects, now) }
    rules.observe(input, effects: effects, program: program, process: process, at: now)
  }

  private mutating func takeReplies(_ effects: borrowing Effects<Hosted>, _ now: Instant) {
    effects.items.forEachBorrowed { effect in
      guard case .reply(let request, .reply(let content)) = effect,
        let index = pendingIndices.removeValue(forKey: request.rawValue)
      else { return }
      operations[index].reply = (content, now)
    }
  }

  package mutating func finish(at end: Instant) { rules.finish(at: end) }
  package mutating func observeCrash(process: Int, at now: Instant) {
    rules.observeCrash(process: process, at: now)
  }
  package mutating func observeDataLoss(process: Int) {}

  package static func run(
    _ simulation: inout Simulation<Hosted, HostedChecker>, until end: Instant, budget: UInt64
  ) -> StopReason {
    simulation.run(until: end, budget: budget)
  }
}
