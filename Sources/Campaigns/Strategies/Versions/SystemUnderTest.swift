import FaultlineConsole
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineStore
import FaultlineSystem
import FaultlineText

/// Tracks the inputs of the programs under test, so that `sweep`, `hunt` and `crashes` can detect stale results.
///
/// A run is deterministic, so its result stays valid until one of its inputs changes.
final class SystemUnderTest {
  /// The prefix that marks the fingerprint of a file that programs are not allowed to read. The content hash of
  /// such a file must not be stored.
  private static let denied = "denied "

  /// The version of the system under test, defined by all the inputs discovered so far.
  private(set) var version = SystemVersion()
  private let directory: [String]
  private let outputs: OutputPaths
  private let imageDigests: Set<String>
  /// Whether the programs may read a host path.
  private let isVisible: (String) -> Bool
  /// The metadata of each input file when its content was last checked, keyed by absolute path.
  private var files: [String: HostFile] = [:]
  /// The paths that the programs under test may modify. A change to one of these files invalidates stored results.
  /// Unlike a change to any other input file, it does not abort the running command.
  private var written: Set<String> = []
  private var fingerprints: [String: (stamp: UInt64, text: String)] = [:]

  /// Collects a scenario's inputs. Returns nil if it starts no processes and thus has no external inputs.
  ///
  /// - Parameters:
  ///   - points: the scenario at each point of its grid.
  ///   - outputs: the files and directories that the command writes.
  init?(_ points: [Scenario], at path: String, outputs: [String]) throws {
    guard points.contains(where: \.cluster.program.startsProcesses) else { return nil }
    let directory = absolutePath(path, in: "").parentPath
    self.directory = directory.pathParts
    self.outputs = OutputPaths(outputs, scenarioDirectory: directory)
    let inputs = ScenarioInputs(of: points, in: directory, outputs: self.outputs)
    imageDigests = inputs.imageDigests
    let tests: [(String) -> Bool] = Set(points.map(\.privileges)).map {
      $0?.forTests.visibility() ?? { _ in true }
    }
    isVisible = { path in tests.contains { $0(path) } }
    version.values = inputs.values.mapValues { value in
      var digest = Digest()
      digest.fold(bytes: Array(value.utf8))
      return Digest.hexadecimal(digest.words.low)
    }
    try record(inputs.accesses)
  }

  /// Checks whether the inputs of stored results are unchanged and, if so, merges them into `version`.
  ///
  /// The store may come with an untrusted project. Paths that its programs cannot read are skipped, because the result
  /// would reveal their names and confirm guesses of their contents.
  ///
  /// - Returns: a description of what changed, or nil if the results are valid.
  func resume(from stored: SystemVersion) -> String? {
    var current = SystemVersion()
    var currentFiles: [String: HostFile] = [:]
    current.values = version.values
    for (key, old) in stored.files {
      let path = path(of: key)
      // A symlink is an input itself, wherever it leads.
      guard !outputs.contains(path), isVisible(path) || isVisible(path.parentPath) else { continue }
      currentFiles[path] = HostFile(path)
      current.files[key] = fingerprint(of: path, isDenied: old.hasPrefix(Self.denied))
    }
    for (key, old) in stored.listings {
      let path = path(of: key)
      guard isVisible(path) else { continue }
      let listing = outputs.listing(of: path, names: FileTree.names(in: path))
      current.listings[key] = .init(names: listing.names, outputs: listing.outputs.union(old.outputs))
    }
    if let change = current.change(from: stored) { return change }
    version.merge(current)
    files.merge(currentFiles) { own, _ in own }
    return nil
  }

  /// Records the runs' file accesses and checks that no input changed. Must be called before storing their results.
  ///
  /// - Returns: the inputs that this call added to `version`.
  /// - Throws: `CommandError` if an input changed while the command was running.
  @discardableResult
  func record(_ accesses: [FileAccess]) throws -> SystemVersion {
    var new = SystemVersion()
    for case .write(let path) in accesses { written.insert(path) }
    for access in accesses {
      switch access {
      case .file(let path, let stamp): try add(path, stamp: stamp, isDenied: false, to: &new)
      case .denied(let path, let stamp): try add(path, stamp: stamp, isDenied: true, to: &new)
      case .listing(let path, let names):
        let key = key(of: path)
        guard version.listings[key] == nil, new.listings[key] == nil, !outputs.contains(path) else { continue }
        new.listings[key] = outputs.listing(of: path, names: names)
      case .image(let digest):
        guard imageDigests.contains(digest) else { throw Self.changed("a container image") }
      case .write: break
      }
    }
    version.merge(new)
    for (path, old) in files where !written.contains(path) {
      let file = HostFile(path)
      guard file.stamp != old.stamp else { continue }
      // Installing a package elsewhere can link or touch a file without changing it.
      let recorded = version.files[key(of: path)] ?? ""
      let isSame =
        recorded.hasPrefix(Self.denied)
        ? fingerprint(of: path, isDenied: true) == recorded : file.isEquivalent(to: old, withFingerprint: recorded)
      guard isSame else { throw Self.changed(key(of: path)) }
      files[path] = file
    }
    return new
  }

  private func add(_ path: String, stamp: UInt64, isDenied: Bool, to new: inout SystemVersion) throws {
    // The directories above the scenario differ between checkouts.
    guard files[path] == nil, !directory.starts(with: path.pathParts), !outputs.contains(path) else { return }
    files[path] = HostFile(path)
    new.files[key(of: path)] = fingerprint(of: path, isDenied: isDenied)
    // If the file was written since the run accessed it, the content that the run saw is unknown.
    guard written.contains(path) || HostFile(path).writeStamp == stamp && !isNewEntry(path) else {
      throw Self.changed(key(of: path))
    }
  }

  /// Returns true if the file was created after a run listed its parent directory.
  private func isNewEntry(_ path: String) -> Bool {
    guard let listing = version.listings[key(of: path.parentPath)], let name = path.pathParts.last,
      !listing.names.contains(name), !listing.outputs.contains(name), HostFile(path).exists
    else { return false }
    return !outputs.listing(of: path.parentPath, names: [name]).names.isEmpty
  }

  private func fingerprint(of path: String, isDenied: Bool) -> String {
    let file = HostFile(path)
    if isDenied { return Self.denied + file.permissions }
    if let known = fingerprints[path], known.stamp == file.stamp { return known.text }
    let text = file.fingerprint
    fingerprints[path] = (file.stamp, text)
    return text
  }

  private static func changed(_ input: String) -> CommandError {
    CommandError(
      .badInput,
      "\(input.sanitizedLine) changed while the command was running; all runs must use the same version. Run the command again"
    )
  }

  // MARK: Stored paths

  /// Returns the key under which a path is stored. Paths outside system directories are made relative to the
  /// scenario, so that the keys stay valid when the project is moved.
  private func key(of path: String) -> String {
    let parts = path.pathParts
    let common = zip(parts, directory).prefix { $0 == $1 }.count
    if common == 0, (CommandResolver.software + ["/etc"]).contains(where: path.isWithin) { return path }
    let relative = Array(repeating: "..", count: directory.count - common) + parts.dropFirst(common)
    return relative.isEmpty ? "." : relative.joined(separator: "/")
  }

  private func path(of key: String) -> String {
    guard key.utf8.first != UInt8(ascii: "/") else { return key }
    let parts = key.pathParts.filter { $0 != "." }
    let levels = parts.prefix { $0 == ".." }.count
    return "/" + (directory.dropLast(levels) + parts.dropFirst(levels)).joined(separator: "/")
  }
}
