import FaultlineConfiguration
import FaultlineConsole
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import FaultlineText
import Foundation

/// A test command of the user, such as `pytest tests`, which is to run in the simulation as it would in their shell.
package struct SuiteCommand {
  private var arguments: [String]
  private let directory = FileManager.default.currentDirectoryPath
  private let environment = ProcessInfo.processInfo.environment
  /// The directories of programs that the system does not include, such as those of a virtual environment.
  private var programDirectories: [String] = []
  /// Whether the program is on the `PATH`, or in an activated virtual environment.
  private var isNamedByEnvironment = false

  /// Finds the program of a nonempty command.
  ///
  /// - Throws: `CommandError` if there is no such program.
  package init(_ arguments: [String]) throws {
    // The command `faults` exists only in the simulation, so a shell has to find it there.
    self.arguments = arguments[0] == "faults" ? ["sh", "-c", "exec \"$@\"", "sh"] + arguments : arguments
    let name = self.arguments[0]
    let searched = (environment["PATH"] ?? "").split(separator: ":").map { absolutePath(String($0), in: "") }
    let candidates = name.contains("/") ? [absolutePath(name, in: "")] : searched.map { "\($0)/\(name)" }
    guard let program = candidates.first(where: CommandResolver.isProgram) else {
      throw CommandError(
        .missingTool, "cannot find the test command \(quoted(name)); expected an executable program")
    }
    self.arguments[0] = program
    let activated = ["VIRTUAL_ENV", "CONDA_PREFIX"].compactMap { environment[$0] }.map { $0 + "/bin" }
    programDirectories = (activated + [Self.parent(of: program)]).filter(\.isDirectory)
    isNamedByEnvironment = (activated + searched).contains(Self.parent(of: program))
  }

  /// Rejects a program whose symlinks lead to a directory that an untrusted scenario may not read. A program that the
  /// environment does not name may belong to that project, which must not choose what the tests can read.
  package func checkSymlinks(for scenario: Scenario) throws {
    guard !isNamedByEnvironment, let granted = scenario.privileges?.paths else { return }
    let program = arguments[0]
    let parent = Self.parent(of: program)
    let named = installation(with: parent)
    let allowed = Self.visible + granted + [directory, named]
    let targets = [resolvedPath(named), installation(of: program), installation(of: Self.interpreter(in: parent))]
    for case let target? in targets where !allowed.contains(where: target.isWithin) {
      let message =
        "the test command or the python3 beside it is a symlink into \(target); "
        + "if the tests may read that directory, allow it with \(Privileges.option(granting: target))"
      throw CommandError(.badInput, message.sanitizedLine)
    }
  }

  /// The `--set` arguments that replace a scenario's clients, faults, checks and variations by this suite.
  package var settings: [String] {
    func list(_ texts: [String]) -> Tree { .list(texts.map(Tree.string)) }
    var variables = [("PATH", (programDirectories + [Self.systemPath]).joined(separator: ":"))]
    // This is where `pip install --user` puts its packages.
    if let home = environment["HOME"], programDirectories.contains(home + "/.local/bin") {
      variables.append(("PYTHONUSERBASE", home + "/.local"))
    }
    let suite = Tree.map([
      ("command", list(arguments.map(\.escapingPlaceholders))), ("directory", .string(directory)),
      ("mounts", list(mounts)),
      ("environment", .map(variables.map { ($0, .string($1)) })),
    ])
    return [
      "cluster.server.client={suite: \(suite)}", "workload={type: suite}", "faults=[]", "hunt={}", "sweep={}",
      "expect=[safety]", "duration=10ms", "heal_at=10ms",
    ]
  }

  private static let systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

  /// The directories that the tests can always read.
  private static let visible = CommandResolver.software.filter { $0 != "/opt" }

  /// The working directory, and the installations of the program and of its interpreter.
  private var mounts: [String] {
    let programs = [arguments[0]] + programDirectories.map(Self.interpreter)
    let installations = programDirectories.map(installation(with:)) + programs.compactMap(installation(of:))
    return Set([directory] + installations).filter { !Self.visible.contains(where: $0.isWithin) }.sorted()
  }

  /// Returns the installation to which a program's symlinks lead, or nil if there is no such program.
  private func installation(of program: String) -> String? {
    guard CommandResolver.exists(program), let resolved = resolvedPath(program) else { return nil }
    return installation(with: Self.parent(of: resolved))
  }

  /// Returns the directory with all the files that the programs in `programDirectory` need.
  private func installation(with programDirectory: String) -> String {
    guard !programDirectory.isWithin(directory) else { return directory }
    let prefix = Self.parent(of: programDirectory)
    // Version managers such as pyenv have scripts in `shims`.
    let hasPrefix = ["bin", "shims"].contains(programDirectory.pathParts.last)
    return hasPrefix && prefix != "/" && prefix != environment["HOME"] ? prefix : programDirectory
  }

  private static func interpreter(in directory: String) -> String { directory + "/python3" }

  private static func parent(of path: String) -> String {
    URL(fileURLWithPath: path).deletingLastPathComponent().path
  }
}
