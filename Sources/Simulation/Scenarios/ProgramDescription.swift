import FaultlineEngine
import FaultlineNode
import FaultlineWorkloads

/// Program metadata that does not depend on the program's settings.
package struct ProgramDescription: Sendable {
  /// The name in `cluster.program`, such as `raft-kv`.
  package let name: String
  /// The key of the program's section in `cluster`.
  package let section: String
  /// The roles, such as `leader`, by which a scenario can select nodes. Each role corresponds to a tag in a node's
  /// status.
  package let roles: [ProgramTraits.Role]
  /// The message kinds that faults can select; nil to use the kinds of the program's message type.
  package let messageKinds: [String]?
  /// Program-specific fault types, such as commands to the leader.
  package let faults: [any Fault.Type]
  /// The capabilities of the program's clients; nil if the program does not support a `workload`.
  package let client: ClientDescription?
  /// The scenario key that configures the program's client operations, which some measures require; nil if the
  /// program has no such key.
  package let operationsKey: String?
  /// The names of hosts that the program needs besides nodes and clients. Faults can partition them.
  package let services: [String]
  /// The number from which generated node names start, such as 1 for `n1`. Used if the scenario specifies only a
  /// node count.
  package let firstNodeNumber: Int
  /// Whether the program repairs faults, as `recovers.during` requires.
  package let heals: Bool
  /// The program-specific measures.
  package let measures: [Scenario.Measure]
  /// The program-specific rare events.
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

/// The capabilities of a program's clients. Clients can run any workload that uses only the operations they
/// support.
package struct ClientDescription: Sendable {
  package let functions: [Function]
  /// The default workload; nil if the scenario must specify one.
  package let defaultWorkload: String?
  /// The client-specific keys of `workload`, such as `sessions`.
  package let keys: [String]
  /// Alternative names for workloads.
  package let aliases: [String: String]
  /// Whether clients can choose their operations themselves.
  private let choosesOperations: Bool

  package init(
    _ functions: [Function], defaultWorkload: String? = nil, keys: [String] = [], aliases: [String: String] = [:],
    choosesOperations: Bool = false
  ) {
    self.functions = functions
    self.defaultWorkload = defaultWorkload
    self.keys = keys
    self.aliases = aliases
    self.choosesOperations = choosesOperations
  }

  /// The supported workloads, with their default settings.
  package var workloads: [any Workload] {
    AnyWorkload.all.filter { $0.isGenerated ? $0.functions.allSatisfy(functions.contains) : choosesOperations }
  }
}
