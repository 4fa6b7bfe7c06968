import FaultlineEngine

extension Scenario {
  /// The hosts, groups and roles that faults can refer to.
  package var hosts: Hosts { Hosts(cluster, clients: workload?.clients ?? 0, identity) }

  /// The process names, which are also the host names: first the nodes, then the clients (`c1`, `c2`, …), then the
  /// services.
  package var processNames: [String] { hosts.names.dropLast(identity?.settings.hosts.count ?? 0) }

  /// The name of the settings variant with which every node starts.
  package static let baseVariant = "base"
}

extension Hosts {
  /// Creates the host list for a cluster, its clients and its identity system.
  ///
  /// - Parameter otherRoles: the role names of other programs, for error messages.
  package init(
    _ cluster: Scenario.Cluster, clients: Int, _ identity: Scenario.CompanionChoice? = nil,
    otherRoles: [String] = []
  ) {
    let program = cluster.program
    self.init(
      nodes: cluster.nodes, clients: clients, services: program.about.services,
      companions: identity?.settings.hosts ?? [],
      program: ProgramTraits(
        name: program.name, roles: program.about.roles + program.settings.additionalRoles, otherRoles: otherRoles,
        messageKinds: program.kind.messageKinds, lengths: program.kind.lengths,
        usesResources: program.settings.usesResources, isReal: program.kind.usesRealProcesses),
      variants: [Scenario.baseVariant] + (program.varied?.variantNames ?? []),
      groups: [.zone: cluster.zones, .rack: cluster.racks])
  }
}
