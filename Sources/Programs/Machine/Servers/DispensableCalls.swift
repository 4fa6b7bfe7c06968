import FaultlineProcesses

/// Tracks the rejected system calls that a server is known not to need.
///
/// Many servers try `io_uring_setup` at each start. If a recovery fails soon after that, the call is not the cause.
struct DispensableCalls {
  /// System calls that only probe for an optional feature. Others, such as `unshare`, have several uses, and a
  /// later one may be essential.
  private static let probes: Set = ["io_uring_setup"]

  private var settings: ServerSettings.Program?
  private weak var server: (any HostedProcess)?
  private var atEarlierStarts: Set<String> = []
  private var atThisStart: Set<String> = []

  /// Records a server start. Changed settings reset the known calls, because another variant may need them.
  mutating func start(_ next: ServerSettings.Program) {
    atEarlierStarts = next == settings ? atEarlierStarts.union(atThisStart) : []
    atThisStart = []
    settings = next
  }

  mutating func observe(server process: any HostedProcess) {
    server = process
    guard let call = process.rejectedCall, !call.isRecent, Self.probes.contains(call.name) else { return }
    atThisStart.insert(call.name)
  }

  /// Returns the rejected system call that may have caused the process to exit.
  func suspect(in process: any HostedProcess) -> RejectedCall? {
    guard let call = process.rejectedCall else { return nil }
    return process === server && atEarlierStarts.contains(call.name) ? nil : call
  }
}
