/// What a run of real processes depends on besides its scenario and seed.
package struct Machine: Hashable, Sendable, Codable {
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
  /// The executable files and scripts that processes have started from, in the order of their paths.
  package let executables: [File]

  package init(kernel: String, processor: String, executables: [File]) {
    self.kernel = kernel
    self.processor = processor
    self.executables = executables
  }

  /// How another machine differs from this one, one phrase each. `other` has hashed the same paths.
  package func differences(to other: Machine) -> [String] {
    var found = executables.filter { !other.executables.contains($0) }.map { file in
      other.executables.contains { $0.path == file.path } ? "\(file.path) has changed" : "\(file.path) is missing"
    }
    if kernel != other.kernel { found.append("the kernel was \(kernel), and is \(other.kernel)") }
    if processor != other.processor { found.append("the processor was \(processor), and is \(other.processor)") }
    return found
  }
}

/// A way in which the machines of real processes have behaved otherwise than Linux.
package struct Approximation: Hashable, Sendable, Codable {
  /// One sentence.
  package let what: String
  /// The names of the processes that have met it, and those of their hosts.
  package var processes: [String] = []
  package var hosts: [String] = []

  package init(_ what: String) { self.what = what }
}
