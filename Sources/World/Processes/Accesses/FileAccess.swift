import Synchronization

/// A host resource that a run depends on, with its state just before the run accessed it.
package enum FileAccess: Hashable, Sendable, Codable {
  /// A path that was looked up, whether or not it exists, with its `HostFile.stamp`.
  case file(String, stamp: UInt64)
  /// A path that was looked up, but that programs have no permission to access.
  case denied(String, stamp: UInt64)
  case listing(String, names: [String])
  /// A path that a non-isolated program may have modified.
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

  /// The name of the current scenario, or nil while the log is disabled.
  static var scope: String? { state.withLock { $0.scope } }

  /// Enables the log for the scenario named `scope`. Each access is reported once per scope.
  package static func enable(scope: String) { state.withLock { $0.scope = scope } }

  /// Returns the new accesses since the last call, including those of unfinished runs.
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

/// The inputs of a scenario that system calls do not reveal.
package struct DeclaredInputs {
  package var imageDigests: Set<String> = []
  /// Host files and directories whose entire content is an input, because Faultline reads them itself.
  package var trees: Set<String> = []
  /// The mounted parts of `trees`, in which only the files that programs access are inputs.
  package var mounted: Set<String> = []
  package var untracedCommands: Set<ProcessCommand> = []
  /// The names of the environment variables that programs inherit.
  package var variables: Set<String> = []

  package init() {}

  package mutating func add(_ container: ContainerFiles) {
    if let image = container.image { imageDigests.insert(image.digest) }
    trees.formUnion(container.volumes.values.filter(\.isHostPath).map(\.source))
    mounted.formUnion(container.entries.map(\.content))
  }
}

/// Program settings that declare inputs which system calls do not reveal.
package protocol InputDeclaring {
  /// The declared inputs of each kind of machine.
  var declaredInputs: [DeclaredInputs] { get }
}
