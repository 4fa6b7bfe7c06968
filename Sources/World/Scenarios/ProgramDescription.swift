import FaultlineNode
import FaultlineWorkloads
import FaultlineWorld

/// The facts about a program that do not depend on its settings.
package struct ProgramDescription: Sendable {
  /// The name in `cluster.program`, such as `raft-kv`.
  package let name: String
  /// The key of the program's section in `cluster`.
  package let section: String
  /// The words that select nodes by their tags.
  package let roles: [ProgramTraits.Role]
  /// The names of the kinds of messages, by which faults select them; nil for those of the program's type.
  package let messageKinds: [String]?
  /// The kinds of faults that only this program has, such as commands to its leader.
  package let faults: [any Fault.Type]
  /// nil if no `workload` can use the program.
  package let client: ClientDescription?
  /// The key that gives the program operations whose outcome is measured; nil if there is none.
  package let operationsKey: String?
  /// The names of hosts that the program needs besides nodes and clients. Faults can cut them off.
  package let services: [String]
  /// The number in the name of the first node, if the scenario only says how many nodes there are.
  package let firstNodeNumber: Int
  /// Whether the program repairs faults, which `heals` expects.
  package let heals: Bool
  /// The measures and rare events that the program has besides the common ones.
  package let measures: [Scenario.Measure]
  package let marks: [Scenario.Mark]

  package init(
    _ name: String, section: String? = nil, roles: [ProgramTraits.Role] = [], messageKinds: [String]? = nil,
    faults: [any Fault.Type] = [], client: ClientDescription? = nil, operationsKey: String? = nil,
    services: [String] = [], firstNodeNumber: Int = 1, heals: Bool = false, measures: [Scenario.Measure] = [],
    marks: [Scenario.Mark] = []
  ) {
    self.name = name
    self.section = section ?? name
    self.roles = roles
    self.messageKinds = messageKinds
    self.faults = faults
    self.client = client
    self.operationsKey = client == nil ? operationsKey : "a workload"
    self.services = services
    self.firstNodeNumber = firstNodeNumber
    self.heals = heals
    self.measures = measures
    self.marks = marks
  }
}

/// What the clients of a program can do. They can run every workload whose functions they have.
package struct ClientDescription: Sendable {
  package let functions: [Function]
  /// The workload of a scenario that names none; nil if it has to name one.
  package let standard: String?
  /// The keys of `workload` that only some clients have, such as `sessions`.
  package let keys: [String]
  /// Other names for workloads.
  package let aliases: [String: String]
  /// Whether clients can choose their operations themselves.
  private let chooses: Bool

  package init(
    _ functions: [Function], standard: String? = nil, keys: [String] = [], aliases: [String: String] = [:],
    chooses: Bool = false
  ) {
    self.functions = functions
    self.standard = standard
    self.keys = keys
    self.aliases = aliases
    self.chooses = chooses
  }

  /// With their default settings.
  package var workloads: [any Workload] {
    AnyWorkload.all.filter { $0.isGenerated ? $0.functions.allSatisfy(functions.contains) : chooses }
  }
}
