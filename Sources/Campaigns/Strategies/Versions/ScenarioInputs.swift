import FaultlineConsole
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineTelemetry
import FaultlineText
import Foundation

/// The files, images and environment variables that a scenario is known to depend on before it runs.
struct ScenarioInputs {
  /// The environment variables that runtimes use to find modules and libraries.
  private static let searchPaths = [
    "PYTHONPATH", "NODE_PATH", "CLASSPATH", "RUBYLIB", "PERL5LIB", "LD_LIBRARY_PATH",
  ]
  private static let systemDirectories = [
    "/usr/bin", "/usr/sbin", "/usr/local/bin", "/bin", "/sbin", "/dev", "/proc",
  ]
  /// The maximum number of files checked for changes when a program's file accesses cannot be traced. The limit is
  /// needed because the program's directory may be arbitrarily large.
  private static let maximumUntracedFiles = 10_000

  private(set) var accesses: [FileAccess] = []
  private(set) var imageDigests: Set<String> = []
  /// Non-file inputs, keyed by description. They may contain secrets, so only their hashes are persisted.
  private(set) var values: [String: String] = [:]
  private let outputs: OutputPaths

  /// Collects the inputs of a scenario at every point of its grid.
  init(of points: [Scenario], in directory: String, outputs: OutputPaths) {
    self.outputs = outputs
    let programs = points.map(\.cluster.program)
    var commands: Set<ProcessCommand> = []
    var variables: Set<String> = []
    var trees: [String: Set<String>] = [:]
    for program in Set(programs) {
      for declared in (program.settings as? any InputDeclaring)?.declaredInputs ?? [] {
        imageDigests.formUnion(declared.imageDigests)
        variables.formUnion(declared.variables)
        for tree in declared.trees { trees[tree] = declared.mounted.intersection(trees[tree] ?? declared.mounted) }
      }
      for policy in (program.settings as? any PolicySettings)?.policyCommands ?? [] {
        var command = ProcessCommand(policy.words)
        command.environment = ProcessInfo.processInfo.environment
        commands.insert(command)
        variables.formUnion(Self.searchPaths + ["PATH"])
      }
    }
    for (tree, mounted) in trees { addTree(tree, except: mounted) }
    for command in commands { addUntraced(command) }
    for name in variables { values["the variable \(name)"] = ProcessInfo.processInfo.environment[name] ?? "" }
    values["a container image"] = imageDigests.sorted().joined()
    let settings = programs.compactMap { $0.processes?.portable(in: directory) }
    values["a setting or variable of the nodes"] = Self.digest(reflecting: settings).hexadecimal
  }

  /// Hashes the strings and numbers in a scenario value by reflection. Hashing the serialized scenario would not be
  /// enough, because serialization omits secrets.
  private static func digest(reflecting value: Any) -> Digest {
    var digest = Digest()
    let mirror = Mirror(reflecting: value)
    // The members of a `StaticText` include its address, which differs between processes.
    let isText = value is any LosslessStringConvertible || value is StaticText
    if isText || mirror.displayStyle == .enum && mirror.children.isEmpty {
      digest.fold(bytes: Array("\(value)".utf8))
    } else if mirror.displayStyle != .class {
      var parts = mirror.children.map { Self.digest(reflecting: $0.value) }
      if mirror.displayStyle == .dictionary || mirror.displayStyle == .set { parts.sort { $0.words < $1.words } }
      for part in parts { digest.fold(part) }
    }
    return digest
  }

  /// Records a path as an input. Returns its children if it is a directory.
  private mutating func add(_ path: String) -> [String] {
    let file = HostFile(path)
    accesses.append(.file(path, stamp: file.writeStamp))
    guard file.isDirectory else { return [] }
    let names = FileTree.names(in: path)
    accesses.append(.listing(path, names: names))
    return outputs.listing(of: path, names: names).names.sorted().map { "\(path)/\($0)" }
  }

  private mutating func addTree(_ path: String, except mounted: Set<String>) {
    guard !mounted.contains(path) else { return }
    for inner in add(path) { addTree(inner, except: mounted) }
  }

  /// Records every file that an untraced program might load: the files named in its command, the contents of their
  /// directories, and the contents of its module search paths.
  private mutating func addUntraced(_ command: ProcessCommand) {
    let files = command.arguments.filter { $0.hasPrefix("/") && CommandResolver.exists($0) }
    let targets = files.compactMap { resolvedPath($0) }
    var directories = targets.filter { !HostFile($0).isDirectory }.map(\.parentPath)
    directories.removeAll { Self.systemDirectories.contains(where: $0.isWithin) }
    // A command such as `python3 -m planner` finds its code in the working directory.
    if directories.isEmpty || command.arguments.contains("-m") { directories.append(".") }
    directories += Self.searchPaths.flatMap {
      command.environment[$0]?.split(separator: ":").map(String.init) ?? []
    }
    let script = URL(fileURLWithPath: files.prefix(2).last ?? "/").pathExtension
    var queue = (files + directories.map { absolutePath($0, in: "") })[...]
    var seen: Set<String> = []
    while let path = queue.popFirst() {
      guard seen.insert(path).inserted else { continue }
      guard seen.count <= Self.maximumUntracedFiles else {
        return Terminal.log(
          "warning: only \(Self.maximumUntracedFiles) files around \(files.last?.sanitized ?? "") are checked for changes; move the program to a directory with fewer files\n"
        )
      }
      // A policy that learns stores its state beside its code.
      let isCode = path == targets.first || !script.isEmpty && path.hasSuffix("." + script)
      if !isCode { accesses.append(.write(path)) }
      if HostFile(path).isSymlink, let target = resolvedPath(path) { queue.append(target) }
      queue += add(path).filter { $0.pathParts.last?.first != "." || !HostFile($0).isDirectory }
    }
  }
}
