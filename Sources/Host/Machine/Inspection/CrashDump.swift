import FaultlineProcesses

/// Collects the state of a host at each crash, for `faultline inspect --dump`.
struct CrashDump {
  /// The directory into which the host's disk is copied at each crash, or nil to make no copies.
  var directory: String?
  /// The stack traces of the processes that crashed since `directory` was set.
  var stacks = ""

  func copy(_ disk: HostedDisk?, as name: String) {
    // Ignore errors: the final dump writes to the same directory and reports them.
    if let directory { try? disk?.directory.copy(to: "\(directory)/\(name)") }
  }
}
