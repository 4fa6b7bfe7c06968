import ArgumentParser
import FaultlineCommand
import FaultlineRun

/// `faultline-lab digests`: prints the digests of scenarios, for a golden file.
struct DigestsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "digests", abstract: "Run scenarios and print their digests as a JSON object.")

  @Argument(help: "Scenario files and directories.", completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Flag(help: "Collect spans and sample metrics, which must not change the digests.")
  var telemetry = false

  func run() throws {
    var lines: [String] = []
    let files = try ScenarioFiles.read(paths)
    ScenarioFiles.warnAboutSkippedEntries(in: paths)
    for file in files {
      let result = try Run(file.scenario.withoutChecks, telemetry: telemetry ? nil : .off).perform()
      lines.append("  \"\(file.scenario.name)\": \"\(result.digest.hexadecimal)\"")
    }
    try Terminal.print("{\n\(lines.joined(separator: ",\n"))\n}\n")
  }
}
