import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineHealing
import FaultlinePolicies
import FaultlineTelemetry

/// Maps the sensors and actions of a `ClusterHealer` to the interfaces of real servers.
struct ServerHealingSettings: Hashable, Sendable {
  /// The source of a sensor's values. Exactly one of the first four properties is set, to the name of a value.
  struct Source: Hashable, Sendable {
    var value: String?
    var mean: String?
    var increase: String?
    var failing: String?
    var cause: String?
  }

  /// The sensors that the loop computes from the membership and from other sensors.
  private static let derived: [FaultlineControlLoop.Metric] = [
    .silence, .lag, .slowness, .isolation, .restarts, .missingVoters, .speedup, .regression, .unserved,
  ]
  private static let actionNames = [
    "transfer_leadership", "add_learner", "promote", "remove", "restart", "rebuild", "renew_identity",
  ]

  var healer = ClusterHealingSettings()
  var node = ""
  var incarnation: String?
  var sensors: [String: Source] = [:]
  var actions: [String: [OperatorAction]] = [:]
  var customActions: [String: [OperatorAction]] = [:]

  /// The values that the sensors and the incarnation need. Only the manager reads them.
  var valueNames: [String] { Set(numberNames + sensors.values.compactMap(\.failing)).sorted() }
  var numberNames: [String] {
    (sensors.values.flatMap { [$0.value, $0.mean, $0.increase] } + [incarnation]).compactMap(\.self)
  }

  /// The remediations whose actions are all mapped.
  var mappedRemediations: RemediationSet {
    let composite: [Remediation: [String]] = [
      .addVoter: ["add_learner", "promote"], .replace: ["add_learner", "promote", "remove"],
    ]
    return healer.loop.system.remediations.reduce(into: []) { mapped, remediation in
      let names = composite[remediation] ?? [remediation.word]
      if names.allSatisfy({ actions(named: $0) != nil }) { mapped.insert(RemediationSet(remediation)) }
    }
  }

  func actions(named name: String) -> [OperatorAction]? { actions[name] ?? customActions[name] }

  // MARK: Declarations

  private mutating func declare(sensors: [String: Source]) {
    self.sensors = sensors
    for (number, (name, source)) in zip(ManagedSystem.scenarioIdentifiers, sensors.sorted { $0.key < $1.key }) {
      guard let word = source.cause else { continue }
      let known = healer.loop.system.faults.first { $0.word == word }
      let cause = known ?? Cause(number, StaticText(keeping: word))
      if known == nil { healer.loop.system.playbook.append(.init(cause, [])) }
      healer.loop.system.sensors.append(
        Sensor(.init(number), name, unit: source.failing == nil ? "" : "s", above: 0, cause))
    }
  }

  private mutating func declare(remediations: [String: [OperatorAction]]) {
    customActions = remediations
    // The loop cannot know what the actions do, so it assumes that they take the node out of service.
    healer.loop.system.remediations += zip(ManagedSystem.scenarioIdentifiers, remediations.keys.sorted()).map {
      Remediation($0, StaticText(keeping: $1), .disruptive)
    }
  }

  // MARK: Keys

  static func keys(_ nodes: [String]) -> Section<Self> {
    let list = OperatorAction.list(.healing(nodes))
    let source = Source.keys
    let actions = list.byName { name, _, field throws(ScenarioError) in
      guard !actionNames.contains(name) else { return }
      throw field.keyError(
        "unknown action; expected \(alternatives(actionNames))" + suggestion(for: name, among: actionNames))
    }
    let customActions = list.byName { name, _, field throws(ScenarioError) in
      guard (actionNames + ManagedSystem.cluster.remediations.map(\.word)).contains(name) else { return }
      throw field.keyError("this name is built in; expected a new name")
    }
    return Section("A control loop that heals the cluster. It requires `membership`.", Self()) {
      Key(
        "node", \.node, Format<String>.node(nodes),
        "The node that runs the loop. It has no server unless it is a member or has its own `command`."
      ).required
      Key("incarnation", \.incarnation, .text, "A value that changes when a server restarts.")
      Key(
        "sensors", source.format.byName(checkSensor), "The source of each sensor, by name.",
        get: { $0.sensors }, set: { $0.declare(sensors: $1) }
      ).listing(source).otherwise("none")
      Key(
        "actions", \.actions, actions,
        "The operator actions that carry out \(alternatives(actionNames.map { "`\($0)`" }))."
      ).otherwise("none")
      Key(
        "custom_remediations", customActions, "The operator actions of additional remediations, by name.",
        get: { $0.customActions }, set: { $0.declare(remediations: $1) }
      ).otherwise("none")
      Key(
        "remove_first", \.healer.removesFirst, .flag,
        "Whether to remove a dead voter before its replacement is added, for servers that reject the other order.")
      ClusterHealingSettings.keys(external: PolicyCommand.basicKeys).map { $0.within(\Self.healer) }
    }
  }

  @Sendable private static func checkSensor(_ name: String, _ source: Source, _ field: Field) throws(ScenarioError)
  {
    let measured = ManagedSystem.cluster.sensors.filter { !derived.contains($0.metric) }.map(\.name)
    let expected = "expected \(alternatives(measured)), or a new name with a `cause`"
    if measured.contains(name) {
      if let cause = field.inner("cause") { throw cause.keyError("this sensor is built in; remove the cause") }
    } else if ManagedSystem.cluster.sensors.contains(where: { $0.name == name }) {
      throw field.keyError("the loop computes this sensor itself; \(expected)")
    } else if source.cause == nil {
      throw field.keyError("unknown sensor; \(expected)" + suggestion(for: name, among: measured))
    }
  }
}

extension ServerHealingSettings.Source {
  fileprivate static var keys: Section<Self> {
    Section("The value from which a sensor is computed, by its name in `values`.", Self()) {
      Key("value", \.value, .text, "A number that is used as it is.")
      Key(
        "mean", \.mean, .text,
        "A metric that is a histogram or summary. The sensor is the mean of its latest observations.")
      Key("increase", \.increase, .text, "A counter. The sensor is its increase in the last minute.")
      Key(
        "failing", \.failing, .text, "A health check. The sensor is the time for which the value could not be read."
      )
      Key(
        "cause", \.cause, .text.checked(checkName), "For a new sensor, the built-in or new cause that it indicates."
      )
    } check: { _, fields throws(ScenarioError) in
      _ = try fields.exactlyOne(of: ["value", "mean", "increase", "failing"])
    }
  }
}

@Sendable private func checkName(_ name: String, _ field: Field) throws(ScenarioError) {
  let isPlain = name.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "_") }
  guard !isPlain || name.first?.isLetter != true else { return }
  throw field.error("found the name \(quoted(name)); expected lowercase letters, digits and underscores")
}

extension Format {
  /// Returns the format of a map from the names of declarations to values of this format.
  fileprivate func byName(_ check: @escaping @Sendable (String, Value, Field) throws(ScenarioError) -> Void)
    -> Format<[String: Value]>
  {
    Format<[String: Value]>(
      read: { field throws(ScenarioError) in
        let limit = ManagedSystem.scenarioIdentifiers.count
        guard let entries = field.entries, entries.count <= limit else {
          throw field.mismatch(expected: "a map with at most \(limit) names")
        }
        var values: [String: Value] = [:]
        for (name, inner) in entries {
          let value = try read(inner)
          try check(name, value, inner)
          try checkName(name, inner)
          values[name] = value
        }
        return values
      }, write: { Tree.map($0.sorted { $0.key < $1.key }.map { ($0.key, write($0.value)) }) },
      schema: ["type": "object", "additionalProperties": schema])
  }
}
