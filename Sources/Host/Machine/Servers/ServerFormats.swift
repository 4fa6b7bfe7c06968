import FaultlineConfiguration
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSockets
import FaultlineSystem

extension Format<String> {
  static let directory = Format(
    read: { field throws(ScenarioError) in
      let path = absolutePath(try field.text("a directory"), in: field.value.location.directory)
      try TrustBoundary.current.authorize(path, namedBy: field)
      return path
    },
    write: Tree.string, schema: ["type": "string"])

  static func node(_ nodes: [String]) -> Format {
    text.checked { _, field throws(ScenarioError) in _ = try field.word(of: nodes) }
  }

  static let hostname = text.checked { name, field throws(ScenarioError) in
    let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
    guard isPlain, (1...64).contains(name.count) else { throw field.mismatch(expected: "a hostname") }
  }
}

extension Format<UInt32> {
  static let address = Format<UInt32>(
    expected: "the IPv4 address of a host, such as 172.20.0.2",
    parse: { text in
      guard let ip = SocketAddress.parseIP(text), (1..<224).contains(ip >> 24), ip >> 24 != 127 else { return nil }
      return ip
    },
    write: { Tree.string(SocketAddress.text($0)) })
}

extension Format<[String: ServerSettings.Program.Condition]> {
  static func conditions(_ nodes: [String]) -> Format {
    let condition = Format<ServerSettings.Program.Condition>.word
    return Format(
      read: { field throws(ScenarioError) in
        _ = try FieldReader(field.value, name: field.name, keys: nodes)
        var conditions: [String: ServerSettings.Program.Condition] = [:]
        for (node, value) in field.entries ?? [] { conditions[node] = try condition.read(value) }
        return conditions
      },
      write: {
        Tree.map(
          $0.sorted { $0.key < $1.key }.map { ($0.key, .plain($0.value.rawValue)) },
          quoting: CanonicalYAML.isAmbiguous)
      },
      schema: ["type": "object", "additionalProperties": condition.schema])
  }
}

extension Format<[String]> {
  static let mounts = list("absolute paths") { field throws(ScenarioError) in
    let expected =
      "an absolute path outside of /usr, /opt, /etc, /tmp, /data and the other directories that every host has"
    let path = try field.text(expected)
    guard MachineImage.canMount(at: path), !(path + "/").hasPrefix("/scenario/") else {
      throw field.mismatch(expected: expected)
    }
    try TrustBoundary.current.authorize(path, namedBy: field)
    return path
  }
}

extension Format<[ServerSettings.PublishedPort]> {
  static let publishedPorts = Format(
    read: { field throws(ScenarioError) in
      try field.list("a list of ports").map { element throws(ScenarioError) in
        let expected = "two ports, such as \"8080:80\""
        let ports = try element.text(expected).split(separator: ":").map { UInt16($0) ?? 0 }
        guard ports.count == 2, !ports.contains(0) else { throw element.mismatch(expected: expected) }
        return ServerSettings.PublishedPort(published: ports[0], target: ports[1])
      }
    },
    write: { Tree.list($0.map { Tree.string("\($0.published):\($0.target)") }) },
    schema: ["type": "array", "items": ["type": "string"]])
}
