import FaultlineSystem

/// Isolates each process of an external policy with bubblewrap, so that it learns about the run only from its requests.
///
/// A process sees a read-only file system with a private `$TMPDIR`. It has no network, and sees no other process.
package enum PolicySandbox {
  private static let probeSeconds = 30.0
  private static let program = CommandResolver.resolve(["bwrap"], in: "/dev")?.first
  private static let options = [
    "--unshare-all", "--as-pid-1",
    // Without these two, a process of the root user could undo the mounts or write kernel settings.
    "--cap-drop ALL", "--ro-bind / / --proc /proc --remount-ro /proc",
    // This mounts a new tmpfs, which is the only writable file system.
    "--dev /dev", "--setenv TMPDIR /dev/shm",
  ].flatMap { $0.split(separator: " ").map(String.init) }
  /// PID 1 of the sandbox, whose death ends all other processes. The policy itself could leave the process group that
  /// gets killed, and bubblewrap's own PID 1 would remain as a zombie in a container without an init process.
  private static let supervisor = ["/bin/sh", "-c", #""$@"; exit"#, "sandbox"]

  /// Why this host cannot run the sandbox; nil if it can.
  package static let unavailableReason: String? = {
    guard program != nil else { return "'bwrap' is not in PATH; install the package bubblewrap" }
    do {
      let probe = try ChildProcess(command([":"], hiding: []), errors: .kept)
      guard probe.wait(within: probeSeconds).status != 0 else { return nil }
      return String(probe.errorOutput.split(whereSeparator: \.isNewline).first ?? "'bwrap' failed")
    } catch {
      return "\(error)"
    }
  }()

  /// Returns the command line that runs `words` in the sandbox, where `directories` are empty.
  static func command(_ words: [String], hiding directories: [String]) -> [String] {
    guard let program else { preconditionFailure("a scenario can enable the sandbox only if it is available") }
    let mounts = directories.filter(\.isDirectory).flatMap { ["--tmpfs", $0] }
    return [program] + options + mounts + ["--"] + supervisor + words
  }
}
