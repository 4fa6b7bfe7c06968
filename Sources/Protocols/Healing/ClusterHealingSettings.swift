import FaultlineConfiguration
import FaultlineControlLoop
import FaultlinePolicies
import FaultlinePrimitives

/// The settings of the control loop that heals a consensus cluster.
package struct ClusterHealingSettings: Hashable, Sendable {
  /// The period over which restarts and write errors are counted.
  package static let countingWindow = Nanoseconds.seconds(60)

  package var loop = LoopSettings.standard
  /// The external program that acts as the policy; nil for an included or Swift policy.
  package var command: PolicyCommand?
  /// The minimum time before a remediation is repeated. It doubles with each repetition.
  package var cooldown = Nanoseconds.seconds(10)
  package var disabledSafeguards: [Safeguard] = []
  /// Whether a dead voter is removed before its replacement is added, because the system rejects the other order.
  package var removesFirst = false

  /// The configured number of voters. Set by `prepared`.
  package private(set) var size = 0
  /// Set by `prepared`.
  package private(set) var domains = FailureDomains()
  /// See `FailureDomains.partition`. Set by `prepared`.
  package private(set) var nodesByDomain: [HostGroup] = []

  package init() {
    loop.system = .cluster
    loop.policy = .guarded
    // The `cooldown` safeguard replaces the loop's own cooldown, because it must outlast a leader change.
    loop.cooldown = .zero
    loop.tries = 1
    loop.remediationTimeout = .seconds(5)
    loop.actionLimit = .seconds(60)
    interval = .seconds(1)
  }

  /// The time between cycles.
  package var interval: Nanoseconds {
    get { loop.healthyInterval }
    set {
      loop.healthyInterval = newValue
      loop.degradedInterval = newValue
      loop.criticalInterval = newValue
      loop.recoveringInterval = newValue
    }
  }

  /// How long a spare must run without a restart or write error before earlier ones are forgotten. Otherwise a voter
  /// could stay dead for the whole `countingWindow`, although the only spare works again.
  package var probation: Nanoseconds {
    loop.system[.silence]?.limit.map { Nanoseconds(Int64($0 * 1e9)) * 2 } ?? Self.countingWindow
  }

  /// The processes of the policy that `prepared` has installed; nil for an included or Swift policy.
  package var policyProcesses: PolicyProcesses? { loop.policy.processes }

  package func applies(_ safeguard: Safeguard) -> Bool { !disabledSafeguards.contains(safeguard) }

  /// Returns the settings for one run.
  ///
  /// - Parameter nodes: the node names, by node index.
  package func prepared(size: Int, nodes: [String], domains: FailureDomains) -> Self {
    var settings = self
    settings.size = size
    settings.loop.nodes = nodes.count
    settings.domains = domains
    settings.nodesByDomain = domains.partition(nodes: nodes.count)
    if let command { settings.loop.policy = command.policy(nodes: nodes) }
    return settings
  }

  package static func policyKey(external: Section<PolicyCommand> = PolicyCommand.keys) -> Key<Self> {
    .policy(
      among: PolicyCatalog.all, documented: "`none`, `guarded`, `experience`",
      external: external, \.loop.policy, \.command)
  }

  /// The scenario keys. A section that declares more sensors or remediations must put its keys first.
  ///
  /// - Parameter external: the keys of an external policy.
  @KeyList<Self>
  package static func keys(external: Section<PolicyCommand>) -> [Key<Self>] {
    let time = Format<Nanoseconds>.duration(.milliseconds(10) ... .seconds(86_400))
    Key("interval", \.interval, time, "How often the loop probes the members and runs a cycle.")
    Key(
      "thresholds", \.loop.system.sensors, { .thresholds(of: $0?.loop.system ?? .cluster) },
      "For each sensor, the value above which it indicates a fault, or `off`. For example: `{silence: 30s}`."
    ).otherwise("those of the sensors").page("reference/healing.md#sensors")
    Key(
      "playbook", \.loop.system.playbook, { .playbook(of: $0?.loop.system ?? .cluster) },
      "For each cause, the remediations to try in order. For example: `{member_down: [restart, replace]}`."
    ).otherwise("the default playbook").page("reference/healing.md#sensors")
    Key(
      "remediations", \.loop.remediations, { .remediations(of: $0?.loop.system ?? .cluster) },
      "The remediation actions that the loop may use."
    ).otherwise("all").written { $0.loop.remediations != .all }
    Key(
      "disable_safeguards", \.disabledSafeguards, .safeguards,
      "The safety checks to skip, in order to reproduce the mistakes of other loops."
    ).page("reference/healing.md#safeguards")
    policyKey(external: external)
    Key(
      "cooldown", \.cooldown, time,
      "The minimum time before a remediation is repeated. It doubles with each repetition.")
    Key("action_timeout", \.loop.actionLimit, time, "How long a remediation may run before it counts as failed.")
    Key(
      "remediation_timeout", \.loop.remediationTimeout, time,
      "How long to wait for a completed remediation to take effect before trying the next.")
  }
}

extension Sensor {
  /// The format of this sensor's threshold: a duration or a number, or `off`.
  package var threshold: Format<Double?> {
    let isDuration = unit == "s"
    return Format<Double>(
      read: { field throws(ScenarioError) in
        if isDuration { return try Format<Nanoseconds>.duration(.zero ... .seconds(86_400)).read(field).seconds }
        return try field.parsed("a number from 0 to 1e12, or off") { text -> Double? in
          Double(text).flatMap { (0...1e12).contains($0) ? $0 : nil }
        }
      },
      write: { isDuration ? .duration(Nanoseconds(Int64(($0 * 1e9).rounded()))) : .plain("\($0)") },
      schema: ["type": ["string", "number"]]
    ).orNil("off")
  }
}

extension Format<[Sensor]> {
  fileprivate static func thresholds(of system: ManagedSystem) -> Format {
    Section("The thresholds of the sensors.", system.sensors) {
      system.sensors.enumerated().filter { $0.element.cause != nil }.map { index, sensor in
        Key<[Sensor]>(sensor.name, \.[index].limit, sensor.threshold, "The threshold of this sensor.")
          .written { $0[index] != ManagedSystem.cluster[sensor.metric] }
      }
    }.openFormat
  }
}

extension Format<[ManagedSystem.Entry]> {
  fileprivate static func playbook(of system: ManagedSystem) -> Format {
    let remediations = Format<[Remediation]>.list(of: system.remediations, "remediation actions") { $0.word }
    return Section("The remediations for each cause.", system.playbook) {
      system.playbook.enumerated().map { index, entry in
        Key<[ManagedSystem.Entry]>(
          entry.cause.word, \.[index].remediations, remediations, "The remediations to try in order."
        )
        .written { $0[index] != ManagedSystem.cluster[entry.cause] }
      }
    }.openFormat
  }
}

extension Format<[Safeguard]> {
  fileprivate static var safeguards: Format { .list(of: Safeguard.allCases, "safeguards") { $0.rawValue } }
}

extension Section {
  /// The format of this section, with a schema that also accepts the names that a scenario declares.
  fileprivate var openFormat: Format<Settings> {
    Format(read: format.read, write: format.write, schema: ["type": "object"])
  }
}

extension Format {
  fileprivate static func list<Element: Hashable & Sendable>(
    of all: [Element], _ plural: String, name: @escaping @Sendable (Element) -> String
  ) -> Format where Value == [Element] {
    Format(
      read: { field throws(ScenarioError) in
        var chosen: [Element] = []
        for element in try field.list("a list of \(plural)") {
          let word = try element.word(of: all.map(name))
          chosen += all.filter { name($0) == word && !chosen.contains($0) }
        }
        return chosen
      },
      write: { Tree.list($0.map(name).map(Tree.plain)) },
      schema: ["type": "array", "items": ["enum": .words(all.map(name))]])
  }
}
