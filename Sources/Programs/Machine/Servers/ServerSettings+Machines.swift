import FaultlineLanguage
import FaultlineProcesses
import FaultlineSystem

/// The file systems of the hosts, and what they need of the real machine.
extension ServerSettings {
  /// Those of the nodes, of their variants and of the clients.
  var allPrograms: [Program] {
    nodes.indices.map(program(of:)) + variants.flatMap(\.programs) + clients.map(\.program)
  }

  /// The sources of the directories that one node can change and another one can read.
  private var sharedVolumes: Set<String> {
    let uses = nodes.indices.flatMap { node in program(of: node).container.volumes.map { (node: node, volume: $0) }
    }
    let shared = Dictionary(grouping: uses, by: \.volume.source).filter { source, uses in
      let isFile = uses[0].volume.isReal && CommandWords.exists(source) && !CommandWords.exists(source + "/.")
      return !source.isEmpty && !isFile && Set(uses.map(\.node)).count > 1 && !uses.allSatisfy(\.volume.isReadOnly)
    }
    return Set(shared.keys)
  }

  func machine(for program: Program, named name: String = "", hosts: [(name: String, ip: UInt32)] = []) throws
    -> MachineImage
  {
    try checkPrivileges(of: program)
    let name = program.hostname ?? name
    let scenario = scenarioMounts(for: program)
    guard let source = program.container.source else {
      return MachineImage(
        name: name, hosts: hosts, mounts: scenario + mounts.map { .init($0, at: $0) }, privileges: privileges)
    }
    var order = ContainerFiles.Order(try ContainerImage.at(source))
    _ = try order.image.account(program.container.user ?? order.image.user)
    order.volumes = program.container.volumes
    for path in mounts {
      var volume = Volume(path)
      volume.source = resolvedPath(path) ?? path
      volume.isReadOnly = true
      order.volumes.append(volume)
    }
    order.shared = sharedVolumes
    order.temporary = program.container.temporary
    order.workingDirectory = program.container.directory ?? order.image.directory
    var machine = MachineImage(name: name, hosts: hosts, mounts: scenario, privileges: privileges)
    machine.container = try ContainerFiles.of(order)
    return machine
  }

  /// Checks all host paths from which a machine is made, whichever key or default they come from.
  private func checkPrivileges(of program: Program) throws {
    guard let privileges else { return }
    var paths = [directory] + mounts
    paths += program.container.volumes.filter(\.isReal).map(\.source)
    if let image = program.container.source.flatMap(imagePath) { paths.append(image) }
    guard let denied = paths.first(where: { !privileges.allows($0) }) else { return }
    throw ProcessError(description: privileges.denial(of: denied))
  }

  /// A Compose service sees only its volumes, as with Docker. Other machines have `/scenario`.
  private func scenarioMounts(for program: Program) -> [MachineImage.Mount] {
    let hasImage = program.container.source != nil
    if privileges != nil, hasImage, !program.isClient { return [] }
    return [MachineImage.Mount(directory, at: "/scenario", hidesCredentials: hasImage || privileges != nil)]
  }

  func checkContainers(_ cluster: Field) throws(ScenarioError) {
    let granted = TrustBoundary.current.privileges?.paths ?? []
    let allowed = ([directory] + allowedVolumes + granted).compactMap { resolvedPath($0) }
    for container in allPrograms.map(\.container) {
      guard container.source != nil || container == ContainerSettings() else {
        throw cluster.error(
          "`entrypoint`, `user`, `workdir`, `volumes` and `tmpfs` are about an image; expected `image` too")
      }
      for volume in container.volumes where volume.isReal && !allowed.contains(where: volume.source.isWithin) {
        throw cluster.error(
          "the volume \(volume.source) is outside of \(directory); allow it with --set cluster.server.allow_volumes=\(volume.source)"
        )
      }
    }
  }

  /// What the images and the volumes ask for in vain.
  package var imageNotes: [String] {
    var owners: [String: [String]] = [:]
    for (node, name) in nodes.enumerated() {
      guard case let program = program(of: node), let files = try? machine(for: program).container,
        let image = files.image
      else { continue }
      var notes = files.unprotected.filter { !mounts.contains($0) }.map {
        "programs can write in their copy of \($0), although it is read-only"
      }
      for volume in program.container.volumes where !volume.isReadOnly && !volume.source.isEmpty {
        let users = nodes.indices.count {
          self.program(of: $0).container.volumes.contains { $0.source == volume.source }
        }
        guard users > 1, !files.shares(volume.source) else { continue }
        notes.append("other nodes do not see changes of \(volume.target), because each has a copy")
      }
      if program.health == nil, !image.healthTest.isEmpty {
        let test = Spelling.list(image.healthTest.map(Spelling.quoted))
        notes.append(
          "the HEALTHCHECK of the image has no effect; a Compose file can have it as `healthcheck: {test: \(test)}`"
        )
      }
      if !["TERM", "15"].contains(image.stopSignal.trimmingPrefix("SIG")) {
        notes.append(
          "the STOPSIGNAL \(quoted(image.stopSignal)) of the image has no effect; the fault `stop` has the key `signal`"
        )
      }
      for note in notes { owners[note, default: []].append(name) }
    }
    return owners.map { "\($1.joined(separator: ", ")): \($0)" }.sorted()
  }

  /// It brings the images into the cache.
  package var obstacle: String? {
    if let reason = VirtualMachine.isolationObstacle {
      return "servers cannot run here, because \(reason); docs/how-to/servers.md says how to allow this in a container"
    }
    if allPrograms.contains(where: { $0.container.source != nil }), let reason = VirtualMachine.overlayObstacle {
      return "images cannot run here, because \(reason); `faultline doctor` has the remedy"
    }
    if let path = ([directory] + mounts).first(where: { !CommandWords.exists($0) }) {
      return "\(path) does not exist, and the hosts are to read it"
    }
    // Only a plain word is certain to be a file, and only a client is certain not to create it.
    let scripts = clients.compactMap { $0.client.command?.words.dropFirst().first }.filter {
      $0.hasPrefix("/scenario/")
    }
    for path in scripts.map({ directory + $0.dropFirst("/scenario".count) }) {
      guard !path.contains("${"), !CommandWords.exists(path) else { continue }
      return "there is no file \(path), and the clients are to run it"
    }
    do {
      for program in allPrograms { _ = try machine(for: program) }
      _ = try templates()
    } catch {
      return "\(error)"
    }
    if let node = nodes.indices.first(where: { program(of: $0).commands().isEmpty }) {
      return "the image of \(nodes[node]) has no command; expected one in the scenario"
    }
    return missingProgram
  }

  private var missingProgram: String? {
    var commands: [(command: ServerCommand?, program: Program)] = []
    for program in nodes.indices.map(program(of:)) + variants.flatMap(\.programs) {
      let checks = [
        program.readiness?.command, program.readiness?.afterInit, program.leader?.command, program.health?.command,
      ]
      commands += ([program.setup] + program.commands().map(\.command) + checks).map { ($0, program) }
    }
    for setup in clients {
      let operations = OperationCommand.functions.map { setup.client.operations[$0]?.command }
      commands += ([setup.client.command, setup.client.ready?.command] + operations).map { ($0, setup.program) }
    }
    for (command, program) in commands {
      let path = secrets.revealed(in: program.wholeEnvironment["PATH"] ?? "")
      let words = command?.mapTexts { $0.replacingLists { _ in "list" } }.words
      guard let name = words?[0], !name.contains("${"), let image = try? machine(for: program),
        image.program(name, searching: path) == nil
      else {
        continue
      }
      if let source = program.container.source {
        // Another node may put it into a volume.
        let mayAppear = name.contains("/") && (!name.hasPrefix("/") || !program.container.volumes.isEmpty)
        if mayAppear || program.setup != nil { continue }
        return "the image \(source) has no program \(quoted(name, limit: 200))"
      }
      // The setup command may create it.
      if program.setup != nil, name.hasPrefix("./") || name.hasPrefix(MachineImage.workingDirectory) { continue }
      if name.hasPrefix("/scenario/") {
        return "there is no executable file \(directory + name.dropFirst("/scenario".count)); build it first"
      }
      if let privileges, name.isWithin("/opt"), !privileges.allows(name) { return privileges.denial(of: "/opt") }
      return name.contains("/")
        ? "hosts find no program \(name); they can read /usr, /opt, their `mounts`, and the directory of the scenario as /scenario"
        : "there is no program \(quoted(name)) in \(path); install it"
    }
    return nil
  }
}
