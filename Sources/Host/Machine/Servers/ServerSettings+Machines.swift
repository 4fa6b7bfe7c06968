import FaultlineClients
import FaultlineConfiguration
import FaultlineProcesses
import FaultlineRuntime
import FaultlineScenarioLanguage
import FaultlineSystem
import FaultlineTestControl

/// Builds the file systems of the simulated machines and checks their requirements on the host.
extension ServerSettings {
  /// The programs of all nodes, variants and clients.
  var allPrograms: [Program] {
    nodes.indices.map(program(of:)) + variants.flatMap(\.programs) + clients.map(\.program)
  }

  private var volumeSharing: VolumeSharing {
    VolumeSharing(nodes.indices.map { program(of: $0).container.volumes })
  }

  func machine(for program: Program, named name: String = "", hosts: [(name: String, ip: UInt32)] = []) throws
    -> MachineImage
  {
    let suite = program.isClient ? program.client.suite : nil
    let privileges = suite == nil ? privileges : privileges?.forTests
    if let privileges, let denied = hostPaths(of: program, suite).first(where: { !privileges.allows($0) }) {
      throw ProcessError(description: privileges.denial(of: denied))
    }
    let name = program.hostname ?? name
    let scenario = scenarioMounts(for: program)
    let tools = suite == nil ? [:] : SuiteSettings.tools
    guard let source = program.container.source else {
      let paths = suite?.mounts ?? []
      // A project such as /usr/src/app is visible anyway, but needs a mount of its own to be writable.
      let installed = paths.filter { $0 == suite?.directory && MachineImage.mounts(showing: [$0]) == [] }
      var own = (mounts + installed).map { MachineImage.Mount($0, at: $0) }
      own += (MachineImage.mounts(showing: paths) ?? []) + projectMounts(for: program, besides: mounts + paths)
      var machine = MachineImage(name: name, hosts: hosts, mounts: scenario + own, privileges: privileges)
      machine.tools = tools
      if suite != nil { machine.allowChanges() }
      return machine
    }
    var options = ContainerFiles.LayoutOptions(try ContainerImage.at(source))
    _ = try options.image.account(program.container.user ?? options.image.user)
    options.volumes = program.container.volumes.map { volume in
      var volume = volume
      volume.content = volume.content.map { secrets.revealed(in: $0).replacingBytes(of: "${dollar}", with: "$") }
      return volume
    }
    for path in mounts + (suite?.mounts ?? []) {
      var volume = Volume(path)
      volume.source = resolvedPath(path) ?? path
      volume.isReadOnly = true
      options.volumes.append(volume)
    }
    options.shared = volumeSharing.sources
    options.temporary = program.container.temporary
    options.workingDirectory = program.container.directory ?? options.image.directory
    var machine = MachineImage(name: name, hosts: hosts, mounts: scenario, privileges: privileges)
    machine.tools = tools
    if suite != nil { machine.allowChanges() }
    machine.container = try ContainerFiles.of(options)
    return machine
  }

  /// Returns every host path that a machine uses, including default paths.
  private func hostPaths(of program: Program, _ suite: SuiteSettings?) -> [String] {
    var paths = [directory] + mounts + (suite?.mounts ?? [])
    paths += program.container.volumes.filter(\.isHostPath).map(\.source)
    if let image = program.container.source.flatMap(imagePath) { paths.append(image) }
    return paths
  }

  /// Returns the `/scenario` mount for a program. Returns an empty list for a Compose service, which sees only its
  /// own volumes, as it would in Docker.
  private func scenarioMounts(for program: Program) -> [MachineImage.Mount] {
    let hasImage = program.container.source != nil
    if privileges != nil, hasImage, !program.isClient { return [] }
    return [MachineImage.Mount(directory, at: "/scenario", hidesCredentials: hasImage || privileges != nil)]
  }

  /// Returns the mounts that show the project at its host path, which the scripts of a virtual environment name. A
  /// trusted scenario also gets the installations behind the project's programs.
  private func projectMounts(for program: Program, besides shown: [String]) -> [MachineImage.Mount] {
    let commands = program.commands().map(\.command) + [program.setup, program.client.command].compactMap(\.self)
    let words = commands.flatMap { $0.line.split(whereSeparator: \.isWhitespace) }
    let programs = (words + ["/scenario/.venv/bin/python"]).filter { $0.hasPrefix("/scenario/") }
      .map { directory + $0.dropFirst("/scenario".count) }.filter(CommandResolver.isProgram)
    let installations = privileges == nil ? programs.flatMap(Installation.directories) : []
    return Set([directory] + installations.filter { !$0.isWithin(directory) }).sorted().filter { path in
      // Servers expect their working directory to be empty.
      !(shown + [MachineImage.workingDirectory]).contains(where: path.isWithin)
        && MachineImage.mounts(showing: [path])?.isEmpty == false
    }.map { MachineImage.Mount($0, at: $0, hidesCredentials: privileges != nil) }
  }

  /// Whether the scenario is only a test suite. Its single node then runs nothing.
  var isSuiteAlone: Bool {
    nodes.count == 1 && program.client.suite != nil && program(of: 0).command == nil
      && program(of: 0).container.source == nil
  }

  func checkContainers(_ cluster: Field) throws(ScenarioError) {
    let granted = TrustBoundary.current.privileges?.paths ?? []
    let allowed = ([directory] + allowedVolumes + granted).compactMap { resolvedPath($0) }
    for container in allPrograms.map(\.container) {
      guard container.source != nil || container == ContainerSettings() else {
        throw cluster.error(
          "`entrypoint`, `user`, `workdir`, `volumes` and `tmpfs` apply only to an image; set `image` too")
      }
      for volume in container.volumes where volume.isHostPath && !allowed.contains(where: volume.source.isWithin) {
        throw cluster.error(
          "the volume \(volume.source) is outside of \(directory); allow it with \(Privileges.option(granting: volume.source))"
        )
      }
    }
  }

  /// Warnings about image and volume settings that the simulator does not honor.
  package var imageNotes: [String] {
    var owners: [String: [String]] = [:]
    for (node, name) in nodes.enumerated() {
      guard case let program = program(of: node), let files = try? machine(for: program).container,
        let image = files.image
      else { continue }
      var notes = files.unprotected.filter { !mounts.contains($0) }.map {
        "programs can write to their copy of \($0), although the volume is declared read-only"
      }
      notes += unsharedVolumes(of: node).map {
        "other nodes do not see changes to \($0.target), because each node has its own copy"
      }
      if program.declaredStopSignal == nil, StopSignal(image.stopSignal) == nil {
        notes.append("the STOPSIGNAL \(quoted(image.stopSignal)) of the image is unknown, so SIGTERM is used")
      }
      for note in notes { owners[note, default: []].append(name) }
    }
    return owners.map { "\($1.joined(separator: ", ")): \($0)" }.sorted()
  }

  /// Returns the volumes that the node should share with other nodes, but cannot.
  private func unsharedVolumes(of node: Int) -> [Volume] {
    guard case let program = program(of: node), let files = try? machine(for: program).container else { return [] }
    let sharing = volumeSharing
    let shared = sharing.sources
    return program.container.volumes.filter { !files.shares($0.source) }.filter {
      shared.contains($0.source) || !$0.isReadOnly && sharing.nodes(seeing: $0.source).count > 1
    }
  }

  /// The reason why the servers cannot run on this host, or nil if they can. Loads the images into the cache as a
  /// side effect.
  package var unmetRequirement: String? {
    if let reason = VirtualMachine.isolationUnavailableReason {
      return
        "servers cannot run here, because \(reason); docs/how-to/servers.md lists the required container options"
    }
    if allPrograms.contains(where: { $0.container.source != nil }),
      let reason = VirtualMachine.overlayUnavailableReason
    {
      return "images cannot run here, because \(reason); run `faultline doctor` for a fix"
    }
    if let path = ([directory] + mounts + (program.client.suite?.mounts ?? [])).first(where: {
      !CommandResolver.exists($0)
    }) {
      return "\(path) does not exist and cannot be mounted"
    }
    // Check only client scripts given as literal arguments, because a server might create its script at run time.
    let scripts = clients.compactMap { $0.program.client.command?.arguments.dropFirst().first }.filter {
      $0.hasPrefix("/scenario/")
    }
    for path in scripts.map({ directory + $0.dropFirst("/scenario".count) }) {
      guard !path.contains("${"), !CommandResolver.exists(path) else { continue }
      return "the client script \(path) does not exist"
    }
    do {
      for program in allPrograms { _ = try machine(for: program) }
    } catch {
      return "\(error)"
    }
    if let node = nodes.indices.first(where: { hasServer($0) && program(of: $0).commands().isEmpty }) {
      return "the image of \(nodes[node]) has no command; expected `command` in the scenario"
    }
    return missingProgram
  }

  private var missingProgram: String? {
    var commands: [(command: ServerCommand?, program: Program)] = []
    for program in nodes.indices.map(program(of:)) + variants.flatMap(\.programs) {
      let checks = [
        program.readiness?.command, program.readiness?.afterInit, program.health?.command,
      ]
      commands += ([program.setup] + program.commands().map(\.command) + checks).map { ($0, program) }
    }
    for (program, _) in clients {
      let operations = OperationCommand.functions.map { program.client.operations[$0]?.command }
      // A relative path starts in the suite's own directory.
      let suite = (program.client.suite?.command).flatMap { $0.arguments[0].hasPrefix("/") ? $0 : nil }
      commands += ([program.client.command, program.client.builtIn?.command, suite] + operations).map {
        ($0, program)
      }
    }
    for (command, program) in commands {
      let path = secrets.revealed(in: program.effectiveEnvironment["PATH"] ?? "")
      let arguments = command?.mapStrings { $0.replacingLists { _ in "list" } }.arguments
      guard let name = arguments?[0], !name.contains("${"), let image = try? machine(for: program) else { continue }
      if let found = image.program(name, searching: path) {
        guard program.container.source == nil, let file = image.hostPath(of: found),
          let interpreter = Installation.interpreter(of: file),
          !interpreter.isWithin(MachineImage.workingDirectory),
          image.program(interpreter, searching: "") == nil
        else { continue }
        return
          "\(name) needs the interpreter \(quoted(interpreter, limit: 200)), which is missing or hidden from nodes"
      }
      if let source = program.container.source {
        // Another node may write the program to a volume.
        let mayAppear = name.contains("/") && (!name.hasPrefix("/") || !program.container.volumes.isEmpty)
        if mayAppear || program.setup != nil { continue }
        return "the image \(source) has no program \(quoted(name, limit: 200))"
      }
      // The setup command may create the program.
      if program.setup != nil, name.hasPrefix("./") || name.hasPrefix(MachineImage.workingDirectory) { continue }
      if name.hasPrefix("/scenario/") {
        return "there is no executable file \(directory + name.dropFirst("/scenario".count)); build it first"
      }
      if let privileges, name.isWithin("/opt"), !privileges.allows(name) { return privileges.denial(of: "/opt") }
      return name.contains("/")
        ? "cannot find the program \(name); machines can read /usr, /opt, their `mounts`, and the scenario directory as /scenario"
        : "there is no program \(quoted(name)) in \(path); install it"
    }
    return nil
  }
}

extension ServerSettings: IncompletelySupported {
  package func missingFeatures(affecting node: Int?) -> [String] {
    var affecting = Set(nodes.indices)
    if let node, nodes.indices.contains(node) {
      affecting = [node]
      for _ in nodes {
        affecting.formUnion(affecting.flatMap { program(of: $0).dependencies.keys.compactMap(nodes.firstIndex) })
      }
    }
    let declared = affecting.sorted().flatMap { program(of: $0).missingFeatures }
    let sharing = volumeSharing
    let unshared = nodes.indices.flatMap { writer in
      unsharedVolumes(of: writer).filter { !affecting.isDisjoint(with: sharing.nodes(seeing: $0.source)) }.map {
        "sharing \($0.target) of \(nodes[writer]) with other nodes"
      }
    }
    return Set(declared + unshared).sorted()
  }
}

extension ServerSettings: InputDeclaring {
  package var declaredInputs: [DeclaredInputs] {
    // Machines that cannot be created are reported before the run starts.
    Set(allPrograms.compactMap { try? machine(for: $0).container }).map(DeclaredInputs.init)
  }
}
