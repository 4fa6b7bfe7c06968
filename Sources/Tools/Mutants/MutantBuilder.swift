import FaultlineRun
import FaultlineSystem
import Foundation
import Synchronization

/// Builds mutants sequentially in the background while earlier mutants are tested, and caches the executables.
package final class MutantBuilder: Sendable {
  // Mutants are built like this executable.
  #if DEBUG
  private static let configuration = "debug"
  #else
  private static let configuration = "release"
  #endif

  package enum Outcome: Sendable {
    /// The build succeeded. `seconds` is the build time, or nil if the executable was cached.
    case built(executable: String, seconds: Double?)
    case failed(String)
    case interrupted
  }

  private let tree: WorkTree
  private let sources: [String: String]
  private let swift: String
  private let isInterrupted: @Sendable () -> Bool
  private let outcomes = Mutex<[String: Outcome]>([:])

  /// Creates a builder that compiles mutants in `tree`.
  ///
  /// - Parameter swift: the path of the toolchain's `swift`.
  package init(
    _ tree: WorkTree, sources: [String: String], swift: String, isInterrupted: @escaping @Sendable () -> Bool
  ) {
    self.tree = tree
    self.sources = sources
    self.swift = swift
    self.isInterrupted = isInterrupted
  }

  /// The path of the toolchain's `swift`; nil if there is none on the PATH.
  package static func toolchain() -> String? {
    let directories = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
    return directories.map { "\($0)/swift" }.first { FileManager.default.isExecutableFile(atPath: $0) }
  }

  /// Starts building the mutants in order on a background thread.
  package func start(_ mutants: [Mutant]) {
    Thread.detachNewThread { [self] in
      for mutant in mutants {
        let outcome = isInterrupted() ? .interrupted : build(mutant)
        outcomes.withLock { $0[mutant.id] = outcome }
      }
    }
  }

  /// Blocks until a mutant's build finishes, and returns the outcome. The mutant must have been passed to `start`.
  package func outcome(for id: String) -> Outcome {
    while true {
      if let outcome = outcomes.withLock({ $0[id] }) { return outcome }
      usleep(50_000)
    }
  }

  private func build(_ mutant: Mutant) -> Outcome {
    let suffix = "-\(Self.configuration)"
    let executable = tree.executable(named: WorkTree.name(of: mutant, in: sources) + suffix)
    let manager = FileManager.default
    if manager.isExecutableFile(atPath: executable) { return .built(executable: executable, seconds: nil) }
    let start = ContinuousClock.now
    let log = "\(tree.directory)/\(mutant.id).log"
    do {
      try tree.settle(on: try mutant.planted(in: sources))
      try manager.createDirectory(atPath: "\(tree.directory)/bin", withIntermediateDirectories: true)
      // Unset FAULTLINE_CI, because it turns warnings into errors and a mutant may cause warnings.
      let scratch = "\(tree.directory)/scratch"
      let child = try ChildProcess(
        [
          swift, "build", "-c", Self.configuration, "--product", "faultline", "--package-path", tree.tree,
          "--scratch-path", scratch,
        ], errors: .output, environment: ["FAULTLINE_CI": nil])
      let toolOutput = child.rest(isInterrupted: isInterrupted)
      if isInterrupted() {
        child.signal(SIGINT)
        _ = child.wait(within: 5)
        return .interrupted
      }
      guard child.wait().status == 0 else {
        try Data(toolOutput.utf8).write(to: URL(fileURLWithPath: log))
        return .failed("\(mutant.path): does not build; see \(log)\n\(Self.error(in: toolOutput))")
      }
      let partial = executable + ".partial"
      try? manager.removeItem(atPath: partial)
      try manager.copyItem(atPath: "\(scratch)/\(Self.configuration)/faultline", toPath: partial)
      // Executables from earlier versions of the patch are no longer needed.
      for name in try manager.contentsOfDirectory(atPath: "\(tree.directory)/bin")
      where name.hasPrefix("\(mutant.id)-") && name.hasSuffix(suffix) {
        if "\(tree.directory)/bin/\(name)" != partial {
          try manager.removeItem(atPath: "\(tree.directory)/bin/\(name)")
        }
      }
      try manager.moveItem(atPath: partial, toPath: executable)
    } catch {
      return .failed("\(error)")
    }
    return .built(executable: executable, seconds: Double((ContinuousClock.now - start) / .milliseconds(1)) / 1_000)
  }

  /// Returns the first error in the compiler's output, or the last five lines if it contains no error.
  static func error(in text: String) -> String {
    let lines = text.split(separator: "\n")
    return lines.first { $0.contains("error:") }.map(String.init) ?? lines.suffix(5).joined(separator: "\n")
  }
}
