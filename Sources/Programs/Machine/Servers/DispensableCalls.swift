import FaultlineProcesses

/// The refused system calls that a server has done without.
///
/// Many servers try `io_uring_setup` at each start. If a recovery fails soon after that, the call is not the cause.
struct DispensableCalls {
  /// Calls that only ask for an optional feature. Others, such as `unshare`, have several uses, and the next one may be needed.
  private static let probes: Set = ["io_uring_setup"]

  private var settings: ServerSettings.Program?
  private weak var server: (any HostedProcess)?
  private var atEarlierStarts: Set<String> = []
  private var atThisStart: Set<String> = []

  /// Another variant of the server may need other calls.
  mutating func start(_ next: ServerSettings.Program) {
    atEarlierStarts = next == settings ? atEarlierStarts.union(atThisStart) : []
    atThisStart = []
    settings = next
  }

  mutating func observe(server process: any HostedProcess) {
    server = process
    guard let call = process.refusedCall, !call.isRecent, Self.probes.contains(call.name) else { return }
    atThisStart.insert(call.name)
  }

  /// The refused call that may have ended the process.
  func suspect(in process: any HostedProcess) -> RefusedCall? {
    guard let call = process.refusedCall else { return nil }
    return process === server && atEarlierStarts.contains(call.name) ? nil : call
  }
}
