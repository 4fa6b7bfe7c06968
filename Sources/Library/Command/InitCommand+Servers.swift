import FaultlineConfiguration
import FaultlineProcesses
import FaultlineSystem

extension InitCommand {
  private static let checks = """
    # By default, this checks that nothing crashes, that no assertion fails, and that health checks recover.
    # To check responses too, uncomment the `client` and `workload` lines.
    # Built-in clients: etcd, http, mariadb, mongodb, mysql, nats, postgres, redis and zookeeper.
    """
  private static let rest = """
    # workload: {type: register, clients: 3, keys: 3, think: 100ms}
    # Your own tests can be the workload instead: {type: test, clients: 1, think: 1s}, with the client {test: {command: pytest /scenario}}
    # `hunt` chooses its own faults. A server that keeps its data only in memory needs this line:
    # hunt: {without: [crash, power]}
    # `run` injects the faults listed here:
    # faults: [{at: 2s, for: 3s, crash: random}]

    """

  func serverScenario() throws -> String {
    if let compose {
      return """
        faultline: 1
        name: \(name)
        compose: \(CanonicalYAML.quoted(relativePath(compose, from: directory)))
        # Image overrides, keyed by service name or image name:
        # images: {app: ./app.tar}
        \(Self.checks)
        # client: {builtin: http, servers: [app], options: {port: 8000, path: /keys/}}
        \(Self.rest)
        """
    }
    let names = ["etcd", "mariadb", "mongodb", "mysql", "nats", "postgres", "redis", "zookeeper"]
    let client =
      names.first { (image ?? command[0]).contains($0.prefix(5)) } ?? "http, options: {port: 8000, path: /keys/}"
    return """
      faultline: 1
      name: \(name)
      duration: 10s
      \(Self.checks)
      cluster:
        nodes: \(nodes)
        program: server
        server:
          # ${name} and ${number} identify the node, and ${peers|%name:7000} expands to a list of all nodes.
          # Each node has its own disk, and can read the directory of this file as /scenario.
          \(try programKeys().joined(separator: "\n    "))
          # The run begins when each node listens on a port.
          ready: {any_port_timeout: 20s}
          # client: {builtin: \(client)}
      # Add `linearizable` for the workload `register`.
      expect: [safety]
      \(Self.rest)
      """
  }

  private func programKeys() throws -> [String] {
    func line(_ arguments: [String]) -> [String] {
      arguments.isEmpty ? [] : ["command: \(CanonicalYAML.list(arguments.map(CanonicalYAML.quoted)))"]
    }
    if let source = image.map({ CommandResolver.exists($0) ? absolutePath($0, in: "") : imageSource($0, in: "") }) {
      do { _ = try ContainerImage.at(source) } catch { throw CommandError(.missingTool, "\(error)") }
      let name = source.hasPrefix("/") ? "./" + relativePath(source, from: directory) : source
      return ["image: \(CanonicalYAML.quoted(name))", "# environment: {NAME: value}"] + line(command)
    }
    var arguments = command
    var mounts = [String]()
    for (index, argument) in command.enumerated() where !argument.isEmpty && (index > 0 || argument.contains("/")) {
      // A directory argument is probably the data directory, which must be on the node's disk.
      guard case let path = absolutePath(argument, in: ""), CommandResolver.exists(path),
        !CommandResolver.exists(path + "/.")
      else { continue }
      arguments[index] = path.isWithin(directory) ? "/scenario/" + relativePath(path, from: directory) : path
      if !path.isWithin(directory), MachineImage.canMount(at: path) { mounts.append(CanonicalYAML.quoted(path)) }
    }
    return line(arguments) + (mounts.isEmpty ? [] : ["mounts: \(CanonicalYAML.list(mounts))"])
  }
}
