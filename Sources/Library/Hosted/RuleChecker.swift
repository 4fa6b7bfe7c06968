import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Checks user-defined rules over all nodes of a cluster.
@usableFromInline package struct RuleChecker<Watched: Program>: Checker {
  package struct Rule: Sendable {
    let name: StaticText
    /// The period in which the rule must hold at least once; nil if it must hold after every event.
    let period: ClosedRange<Instant>?
    /// The rule's predicate, which receives the nodes that are up.
    let holds: @Sendable ([Watched]) -> Bool

    package init(
      _ name: StaticText, within period: ClosedRange<Instant>?, holds: @escaping @Sendable ([Watched]) -> Bool
    ) {
      self.name = name
      self.period = period
      self.holds = holds
    }
  }

  /// The latest state of each node; nil for nodes that are down.
  private var nodes: [Watched?]
  /// The active rules. An `eventually` rule is removed once it is satisfied.
  private var rules: [Rule] { didSet { hasRules = !rules.isEmpty } }
  @usableFromInline var hasRules: Bool
  @usableFromInline package private(set) var violations: [Violation] = []
  @inlinable package var isViolated: Bool { !violations.isEmpty }

  package init(nodes: Int, _ rules: [Rule]) {
    self.nodes = Array(repeating: nil, count: nodes)
    self.rules = rules
    hasRules = !rules.isEmpty
  }

  @inlinable
  package mutating func observe(
    _ input: Input<Watched>, effects: borrowing Effects<Watched>, program: borrowing Watched, process: Int,
    at now: Instant
  ) {
    if hasRules { check(copy program, process, now) }
  }

  @usableFromInline mutating func check(_ program: Watched, _ process: Int, _ now: Instant) {
    // Skip clients, whose indices follow those of the nodes.
    guard process < nodes.count else { return }
    nodes[process] = program
    for rule in rules where rule.period == nil && !rule.holds(nodes.compactMap { $0 }) {
      record(rule.name, process, now, Self.failure)
    }
    checkOpenRules(at: now, process)
  }

  private static var failure: String { "the rule was not satisfied after this event" }

  private mutating func checkOpenRules(at now: Instant, _ process: Int) {
    guard rules.contains(where: { now >= $0.period?.lowerBound ?? .never }) else { return }
    let up = nodes.compactMap { $0 }
    // A rule that holds for only some of the nodes proves nothing.
    let areAllUp = up.count == nodes.count
    rules = rules.filter { rule in
      guard let period = rule.period, now >= period.lowerBound else { return true }
      if areAllUp, rule.holds(up) { return false }
      guard now >= period.upperBound else { return true }
      record(rule.name, process, now, areAllUp ? Self.failure : "some nodes are down")
      return false
    }
  }

  /// Reports each unsatisfied `eventually` rule as a violation, even if the run ended before its deadline.
  package mutating func finish(at end: Instant) {
    guard violations.isEmpty else { return }
    checkOpenRules(at: end, 0)
    for rule in rules where rule.period != nil {
      record(rule.name, 0, end, "the rule was never satisfied before the run ended")
    }
  }

  @usableFromInline package mutating func observeCrash(process: Int, at now: Instant) {
    if process < nodes.count { nodes[process] = nil }
  }
  @usableFromInline package mutating func observeDataLoss(process: Int) {}

  mutating func record(_ rule: StaticText, _ process: Int, _ now: Instant, _ detail: String) {
    guard violations.count < Violation.maxRecorded else { return }
    violations.append(Violation(invariant: rule, at: now, process: process, detail: detail))
  }
}
