import FaultlineConfiguration
import FaultlineProcesses
import FaultlineSystem

/// An Antithesis-style test template. It consists of the commands that all nodes provide in template directories
/// with the same name.
struct TestTemplate {
  /// The kind of a test command. The raw value is its file name prefix.
  enum Kind: String, CaseIterable {
    case first = "first_"
    case parallel = "parallel_driver_"
    case serial = "serial_driver_"
    case singleton = "singleton_driver_"
    case anytime = "anytime_"
    case eventually = "eventually_"
    case finally = "finally_"

    var isDriver: Bool { [.parallel, .serial, .singleton].contains(self) }
  }

  struct Command: Equatable {
    let kind: Kind
    let node: Int
    let path: String

    /// The command's name in the form `template/command`.
    var name: String { path.split(separator: "/").suffix(2).joined(separator: "/") }
  }

  static let defaultDirectory = "/opt/antithesis/test/v1"

  let name: String
  let commands: [Command]
}

extension ServerSettings {
  /// Returns the templates that a run can choose from, sorted by name.
  func templates() throws -> [TestTemplate] {
    guard template != "none" else { return [] }
    let directory = templateDirectory ?? TestTemplate.defaultDirectory
    var commands: [String: [TestTemplate.Command]] = [:]
    for node in nodes.indices where templateDirectory != nil || program(of: node).container.source != nil {
      let image = try machine(for: program(of: node))
      for name in image.names(in: directory) where name == template ?? name {
        for file in image.names(in: "\(directory)/\(name)") where !file.hasPrefix("helper_") {
          guard let command = try Self.command(file, in: "\(directory)/\(name)", of: image, on: node) else {
            continue
          }
          commands[name, default: []].append(command)
        }
      }
    }
    guard !commands.isEmpty || template == nil && templateDirectory == nil else {
      throw ProcessError(description: "no node has a test command in \(directory)/\(template ?? "*")")
    }
    return try commands.sorted { $0.key < $1.key }.map { name, commands in
      guard commands.contains(where: { $0.kind.isDriver || $0.kind == .anytime }) else {
        throw ProcessError(
          description:
            "the template \(quoted(name)) has nothing to run; expected a driver or an anytime_ command, or another name in cluster.server.template"
        )
      }
      return TestTemplate(name: name, commands: commands)
    }
  }

  /// Returns the test command for a directory entry, or nil for a subdirectory or a data file.
  private static func command(_ file: String, in directory: String, of image: MachineImage, on node: Int) throws
    -> TestTemplate.Command?
  {
    let path = "\(directory)/\(file)"
    let kind = TestTemplate.Kind.allCases.first { file.hasPrefix($0.rawValue) }
    guard let real = image.hostPath(of: path), !CommandResolver.exists(real + "/.") else { return nil }
    switch (kind, CommandResolver.isProgram(real)) {
    case (let kind?, true): return TestTemplate.Command(kind: kind, node: node, path: path)
    case (nil, false): return nil
    case (_?, false): throw ProcessError(description: "the test command \(path) is not executable")
    case (nil, true):
      let prefixes = alternatives(TestTemplate.Kind.allCases.map(\.rawValue) + ["helper_"])
      throw ProcessError(
        description: "found the test command \(path); expected a name that begins with \(prefixes)")
    }
  }
}
