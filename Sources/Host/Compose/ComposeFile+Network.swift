import FaultlineLanguage
import FaultlineScenarioLanguage
import FaultlineSystem

extension ComposeFile {
  /// Translates `ports` into pairs such as `8080:80`. A port without a fixed published number needs no translation.
  mutating func publishedPorts(of service: Service) throws(ScenarioError) -> Tree {
    let expected = "ports such as 8080:80 or 127.0.0.1:8000-8002:80-82"
    var pairs: [String] = []
    for port in service.field.given("ports")?.elements ?? [] {
      var text: String
      if let target = port.inner("target") {
        text = try [port.given("published"), target].compactMap(\.self).map(Format<String>.text.read).joined(
          separator: ":")
        text += try port.given("protocol").map(Format<String>.text.read).map { "/" + $0 } ?? ""
      } else {
        text = try port.text(expected)
      }
      text = variables.revealed(text).replacing("/tcp", with: "")
      guard !text.contains("/") else {
        ignore("ports other than TCP", in: service.name)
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

  private static func range(_ text: Substring) -> ClosedRange<UInt16>? {
    let ends = text.split(separator: "-").map { UInt16($0) ?? 0 }
    guard let low = ends.first, let high = ends.last, ends.count <= 2, low > 0, low <= high else { return nil }
    return low...high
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
      let parts = try parts(of: volume).map(variables.revealed)
      guard parts.count > 1, case let target = absolutePath(parts[1], in: "/"), path.isWithin(target) else {
        continue
      }
      let file = try volume.element(Tree(parts[0] + path.dropFirst(target.count), at: volume.value.location))
        .hostPath()
      if let tree = try YAMLTree.read(text: SourceText.read(path: file), file: file) { return tree }
    }
    throw service.field.error("no volume has the Toxiproxy configuration \(quoted(path)); expected a bind mount")
  }
}
