import FaultlineConfiguration
import FaultlineScenarioLanguage
import FaultlineSystem

extension ComposeFile {
  /// Translates `ports` into pairs such as `8080:80`. A port without a fixed published number needs no translation.
  mutating func publishedPorts(of service: Service) throws(ScenarioError) -> Tree {
    let expected = "ports such as 8080:80 or 127.0.0.1:8000-8002:80-82"
    var pairs: [String] = []
    for port in service.field.given("ports")?.elements ?? [] {
      var text: String
      if let target = port.given("target") {
        text = try [port.given("published"), target].compactMap(\.self).map(Format<String>.text.read).joined(
          separator: ":")
        text += try port.given("protocol").map(Format<String>.text.read).map { "/" + $0 } ?? ""
      } else {
        text = try port.text(expected)
      }
      text = variables.revealed(text).replacing("/tcp", with: "")
      guard !text.contains("/") else {
        warnings.replace(
          "the published port \(text)", port, in: service.name, by: "has no effect, because it is not TCP")
        continue
      }
      let parts = text.split(separator: ":", omittingEmptySubsequences: false).suffix(2)
      guard parts.count == 2, let first = parts.first, let last = parts.last, !["", "0"].contains(first) else {
        continue
      }
      guard let published = Self.range(first), let targets = Self.range(last) else {
        throw port.mismatch(expected: expected)
      }
      pairs += zip(published, targets).map { "\($0):\($1)" }
    }
    return Tree(pairs, at: service.field.value.location)
  }

  /// Returns the `sysctls` that a scenario can set.
  mutating func sysctls(of service: Service) throws(ScenarioError) -> Tree {
    let supported = ["keepalive_time", "keepalive_intvl", "keepalive_probes", "retries2"].map {
      "net.ipv4.tcp_" + $0
    }
    let location = service.field.value.location
    var values: [String: Tree] = [:]
    for (entry, value) in try service.field.given("sysctls")?.pairs().sorted(by: { $0.key < $1.key }) ?? [] {
      guard supported.contains(entry) else {
        warnings.ignore("sysctls.\(entry)", service.field.element(value), in: service.name)
        continue
      }
      let number = variables.revealed(try service.field.element(value).text("a number"))
      values[entry] = Tree(location: value.location, content: .text(number, plain: true))
    }
    return Tree(values, at: location)
  }

  private static func range(_ text: Substring) -> ClosedRange<UInt16>? {
    let ends = text.split(separator: "-").map { UInt16($0) ?? 0 }
    guard let low = ends.first, let high = ends.last, ends.count <= 2, low > 0, low <= high else { return nil }
    return low...high
  }

  /// Returns the service that `network_mode` names, or nil if it names none.
  func sharedService(of service: Service) throws(ScenarioError) -> Service? {
    guard let field = service.field.given("network_mode") else { return nil }
    let parts = try field.text("a network mode").split(separator: ":", maxSplits: 1).map(String.init)
    guard parts.count == 2, ["service", "container"].contains(parts[0]) else { return nil }
    let found = services.first { other in
      parts[1] == (parts[0] == "service" ? other.name : try? other.field.given("container_name")?.text(""))
    }
    guard let found, !found.nodes.isEmpty else {
      throw field.mismatch(expected: "a service of this project that starts")
    }
    return found
  }

  /// Translates `network_mode`.
  mutating func shareNetwork(of service: Service, replica: Int, in keys: inout [String: Tree]) throws(ScenarioError)
  {
    guard let field = service.field.given("network_mode") else { return }
    var owner = service
    var visited = [service.name]
    while let next = try sharedService(of: owner) {
      guard !visited.contains(next.name) else {
        throw field.error("the services share each other's networks; expected no cycle")
      }
      visited.append(next.name)
      owner = next
    }
    func usesHost(_ service: Service) -> Bool { (try? service.field.given("network_mode")?.text("")) == "host" }
    let mode = try field.text("a network mode")
    if usesHost(owner) {
      // The others have no network until the owner starts.
      let members = services.filter { usesHost($0) && !$0.nodes.isEmpty }
      owner = members.first { $0.field.given("depends_on") == nil } ?? members.first ?? owner
      let consequence = "is replaced by one address and localhost for all services with this mode"
      if mode == "host" { warnings.replace("network_mode: host", field, in: service.name, by: consequence) }
    } else if owner.name == service.name {
      if mode != "bridge" {
        warnings.replace("network_mode: \(mode)", field, in: service.name, by: "has no effect")
      }
      return
    }
    guard let node = owner.nodes.first, node != service.nodes[replica - 1] else { return }
    keys["network_of"] = Tree(node, at: field.value.location)
    keys["hostname"] = owner.field.given("hostname")?.value ?? Tree(node, at: field.value.location)
  }

  /// Returns the `toxiproxy` section if the service is a Toxiproxy server, which Faultline replaces by its own.
  mutating func toxiproxy(of service: Service) throws(ScenarioError) -> Tree? {
    let image = try service.field.given("image").map(Format<String>.text.read).map(variables.revealed) ?? ""
    let program = try service.field.given("entrypoint")?.words(&variables).first ?? "toxiproxy"
    let isServer = ["toxiproxy", "toxiproxy-server"].contains(program.pathParts.last)
    guard image.contains(#/(^|/)toxiproxy([:@][^/]*)?$/#), isServer else { return nil }
    let arguments =
      try (service.field.given("entrypoint")?.words(&variables) ?? [])
      + (service.field.given("command")?.words(&variables) ?? [])
    let words = arguments.flatMap { $0.split(separator: "=", maxSplits: 1) }
    func option(_ name: String) -> String? {
      words.drop { $0 != "-" + name && $0 != "--" + name }.dropFirst().first.map(String.init)
    }
    var section = Tree([:], at: service.field.value.location)
    if let port = option("port") { try section.set("port", to: port) }
    if let path = option("config") {
      try section.set(
        "proxies", at: section.location, to: try configuration(at: absolutePath(path, in: "/"), of: service))
    }
    return section
  }

  /// Reads the JSON file that a service has mounted at `path`.
  private mutating func configuration(at path: String, of service: Service) throws(ScenarioError) -> Tree {
    for volume in service.field.given("volumes")?.elements ?? [] {
      let mount = try ComposeMounts.Mount(volume)
      guard mount.isHostPath, case let target = absolutePath(mount.target, in: "/"), path.isWithin(target) else {
        continue
      }
      let file = try paths.hostPath(
        volume.element(Tree(mount.source + path.dropFirst(target.count), at: volume.value.location)))
      if let tree = try YAMLTree.read(text: SourceText.read(path: file), file: file) { return tree }
    }
    throw service.field.error("no volume has the Toxiproxy configuration \(quoted(path)); expected a bind mount")
  }
}
