import CFaultlineClients
import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSystem

/// The settings of the client that runs a test suite.
package struct SuiteSettings: Hashable, Sendable {
  /// The `faults` command, and the Python module as a package that pytest loads by its entry point.
  package static let tools = Dictionary(
    uniqueKeysWithValues: [
      ("faults", String(cString: faultline_faults_command)),
      ("faultline_faults.py", String(cString: faultline_faults_module)),
      ("faultline_faults-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: faultline-faults\nVersion: 1\n"),
      ("faultline_faults-1.dist-info/entry_points.txt", "[pytest11]\nfaultline_faults = faultline_faults\n"),
    ].map { ("\(MachineImage.toolDirectory)/\($0)", $1) })

  package var command = ServerCommand.text("")
  package var directory = "/scenario"
  package var mounts: [String] = []
  package var environment: [String: String] = [:]
  package var timeout = Nanoseconds.seconds(1_800)

  package static func keys(_ nodes: [String]) -> Section<Self> {
    let placeholders = Placeholders(nodes: nodes)
    return Section("The test suite of the workload `suite`. Its tests can start and stop faults.", Self()) {
      Key("command", \.command, placeholders.command, "The command that runs the tests.").required
      Key("directory", \.directory, .text, "The working directory of the command.")
      Key(
        "mounts", \.mounts, mounts, "Host directories that only the tests can read. Their changes stay in the run."
      ).otherwise("none")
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
