import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorld

/// A request and the reply to it.
package struct HostedOperation: Sendable {
  package let number: UInt64
  package let request: HostedValue
  package let sentAt: Instant
  package fileprivate(set) var reply: (content: HostedValue, at: Instant)?
}

/// Checks the rules that the user of a `Hosted` program has stated, and that the nodes make no mistakes.
package struct HostedChecker: ProgramChecker {
  package typealias Watched = Hosted

  private var rules: RuleChecker<Hosted>
  /// The requests that expect a reply, in the order in which they were sent.
  package private(set) var operations: [HostedOperation] = []
  private var places: [UInt64: Int] = [:]
  package var violations: [Violation] { rules.violations }
  package var isViolated: Bool { rules.isViolated }

  package init(_ rules: RuleChecker<Hosted>) { self.rules = rules }

  package mutating func observe(
    _ input: Input<Hosted>, effects: borrowing Effects<Hosted>, program: borrowing Hosted, process: Int,
    at now: Instant
  ) {
    if let mistake = program.node.mistake { rules.record("correct-node", process, now, mistake) }
    if case .request(let number, .message(let content, expectsReply: true)) = input {
      places[number.rawValue] = operations.count
      operations.append(HostedOperation(number: number.rawValue, request: content, sentAt: now))
    }
    if !places.isEmpty { takeReplies(effects, now) }
    rules.observe(input, effects: effects, program: program, process: process, at: now)
  }

  private mutating func takeReplies(_ effects: borrowing Effects<Hosted>, _ now: Instant) {
    effects.items.lendEach { effect in
      guard case .reply(let request, .reply(let content)) = effect,
        let place = places.removeValue(forKey: request.rawValue)
      else { return }
      operations[place].reply = (content, now)
    }
  }

  package mutating func finish(at end: Instant) { rules.finish(at: end) }
  package mutating func observeCrash(process: Int, at now: Instant) {
    rules.observeCrash(process: process, at: now)
  }
  package mutating func observeForgetting(process: Int) {}

  package static func run(
    _ simulation: inout Simulation<Hosted, HostedChecker>, until end: Instant, budget: UInt64
  ) -> StopReason {
    simulation.run(until: end, budget: budget)
  }
}
