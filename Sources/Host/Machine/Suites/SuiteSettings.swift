import CFaultlineClients
import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSystem

/// The settings of the client that runs a test suite.
struct SuiteSettings: Hashable, Sendable {
  /// The directory of the `faults` command and of the Python module.
  static let toolDirectory = "/dev/faultline"
  static let tools = [
    "\(toolDirectory)/faults": String(cString: faultline_faults_command),
    "\(toolDirectory)/faultline_faults.py": String(cString: faultline_faults_module),
  ]

  var command = ServerCommand.text("")
  var directory = "/scenario"
  var mounts: [String] = []
  var environment: [String: String] = [:]
  var timeout = Nanoseconds.seconds(1_800)

  static func keys(_ nodes: [String]) -> Section<Self> {
    let placeholders = Placeholders(nodes: nodes)
    return Section("The test suite of the workload `suite`. Its tests can start and stop faults.", Self()) {
      Key("command", \.command, placeholders.command, "The command that runs the tests.").required
      Key("directory", \.directory, .text, "The working directory of the command.")
      Key("mounts", \.mounts, mounts, "Host directories that only the tests can read.").otherwise("none")
      Key(
        "environment", \.environment, placeholders.texts,
        "Environment variables. The tests do not inherit those of the servers."
      ).otherwise("none")
      Key("timeout", \.timeout, .positiveDuration, "The virtual time after which a test counts as hung.")
    }
  }

  private static let mounts = Format<[String]>.list("absolute paths") { field throws(ScenarioError) in
    let path = try field.text("an absolute path")
    guard path.hasPrefix("/"), MachineImage.mounts(showing: [path]) != nil, !path.isWithin("/scenario") else {
      throw field.error(
        "the tests cannot see \(quoted(path)), because every host has its own; use another directory")
    }
    try TrustBoundary.current.authorize(path, namedBy: field, forTests: true)
    return path
  }
}
