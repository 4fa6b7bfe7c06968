/// The properties of the host that affect a run of real processes, in addition to its scenario and seed.
package struct HostEnvironment: Hashable, Sendable, Codable {
  package struct File: Hashable, Sendable, Codable {
    package let path: String
    package let sha256: String

    package init(path: String, sha256: String) {
      self.path = path
      self.sha256 = sha256
    }
  }

  package let kernel: String
  package let processor: String
  /// The executables and scripts that the run started, sorted by path.
  package let executables: [File]

  package init(kernel: String, processor: String, executables: [File]) {
    self.kernel = kernel
    self.processor = processor
    self.executables = executables
  }

  /// Describes each difference between this host environment and `other`. Both must contain hashes for the same set
  /// of paths.
  package func differences(to other: HostEnvironment) -> [String] {
    var found = executables.filter { !other.executables.contains($0) }.map { file in
      other.executables.contains { $0.path == file.path } ? "\(file.path) has changed" : "\(file.path) is missing"
    }
    if kernel != other.kernel { found.append("the kernel was \(kernel) and is now \(other.kernel)") }
    if processor != other.processor { found.append("the processor was \(processor) and is now \(other.processor)") }
    return found
  }
}

/// A deviation from Linux behavior that real processes encountered on a simulated machine.
package struct Approximation: Hashable, Sendable, Codable {
  /// A one-sentence description of the deviation.
  package let what: String
  /// The names of the processes that encountered the deviation from Linux behavior.
  package var processes: [String] = []
  package var hosts: [String] = []

  package init(_ what: String) { self.what = what }
}
