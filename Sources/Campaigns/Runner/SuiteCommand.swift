import FaultlineConfiguration
import FaultlineConsole
import FaultlineProcesses
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import FaultlineText
import Foundation

/// A test command of the user, such as `pytest tests`, which is to run in the simulation as it would in their shell.
package struct SuiteCommand {
  private let command: ConcealedCommand
  private var arguments: [String]
  private let directory = FileManager.default.currentDirectoryPath
  private let environment = ProcessInfo.processInfo.environment
  /// The directories of programs that the system does not include, such as those of a virtual environment.
  private var programDirectories: [String] = []
  /// Whether the program is on the `PATH`, or in an activated virtual environment.
  private var isNamedByEnvironment = false
  /// Whether there is no scenario. No untrusted project is involved then, so the tests get the user's environment.
  private let isAlone: Bool
  private var builtTests: [String] = []

  /// Finds the program of a nonempty command. Without a scenario, also builds the tests.
  ///
  /// - Throws: `CommandError` if there is no such program, or if the build fails.
  package init(_ command: ConcealedCommand, isAlone: Bool) throws {
    self.command = command
    self.isAlone = isAlone
    let arguments = command.arguments
    // The command `faults` exists only in the simulation, so a shell has to find it there.
    self.arguments = arguments[0] == "faults" ? ["sh", "-c", "exec \"$@\"", "sh"] + arguments : arguments
    let name = self.arguments[0]
    let searched = (environment["PATH"] ?? "").split(separator: ":").map { absolutePath(String($0), in: "") }
    let candidates = name.contains("/") ? [absolutePath(name, in: "")] : searched.map { "\($0)/\(name)" }
    guard let program = candidates.first(where: CommandResolver.isProgram) else {
      throw CommandError(
        .badInput, "cannot find the test command \(quoted(name)); expected an executable program")
    }
    self.arguments[0] = program
    let activated = ["VIRTUAL_ENV", "CONDA_PREFIX"].compactMap { environment[$0] }.map { $0 + "/bin" }
    programDirectories = (activated + [program.parentPath]).filter(\.isDirectory)
    isNamedByEnvironment = (activated + searched).contains(program.parentPath)
    guard isAlone else { return }
    programDirectories += searched.filter(\.isDirectory)
    let build = TestBuild(self.arguments, of: command, in: directory, masking: secrets)
    self.arguments = try build.perform()
    builtTests = [build.directory]
  }

  /// Rejects a program whose symlinks lead to a directory that an untrusted scenario may not read. A program that the
  /// environment does not name may belong to that project, which must not choose what the tests can read.
  package func checkSymlinks(for scenario: Scenario) throws {
    guard !isNamedByEnvironment, let granted = scenario.privileges?.paths else { return }
    let program = arguments[0]
    let named = installation(with: program.parentPath)
    let allowed = Self.visible + granted + [directory, named]
    let targets = ([named] + Installation.directories(behind: program)).map { resolvedPath($0) ?? $0 }
    for target in targets where !allowed.contains(where: target.isWithin) {
      let message =
        "the test command or the python3 beside it is a symlink into \(target); "
        + "if the tests may read that directory, allow it with \(Privileges.option(granting: target))"
      throw CommandError(.badInput, message.sanitizedLine)
    }
  }

  /// The `--set` arguments that replace a scenario's clients, faults, checks and variations by this suite.
  package var settings: [String] {
    func list(_ texts: [String]) -> Tree { .list(texts.map(Tree.string)) }
    let variables = isAlone ? userVariables : programVariables
    let references =
      variables.filter { $1 == Self.reference(to: $0) }.keys.sorted().map { "env:\($0)" }
      + command.references.map(\.text)
    let suite = Tree.map([
      ("command", list(arguments.map(command.escaped))), ("directory", .string(directory)),
      ("mounts", list(mounts)),
      ("environment", .map(sorting: variables.mapValues(Tree.string))),
    ])
    return [
      "cluster.server.client={suite: \(suite)}", "workload={type: suite}", "faults=[]", "hunt={}", "sweep={}",
      "expect=[safety]", "duration=10ms", "heal_at=10ms",
    ] + (references.isEmpty ? [] : ["\(Secrets.referencesKey)=\(list(references))"])
  }

  private var programVariables: [String: String] {
    var variables = ["PATH": (programDirectories + [Self.systemPath]).joined(separator: ":")]
    // This is where `pip install --user` puts its packages.
    if let home = environment["HOME"], programDirectories.contains(home + "/.local/bin") {
      variables["PYTHONUSERBASE"] = home + "/.local"
    }
    return variables
  }

  /// The variables that differ between terminals, or from one command to the next. They would change the run.
  private static let sessionVariable = TextPattern(
    known: "^(?:_|(?:OLD)?PWD|SHLVL|TMPDIR|COLUMNS|LINES|DISPLAY|WINDOWID|STY|PS1|LS_COLORS|(?:COLOR)?TERM)$"
      + "|^(?:FAULTLINE_|SSH_|TMUX|I?TERM_|GNOME_TERMINAL_|XDG_SESSION_|DBUS_|VSCODE_)|[^A-Za-z0-9_]")

  /// The user's variables. Only paths and the locale are stored in the scenario, because the rest may be secret.
  private var userVariables: [String: String] {
    var variables = ["PWD": directory.escapingPlaceholders]
    for (name, value) in environment where !Self.sessionVariable.matches(name) {
      let isPublic = Assignment(name: name, value: value).isPublic
      variables[name] = isPublic ? value.escapingPlaceholders : Self.reference(to: name)
    }
    return variables
  }

  private static func reference(to name: String) -> String { "${env:\(name)}" }

  /// The secrets of the command and of the user's variables.
  private var secrets: Secrets {
    var secrets = command.secrets
    for (name, text) in userVariables where text == Self.reference(to: name) {
      secrets.mask(environment[name] ?? "")
    }
    return secrets
  }

  private static let systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

  /// The directories that the tests can always read.
  private static let visible = CommandResolver.software.filter { $0 != "/opt" }

  /// The working directory, and the installations of the program and of its interpreter.
  private var mounts: [String] {
    let programs = [arguments[0]] + programDirectories.map { $0 + "/python3" }
    let installations = programDirectories.map(installation(with:)) + programs.flatMap(Installation.directories)
    let others = (installations + userPaths).filter { path in
      !(Self.visible + [directory]).contains(where: path.isWithin) && MachineImage.mounts(showing: [path]) != nil
    }
    return Set([directory] + others).sorted()
  }

  /// Without a scenario, the tests also see the repository, and all that the user's variables name, such as `HOME`.
  private var userPaths: [String] {
    guard isAlone else { return [] }
    let ancestors = sequence(first: directory) { $0 == "/" ? nil : $0.parentPath }
    let repositories = ancestors.filter { CommandResolver.exists($0 + "/.git") }
    let named = environment.filter { !Self.sessionVariable.matches($0.key) && $0.key != "PATH" }.values
    let outside = arguments.dropFirst().filter { $0.hasPrefix("/") || $0.hasPrefix("../") }
    let linked = FileTree.names(in: directory).compactMap { resolvedPath("\(directory)/\($0)") }
    return repositories + linked + (named + outside + builtTests + editablePackages).flatMap(Assignment.paths)
  }

  /// The directories that `pip install --editable` has added to the Python of the command.
  private var editablePackages: [String] {
    let library = arguments[0].parentPath.parentPath + "/lib"
    let sites = FileTree.names(in: library).filter { $0.hasPrefix("python") }.map {
      "\(library)/\($0)/site-packages"
    }
    let files = sites.flatMap { site in
      FileTree.names(in: site).filter { $0.hasSuffix(".pth") }.map { "\(site)/\($0)" }
    }
    let lines = files.flatMap { (try? String(contentsOfFile: $0, encoding: .utf8))?.split(separator: "\n") ?? [] }
    return lines.filter { $0.hasPrefix("/") }.map(String.init)
  }

  private func installation(with programDirectory: String) -> String {
    programDirectory.isWithin(directory) ? directory : Installation.directory(with: programDirectory)
  }
}
