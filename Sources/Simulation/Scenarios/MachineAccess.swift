/// Provides access, between events, to the simulated machines that run real programs.
package protocol MachineAccess: AnyObject {
  /// Starts a user's command on a simulated host at the host's next step. If the host's server is down, it is not
  /// restarted, so it cannot modify its files while the command runs.
  ///
  /// - Parameter words: a program and its arguments.
  /// - Returns: the started command; nil if the host is neither a server nor a client.
  func attach(_ words: [String], to process: Int) -> (any AttachedCommand)?
  /// Writes each process's stack traces and core file, and a copy of the disk, to `directory`. Returns the stack
  /// traces.
  func dump(_ process: Int, into directory: String) throws -> String
  /// Writes a dump for each process that crashes from now on, and saves the disk before and after each host crash.
  func dumpCrashes(of process: Int, into directory: String)
}

/// A command that the user runs on a machine.
package protocol AttachedCommand: AnyObject {
  /// Returns the bytes of standard output and of standard error since the last call.
  func takeOutput() -> (output: [UInt8], errors: [UInt8])
  var waitsForInput: Bool { get }
  /// Writes a line to the command's standard input. Pass nil to signal end of file.
  func write(_ line: [UInt8]?)
  /// The shell-style exit code, with a reason if the command did not exit on its own; nil while it is running.
  var end: (code: Int32, reason: String?)? { get }
}
