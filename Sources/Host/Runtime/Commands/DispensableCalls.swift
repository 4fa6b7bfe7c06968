import FaultlineProcesses

/// Tracks the system calls that the simulator rejected but that a server is known to work without.
///
/// For example, many servers try `io_uring_setup` each time they start. If such a server fails to recover soon
/// afterward, the rejected call must not be blamed.
package struct DispensableCalls {
  /// System calls that programs make only to probe for an optional feature. Calls such as `unshare` are not listed
  /// because they have several uses: a program that tolerates one failure may still depend on a later call.
  private static let probes: Set = ["io_uring_setup"]

  private weak var server: HostedProcess?
  private var atEarlierStarts: Set<String> = []
  private var atThisStart: Set<String> = []

  /// Records a server start. Another variant may need the system calls that the previous one did not.
  package mutating func start(isSameVariant: Bool) {
    atEarlierStarts = isSameVariant ? atEarlierStarts.union(atThisStart) : []
    atThisStart = []
  }

  package mutating func observe(server process: HostedProcess) {
    server = process
    guard let call = process.rejectedCall, !call.isRecent, Self.probes.contains(call.name) else { return }
    atThisStart.insert(call.name)
  }

  /// Returns the rejected system call that may have caused the process to exit.
  package func suspect(in process: HostedProcess) -> RejectedCall? {
    guard let call = process.rejectedCall else { return nil }
    return process === server && atEarlierStarts.contains(call.name) ? nil : call
  }
}
