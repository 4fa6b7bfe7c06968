import Synchronization

/// Something on the host that a run depends on, as it was just before the run used it.
package enum FileAccess: Hashable, Sendable, Codable {
  /// A path that was looked up. It need not exist. `stamp` is that of `HostFile`.
  case file(String, stamp: UInt64)
  /// The same for a path that programs have no permission to use.
  case denied(String, stamp: UInt64)
  case listing(String, names: [String])
  /// A path that a program without isolation may have modified.
  case write(String)
  case image(digest: String)
}

/// Collects the accesses of all machines of this process. Only commands that store results enable it.
package enum FileAccessLog {
  /// A path as a program has used it.
  struct Lookup: Hashable {
    /// Equal for machines with the same files.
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

  /// nil while the log is disabled.
  static var scope: String? { state.withLock { $0.scope } }

  /// - Parameter scope: the name of the scenario that runs next. Each access is reported once per scope.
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
  /// Files and directories of the host that count with everything in them, because Faultline reads them itself.
  package var trees: Set<String> = []
  /// Parts of `trees` that are mounted, so that only the files that programs use count.
  package var mounted: Set<String> = []
  package var untracedCommands: Set<ProcessCommand> = []
  /// The names of the environment variables that programs inherit.
  package var variables: Set<String> = []

  package init() {}

  package mutating func add(_ container: ContainerFiles) {
    if let image = container.image { imageDigests.insert(image.digest) }
    trees.formUnion(container.volumes.values.filter(\.isReal).map(\.source))
    mounted.formUnion(container.entries.map(\.content))
  }
}

/// The settings of a program with such inputs.
package protocol InputDeclaring {
  /// One element for each kind of machine.
  var declaredInputs: [DeclaredInputs] { get }
}
