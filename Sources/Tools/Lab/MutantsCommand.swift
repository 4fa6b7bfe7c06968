import ArgumentParser
import FaultlineCommand
import FaultlineMutants
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// `faultline-lab mutants`: tests whether the checks find known defects.
struct MutantsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "mutants",
    abstract: "Test whether the scenarios find known defects (mutation testing).",
    discussion: """
      Applies each patch in the directory separately to a copy of the package in .build/mutants, and builds it in \
      the configuration of this executable. The scenarios then run with one seed after another until ten seeds have \
      found the defect, while the next mutant is built. After an interruption, run the same command again to resume. \
      The results are written to a file when all mutants are done.

      Before that, each mutant must fail its regressions, and the program without the defect must pass them. \
      Regressions are the scenarios in scenarios/regressions that are named after the mutant.
      """)

  @Argument(help: "The directory of patches; by default Tests/Mutants.", completion: .directory)
  var directory: String?

  @Option(help: "Maximum number of seeds for each mutant in each scenario.")
  var seeds = 2_000

  @Option(
    parsing: .upToNextOption,
    help: "The scenario files and directories to run against each mutant; by default scenarios/hunt.",
    completion: .file(extensions: ["yaml", "yml"]))
  var scenarios: [String] = []

  @Option(parsing: .upToNextOption, help: "Test only these mutants.")
  var only: [String] = []

  @Option(
    help: ArgumentHelp(
      "Write the results to this file; by default results/mutants.md if all mutants are tested.", valueName: "file")
  )
  var out: String?

  @Option(
    help: ArgumentHelp("Also write an HTML report of how quickly each mutant is found.", valueName: "file"))
  var report: String?

  @OptionGroup var jobs: Jobs

  @Flag(help: "Only check that every patch applies and compiles.")
  var check = false

  @Flag(help: "Only build the mutants, and print the paths of their executables.")
  var build = false

  @Flag(help: "Only build the mutants, and check that each fails its regression scenarios.")
  var regressions = false

  @Flag(help: "Build only the unmodified program instead of the mutants; requires --build.")
  var core = false

  @Flag(help: "Print only the result and errors, no progress.")
  var quiet = false

  func validate() throws {
    guard (1...1_000_000).contains(seeds) else { throw ValidationError("--seeds must be from 1 to 1,000,000") }
    guard [check, build, regressions].count(where: { $0 }) < 2 else {
      throw ValidationError("--check, --build and --regressions are mutually exclusive")
    }
    guard !core || (build && only.isEmpty && directory == nil) else {
      throw ValidationError("--core requires --build, and cannot be combined with a directory or --only")
    }
    if regressions || build || check, !scenarios.isEmpty {
      throw ValidationError("--scenarios cannot be combined with --check, --build or --regressions")
    }
  }

  func run() throws {
    let tree = WorkTree(packageRoot: try Self.packageRoot())
    let own = "\(tree.packageRoot)/Tests/Mutants"
    var mutants = try read(directory ?? own)
    let sources = try tree.sources()
    guard let swift = MutantBuilder.toolchain() else {
      throw CommandError(.missingTool, "the Swift toolchain was not found: no 'swift' on the PATH")
    }
    try validatePatches(mutants, sources)
    // Patches from other directories may have the same names, so the regressions are used only for the package's own
    // patches.
    let isOwn = URL(fileURLWithPath: directory ?? own).resolvingSymlinksInPath().path.hasPrefix(own)
    let stored = try isOwn ? RegressionTrials.stored(in: tree.packageRoot) : [:]
    if regressions { mutants.removeAll { stored[$0.id] == nil } }
    if mutants.isEmpty {
      let whose = only.isEmpty ? "any mutant" : only.joined(separator: ", ")
      throw CommandError(.badInput, "there is no regression scenario for \(whose)")
    }
    let files = try regressions || build || check ? [] : hunts(tree.packageRoot)
    try? FileManager.default.createDirectory(atPath: tree.directory, withIntermediateDirectories: true)
    Interruption.listen()
    if check { return try typeCheck(mutants, sources, tree, swift) }
    let lock = try acquireLock(in: tree.directory)
    defer { close(lock) }
    let builder = MutantBuilder(tree, sources: sources, swift: swift) { Interruption.isRequested }
    if build { return try printPrograms(of: self.core ? [.none] : mutants, from: builder) }
    let core: String
    let program = Invocation.executable.deletingLastPathComponent().appendingPathComponent("faultline")
    do { core = try tree.copyBaseline(program.path) } catch {
      throw CommandError(.inputOutput, "\(tree.directory): cannot write to the directory")
    }
    builder.start(mutants)
    let scoring = MutantScoring(
      command: self, tree: tree, sources: sources, regressions: stored, files: files, core: core,
      out: out
        ?? (directory == nil && only.isEmpty && !regressions ? "\(tree.packageRoot)/results/mutants.md" : nil))
    try scoring.score(of: mutants, from: builder)
  }

  private func hunts(_ packageRoot: String) throws -> [ScenarioFile] {
    try ScenarioFiles.read(scenarios.isEmpty ? ["\(packageRoot)/scenarios/hunt"] : scenarios)
  }

  /// Acquires an exclusive lock on the work tree. Without the lock, one process could compile a mutant patch that
  /// another process had applied.
  private func acquireLock(in directory: String) throws -> Int32 {
    let path = "\(directory)/lock"
    let file = open(path, O_CREAT | O_RDWR | O_CLOEXEC, 0o644)
    guard file >= 0 else { throw CommandError(.inputOutput, "\(path): cannot write the file") }
    if flock(file, LOCK_EX | LOCK_NB) == 0 { return file }
    if !quiet { Terminal.log("Another process is using \(directory); waiting for it to finish.\n") }
    guard flock(file, LOCK_EX) == 0, !Interruption.isRequested else { throw ExitCode.interrupted }
    return file
  }

  private func printPrograms(of mutants: [Mutant], from builder: MutantBuilder) throws {
    builder.start(mutants)
    try validateEach(mutants, .internalError) { mutant in
      switch builder.outcome(for: mutant.id) {
      case .built(let executable, _): try Terminal.print(executable + "\n")
      case .failed(let problem): return problem
      case .interrupted: throw ExitCode.interrupted
      }
      return nil
    }
  }

  /// Runs a check on each mutant and prints its error, if any. Throws `code` if any check failed.
  private func validateEach(_ mutants: [Mutant], _ code: ExitCode, problem: (Mutant) throws -> String?) throws {
    let problems = try mutants.compactMap { mutant in
      let problem = try problem(mutant)
      if let problem { Terminal.logError(problem) }
      return problem
    }
    if !problems.isEmpty { throw code }
  }

  /// The directory of the package from which this program was built.
  private static func packageRoot() throws -> String {
    var directory = Invocation.executable.deletingLastPathComponent()
    while directory.path != "/" {
      let has = { FileManager.default.fileExists(atPath: directory.appendingPathComponent($0).path) }
      if has("Package.swift"), has("Sources/Tools/Main") { return directory.path }
      directory.deleteLastPathComponent()
    }
    throw CommandError(
      .badInput, "no parent directory of this executable contains the Faultline sources, which mutants need")
  }

  private func read(_ directory: String) throws -> [Mutant] {
    do {
      return try MutantDirectory.read(directory, only: only)
    } catch {
      for problem in error.all { Terminal.logError("\(problem)") }
      throw ExitCode.badInput
    }
  }

  private func validatePatches(_ mutants: [Mutant], _ sources: [String: String]) throws {
    try validateEach(mutants, .badInput) { mutant in
      do { _ = try mutant.planted(in: sources) } catch { return "\(error)" }
      return nil
    }
  }

  private func typeCheck(_ mutants: [Mutant], _ sources: [String: String], _ tree: WorkTree, _ swift: String) throws
  {
    let modules = Invocation.executable.deletingLastPathComponent().appendingPathComponent("Modules").path
    let check = TypeCheck(swift: swift, tree: tree, modules: modules)
    try validateEach(mutants, .badInput) { mutant in
      guard !Interruption.isRequested else { throw ExitCode.interrupted }
      let problem = try check.problem(of: mutant, in: sources)
      if problem == nil, !quiet { try Terminal.print("\(mutant.id): applies and compiles\n") }
      return problem.map { "\(mutant.path): does not compile: \($0)" }
    }
  }
}
