import Synchronization

/// A host resource that a run depends on, with its state just before the run accessed it.
package enum FileAccess: Hashable, Sendable, Codable {
  /// A path that was looked up, whether or not it exists, with its `HostFile.writeStamp`.
  case file(String, stamp: UInt64)
  /// A path that a program looked up without having permission to access it.
  case denied(String, stamp: UInt64)
  case listing(String, names: [String])
  /// A host path that may have been modified by a program running without file system isolation.
  case write(String)
  case image(digest: String)
}

/// Collects the file accesses of all machines in this process. Only commands that store results enable it.
package enum FileAccessLog {
  /// A path lookup by a program, used as a cache key.
  struct Lookup: Hashable {
    /// A hash of the machine image, equal for machines with the same files.
    let layout: Int
    let kind: UInt32
    let path: String
  }

  private struct State {
    var scope: String?
    var accesses: [String?: Set<FileAccess>] = [:]
    var lookups: [String?: Set<Lookup>] = [:]
    var pending: [FileAccess] = []
  }

  private static let state = Mutex(State())

  /// The name of the scenario whose file accesses are being logged, or nil if logging is disabled.
  static var scope: String? { state.withLock { $0.scope } }

  /// Enables file access logging for the scenario named `scope`. Each access is reported once per scenario.
  package static func enable(scope: String) { state.withLock { $0.scope = scope } }

  /// Returns the file accesses recorded since the last call, including accesses by runs still in progress.
  package static func take() -> [FileAccess] { state.withLock { exchange(&$0.pending, with: []) } }

  static func add(_ access: FileAccess) {
    state.withLock { state in
      let scope = state.scope
      if state.accesses[scope, default: []].insert(access).inserted { state.pending.append(access) }
    }
  }

  static func isResolved(_ lookup: Lookup) -> Bool {
    state.withLock { $0.lookups[$0.scope]?.contains(lookup) == true }
  }

  static func markResolved(_ lookup: Lookup) {
    state.withLock { state in
      let scope = state.scope
      state.lookups[scope, default: []].insert(lookup)
    }
  }
}

/// The inputs of a scenario that must be declared, because tracing system calls cannot discover them.
package struct DeclaredInputs {
  package var imageDigests: Set<String> = []
  /// The host files and directories that Faultline reads directly, rather than through a program. Their entire
  /// content counts as an input of the scenario.
  package var trees: Set<String> = []
  /// The paths within `trees` that are mounted rather than copied. Under these paths, only the files that programs
  /// access count as inputs.
  package var mounted: Set<String> = []
  /// The names of the environment variables that programs inherit.
  package var variables: Set<String> = []

  package init(variables: Set<String>) { self.variables = variables }

  package init(of container: ContainerFiles) {
    if let image = container.image { imageDigests.insert(image.digest) }
    trees.formUnion(container.volumes.values.filter(\.isHostPath).map(\.source))
    mounted.formUnion(container.entries.map(\.content))
  }
}

/// A protocol for program settings that list input files explicitly, because system call tracing cannot discover
/// every input of a scenario.
package protocol InputDeclaring {
  /// The declared inputs of each kind of machine.
  var declaredInputs: [DeclaredInputs] { get }
}
