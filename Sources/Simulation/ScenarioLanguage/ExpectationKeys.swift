import FaultlineConfiguration
import FaultlineHistories
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

/// The parameters of an expectation.
package struct ExpectationParameters {
  var within = Nanoseconds.zero
  var operations = Scenario.Operations.all
  var kinds: [String] = []
  var budget = Scenario.defaultSearchBudget
  var command: EventualCheck.Command?
  var node: String?
  var converging: String?
  var work: [String] = []
  var grace = Scenario.defaultGrace
  var members: [String] = []

  /// What `converges` names in programs that report no values.
  static let state = "state"

  private static let within = Key("within", \Self.within, .positiveDuration, "The time limit.").required
  static let operations = Key("of", \Self.operations, .word, "The client operations to check.").written {
    $0.operations != .all
  }

  /// The expectations that take parameters, with their descriptions.
  static let maps: [(name: String, explanation: String, keys: Section<ExpectationParameters>)] = [
    (
      "linearizable", "Checks that client operations are linearizable, with a custom limit on search steps.",
      Section("Settings for the linearizability check.", Self()) {
        Key(
          "budget", \.budget, .integer(1...1_000_000_000_000),
          "The maximum number of search steps before the linearizability check gives up."
        ).required
      }
    ),
    (
      "recovers", "Checks that the system serves as it does without faults, within a time limit.",
      Section("Settings for this check. The time limit counts from the end of the last fault.", Self()) {
        within
        operations
        Key("during", \.kinds, .kinds, "The kinds of faults from which a mesh must recover while they last.")
          .written { !$0.kinds.isEmpty }.otherwise("none")
      }
    ),
    (
      "eventually", "Checks that a condition holds within a time limit after the faults.",
      Section("Settings for this check. It needs either `command` or `converges`.", Self()) {
        Key("command", \.command, .command, "A shell string or an argument list that must exit with code 0.")
        Key("node", \.node, .text, "The node that runs the command.").otherwise("the first node")
        Key(
          "converges", \.converging, .text, "What all nodes must reach: `state`, or a number that servers report.")
        Key("work", \.work, .valueNames, "The values that must not keep changing without progress, such as `term`.")
          .written { !$0.work.isEmpty }.otherwise("none")
        within
      } check: { _, fields throws(ScenarioError) in
        let (condition, _) = try fields.exactlyOne(of: ["command", "converges"])
        _ = try fields.exactlyOne(of: [condition, condition == "command" ? "work" : "node"])
      }
    ),
    (
      "available", "Checks that clients are served whenever a majority is up and connected, with custom settings.",
      Section("Settings for this check. The grace period restarts whenever a fault begins or ends.", Self()) {
        Key(
          "grace", \.grace, .positiveDuration, "How long an outage may last while a majority is up and connected.")
        Key("members", \.members, .members, "The intended members, for a program that does not report them.")
          .written { !$0.members.isEmpty }.otherwise("the servers that clients use, and their peers")
      }
    ),
    (
      "redundancy",
      "Checks that the configured number of intact voters runs again within a time limit after a loss.",
      Section("Settings for this check. The time limit counts only while a repair is possible.", Self()) { within }
    ),
  ]

  /// The expectations that are written as a single keyword.
  static let words: [(name: String, explanation: String, expectation: Scenario.Expectation)] =
    [
      ("safety", "Checks that no invariant of the program is violated.", .safety),
      (
        "linearizable", "Checks that client operations are linearizable.",
        .linearizable(budget: Scenario.defaultSearchBudget)
      ),
      ("read_your_writes", "Checks that a client's read reflects all its completed writes.", .readYourWrites),
      (
        "monotonic_reads", "Checks that a client never reads an older state than it has read before.",
        .monotonicReads
      ),
      (
        "monotonic_writes", "Checks that a client's writes take effect in the order in which it issued them.",
        .monotonicWrites
      ),
      ("committed_reads", "Checks that every read, even a stale one, returns a committed state.", .committedReads),
      ("equal_replicas", "Checks that all servers return the same responses to the final reads.", .equalReplicas),
      ("no_leaks", "Checks that no server's connections, descriptors or threads grow with each fault.", .noLeaks),
      ("no_harm", "Checks that the control loop does not make the service clearly worse.", .noHarm),
      (
        "available", "Checks that clients are served whenever a majority of the members is up and connected.",
        .available(grace: Scenario.defaultGrace)
      ),
    ]
    + IsolationModel.all.map {
      (
        IsolationCriterion.model($0).name, "Checks that transactions satisfy the isolation model \($0.name).",
        .isolation(.model($0))
      )
    }

  static let anomaly = Format<IsolationAnomaly>(
    read: { field throws(ScenarioError) in
      let name = try field.word(of: IsolationAnomaly.basic.map(\.name))
      return IsolationAnomaly.basic.first { $0.name == name }!
    }, write: { .plain($0.name) }, schema: ["enum": .words(IsolationAnomaly.basic.map(\.name))])

  static let names =
    words.map(\.name) + maps.map(\.name).filter { name in !words.contains { $0.name == name } } + [
      "measure", "sometimes", "without",
    ] + NodeInvariant.sections.map(\.name)

  /// Returns an expectation in scenario syntax.
  package static func written(_ expectation: Scenario.Expectation) -> Tree {
    func map(_ name: String, _ terms: ExpectationParameters) -> Tree {
      .map(name, .map(maps.first { $0.name == name }!.keys.write(terms)))
    }
    switch expectation {
    case .linearizable(let budget): return map("linearizable", Self(budget: budget))
    case .recovers(let within, let operations):
      return map("recovers", Self(within: within, operations: operations))
    case .recoversDuring(let kinds, let within): return map("recovers", Self(within: within, kinds: kinds))
    case .converges(let within): return map("eventually", Self(within: within, converging: state))
    case .available(let grace, let members): return map("available", Self(grace: grace, members: members))
    case .redundancy(let within): return map("redundancy", Self(within: within))
    case .eventually(let check):
      return map("eventually", Self(within: check.within, command: check.command, node: check.node))
    case .invariant(let invariant) where invariant.kind == .converges:
      let within = invariant.within ?? .zero
      return map("eventually", Self(within: within, converging: invariant.value, work: invariant.work))
    case .invariant(let invariant): return invariant.written
    case .isolation(.without(let anomaly)): return .map("without", .plain(anomaly.name))
    case .sometimes(let marks): return .map("sometimes", .list(marks.map { .plain($0.name) }))
    case .measure(let bound):
      let value: Tree =
        switch bound.bound {
        case .count(let count): .number(count)
        case .duration(let duration): .duration(duration)
        case .share(let share): .plain(Units.text(share))
        }
      let measure = Tree.plain("\(bound.measure.name).\(bound.statistic.rawValue)")
      let of: Tree.Pairs = operations.write(Self(operations: bound.operations)).map { [("of", $0)] } ?? []
      return .map([("measure", measure)] + of + [(bound.direction.rawValue, value)])
    default: return .plain(words.first { $0.expectation == expectation }!.name)
    }
  }
}

extension Format<[String]> {
  fileprivate static let members = Format(
    read: { field throws(ScenarioError) in
      var names: [String] = []
      for element in try field.oneOrMore("node names, such as [n1, n2, n3]") {
        let name = try element.text("a node name")
        guard !names.contains(name) else { throw element.error("'\(name)' appears twice; expected it once") }
        names.append(name)
      }
      return names
    }, write: { .list($0.map(Tree.plain)) }, schema: ["type": "array", "minItems": 1, "items": ["type": "string"]])

  fileprivate static let kinds = Format(
    read: { field throws(ScenarioError) in
      var kinds: [String] = []
      for element in try field.oneOrMore("kinds of faults, such as [crash, load]") {
        let kind = try element.word(of: Grammar.actions)
        guard !kinds.contains(kind) else { throw element.error("'\(kind)' appears twice; expected it once") }
        kinds.append(kind)
      }
      return kinds
    }, write: { .list($0.map(Tree.plain)) },
    schema: ["type": "array", "minItems": 1, "items": ["enum": .words(Grammar.actions)]])
}

// MARK: - JSON Schema

extension ScenarioSchema {
  static var expectation: SchemaValue {
    let words = ExpectationParameters.words.map {
      ["const": .text($0.name), "description": .text($0.explanation)] as SchemaValue
    }
    let maps = ExpectationParameters.maps.map {
      map($0.explanation, required: [$0.name], [($0.name, $0.keys.schema)])
    }
    let mark: SchemaValue = ["enum": .words(Scenario.marks.map(\.name))]
    let sometimes = map(
      "Rare events that must each occur with at least one seed. Checked only with 1,000 seeds or more.",
      required: ["sometimes"], [("sometimes", ["anyOf": [mark, ["type": "array", "minItems": 1, "items": mark]]])])
    let without = map(
      "Checks that transactions are free of the given isolation anomaly.", required: ["without"],
      [("without", ExpectationParameters.anomaly.schema)])
    let invariants = NodeInvariant.sections.map { map($1.explanation, required: [$0], [($0, $1.schema)]) }
    let consensus: SchemaValue = [
      "const": "consensus", "description": .text(NodeInvariant.sections[0].keys.explanation),
    ]
    return ["anyOf": .list(words + [consensus] + maps + invariants + [without, measure, sometimes])]
  }

  private static var measure: SchemaValue {
    let bound: SchemaValue = [
      "anyOf": [["type": "integer", "minimum": 0], reference("duration"), reference("percentage")]
    ]
    let measures = Scenario.measures.map(\.name).joined(separator: "|")
    let statistics = Statistic.allCases.map(\.rawValue).sorted().joined(separator: "|")
    let name = pattern(
      "^(\(measures))(\\.(\(statistics)))?$",
      "The name of a measure, optionally with a statistic such as .p99. The default is .max.")
    var measure = map(
      "Checks a measure against an upper or lower limit, given in the measure's unit.", required: ["measure"],
      [
        ("measure", name), ("of", ExpectationParameters.operations.schema), ("at_most", bound), ("at_least", bound),
      ])
    measure.append("oneOf", [["required": ["at_most"]], ["required": ["at_least"]]])
    return measure
  }
}
