import FaultlineClients
import FaultlineEngine
import FaultlineObservation
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSystem
import FaultlineTestControl

extension ServerSettings {
  /// The server settings of one node. `ServerKeys.swift` documents each setting.
  struct Program: Hashable, Sendable {
    struct Leadership: Hashable, Sendable {
      var from = ""
      var until: String?
    }

    struct Readiness: Hashable, Sendable {
      var port: UInt16?
      var line: String?
      var command: ServerCommand?
      var afterInit: ServerCommand?
      var settlingTime: Nanoseconds?
    }

    struct Health: Hashable, Sendable {
      var command: ServerCommand?
      var interval = Nanoseconds.seconds(2)
      var timeout = Nanoseconds.seconds(5)
    }

    enum Exit: String, CaseIterable, Sendable { case violation, restart, finish, retry }
    enum Condition: String, CaseIterable, Sendable { case started, ready, finished }

    var command: ServerCommand?
    var setup: ServerCommand?
    var reusesSetup = false
    var startSpread = Nanoseconds.zero
    var processes: [String: ServerCommand] = [:]
    var files: [String: String] = [:]
    var environment: [String: String] = [:]
    var readiness: Readiness?
    var after: [String] = []
    var initialization: ServerCommand?
    var shufflesThreads = false
    var isContended = false
    var declaredCPUs: Int?
    var tcp = TCPSettings()
    var onExit = Exit.violation
    var container = ContainerSettings()
    var declaredHealth: Health?
    var usesImageHealth = true
    var declaredStopSignal: StopSignal?
    /// The `depends_on` conditions, keyed by node name.
    var dependencies: [String: Condition] = [:]
    var hostname: String?
    var aliases: [String] = []
    var address: UInt32?
    var networkOwner: String?
    var missingFeatures: [String] = []
    var allowedCrashes: [TextPattern] = []
    var leader: Leadership?
    var values: [String: ValueSource] = [:]
    var highlight: TextPattern?
    var metrics: MetricsEndpoint?
    var exportsTraces = false
    var controlPort: UInt16?
    var ports: [PublishedPort] = []
    var toxiproxy: ToxiproxySettings?
    var client = ClientSettings()
    var usesVirtualEnvironment = false
    private(set) var isClient = false

    /// The health check of the scenario, or else that of the image.
    var health: Health? {
      guard declaredHealth == nil, usesImageHealth else { return declaredHealth }
      return container.image?.healthCommand.map { Health(command: .list($0.map(\.escapingPlaceholders))) }
    }

    /// Returns the number of CPUs that the program sees. Worker pools can race only if there are several, so the
    /// seed chooses the number along with a random schedule. It is the same for all machines of a run.
    func cpus(seed: UInt64) -> Int {
      let counts = shufflesThreads ? [1, 2, 2, 2, 4, 4, 4, 8] : [1]
      let choice = Choices(seed: seed).choose(.cpuCount, Entities(0), 0, below: UInt64(counts.count))
      return declaredCPUs ?? counts[Int(choice)]
    }

    var stopSignal: StopSignal {
      declaredStopSignal ?? container.image.flatMap { StopSignal($0.stopSignal) } ?? .terminate
    }

    /// The names that resolve to the node, besides its own. A sidecar's hostname is that of another node.
    var otherNames: [String] { (networkOwner == nil ? [hostname].compactMap(\.self) : []) + aliases }

    /// Returns the server command, followed by the commands of the additional processes.
    func commands(expandingLists expand: (String) -> String = { $0.replacingLists { _ in "list" } }) -> [(
      name: String?, command: ServerCommand
    )] {
      guard let server = container.command(command?.mapStrings(expand)) else { return [] }
      return [(nil, server)] + processes.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    var effectiveEnvironment: [String: String] {
      var defaults = MachineImage.environment.merging(exportsTraces ? TraceReceiver.environment : [:]) { $1 }
      if let image = container.image {
        for name in ["HOME", "USER", "LANG", "TZ"] { defaults[name] = nil }
        defaults["HOSTNAME"] = hostname ?? "${name}"
        defaults.merge(image.environment.mapValues(\.escapingPlaceholders)) { $1 }
      } else if usesVirtualEnvironment, !isClient || client.builtIn == nil {
        // Commands find the project's virtual environment, as they do after its activation.
        defaults["PATH"] = "/scenario/.venv/bin:" + (defaults["PATH"] ?? "")
      }
      // These cannot be overridden, because assertions written to any other file would be silently lost.
      let forced = MachineImage.environment.filter { $0.key.hasPrefix("ANTITHESIS_") }
      var all = environment.merging(defaults) { own, _ in own }.merging(forced) { $1 }
      if container.source == nil { all["PATH"] = all["PATH"].map(CommandResolver.expandingWildcards) }
      return all
    }

    /// The program settings for this server's clients. Clients use the server's container image but not its
    /// volumes. Built-in clients and test suites do not use the image, because few images include their tools.
    var clientProgram: Program {
      var program = self
      program.isClient = true
      program.hostname = nil
      program.container = ContainerSettings(
        source: client.image ?? (client.builtIn == nil && client.suite == nil ? container.source : nil))
      // With a variable such as PYTHONPATH, an untrusted project could run its code in the user's tests.
      program.environment = client.suite?.environment ?? environment
      if client.builtIn != nil, client.image != nil { program.container.directory = MachineImage.workingDirectory }
      return program
    }

    func portable(in baseDirectory: String) -> Program {
      var program = self
      program.container.makePortable(in: baseDirectory)
      program.client.image = client.image?.relative(to: baseDirectory)
      return program
    }

    /// The `values`, with the one for which `leader` is short.
    var valueSources: [String: ValueSource] {
      values.merging(leader.map { [ValueName.role: .role(from: $0.from, until: $0.until)] } ?? [:]) { $1 }
    }

    var findsLeader: Bool { leader != nil || values[ValueName.role] != nil }

    var launcher: Launcher {
      var launcher = Launcher()
      launcher.environment = effectiveEnvironment
      launcher.shufflesThreads = shufflesThreads
      launcher.isContended = isContended
      if let image = container.image, let account = try? image.account(container.user ?? image.user) {
        launcher.container = (account, container.directory ?? image.directory)
      }
      return launcher
    }
  }

  /// A port of the clients' localhost that leads to a port of a node.
  struct PublishedPort: Hashable, Sendable {
    let published, target: UInt16
  }
}
