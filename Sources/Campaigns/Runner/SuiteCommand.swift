import FaultlineConsole
import FaultlineLanguage
import FaultlineScenarioLanguage
import FaultlineSystem
import Foundation

/// A test command of the user, such as `pytest tests`, which is to run in the simulation as it would in their shell.
package struct SuiteCommand {
  private var arguments: [String]
  private let directory = FileManager.default.currentDirectoryPath
  private let environment = ProcessInfo.processInfo.environment
  /// The directories of programs that the system does not include, such as those of a virtual environment.
  private var programDirectories: [String] = []

  /// Finds the program of a nonempty command.
  ///
  /// - Throws: `CommandError` if there is no such program.
  package init(_ arguments: [String]) throws {
    // The command `faults` exists only in the simulation, so a shell has to find it there.
    self.arguments = arguments[0] == "faults" ? ["sh", "-c", "exec \"$@\"", "sh"] + arguments : arguments
    let name = self.arguments[0]
    let searched = (environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(name)" }
    let candidates = (name.contains("/") ? [name] : searched).map { absolutePath($0, in: "") }
    guard let program = candidates.first(where: CommandResolver.isProgram) else {
      throw CommandError(
        .missingTool, "cannot find the test command \(quoted(name)); expected an executable program")
    }
    self.arguments[0] = program
    let activated = ["VIRTUAL_ENV", "CONDA_PREFIX"].compactMap { environment[$0] }.map { $0 + "/bin" }
    programDirectories = (activated + [Self.parent(of: program)]).filter(\.isDirectory)
  }

  /// The `--set` arguments that replace a scenario's clients, faults and checks by this suite.
  package var settings: [String] {
    func list(_ texts: [String]) -> String { CanonicalYAML.list(texts.map(CanonicalYAML.quoted)) }
    var variables = [("PATH", (programDirectories + [Self.systemPath]).joined(separator: ":"))]
    // This is where `pip install --user` puts its packages.
    if let home = environment["HOME"], programDirectories.contains(home + "/.local/bin") {
      variables.append(("PYTHONUSERBASE", home + "/.local"))
    }
    let suite = CanonicalYAML.map([
      ("command", list(arguments.map(\.escapingPlaceholders))), ("directory", CanonicalYAML.quoted(directory)),
      ("mounts", list(mounts)),
      ("environment", CanonicalYAML.map(variables.map { ($0, CanonicalYAML.quoted($1)) })),
    ])
    return [
      "cluster.server.client={suite: \(suite)}", "workload={type: suite}", "faults=[]", "hunt={}",
      "expect=[safety]",
      "duration=10ms", "heal_at=10ms",
    ]
  }

  private static let systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

  /// The working directory, and the installations of the program and of its interpreter.
  private var mounts: [String] {
    let programs = ([arguments[0]] + programDirectories.map { $0 + "/python3" }).filter(CommandResolver.exists)
    let installations = (programDirectories + programs.compactMap { resolvedPath($0) }.map(Self.parent)).map {
      path in
      let prefix = Self.parent(of: path)
      // Version managers such as pyenv have scripts in `shims`.
      return ["bin", "shims"].contains(path.pathParts.last) && prefix != "/" && prefix != environment["HOME"]
        ? prefix : path
    }
    let visible = CommandResolver.software.filter { $0 != "/opt" }
    return Set([directory] + installations).filter { !visible.contains(where: $0.isWithin) }.sorted()
  }

  private static func parent(of path: String) -> String {
    URL(fileURLWithPath: path).deletingLastPathComponent().path
  }
}
