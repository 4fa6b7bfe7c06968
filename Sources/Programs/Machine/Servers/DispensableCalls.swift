import FaultlineProcesses

/// The refused system calls that a server has done without.
///
/// Many servers try a call such as `io_uring_setup` at each start. If a recovery fails soon after that, the call is not the cause.
struct DispensableCalls {
  private var server: ServerSettings.Program?
  private var atEarlierStarts: Set<String> = []
  private var atThisStart: Set<String> = []

  /// Another variant of the server may need other calls.
  mutating func start(_ next: ServerSettings.Program) {
    atEarlierStarts = next == server ? atEarlierStarts.union(atThisStart) : []
    atThisStart = []
    server = next
  }

  mutating func observe(_ process: any HostedProcess) {
    if let call = process.refusedCall, call.isDispensable { atThisStart.insert(call.name) }
  }

  /// The refused call that may have ended the process.
  func suspect(in process: any HostedProcess) -> RefusedCall? {
    guard let call = process.refusedCall, !atEarlierStarts.contains(call.name) else { return nil }
    return call
  }
}
