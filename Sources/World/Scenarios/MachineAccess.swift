/// Provides access, between events, to the simulated machines that run real programs.
package protocol MachineAccess: AnyObject {
  /// Starts a command at the host's next step. A server that is down stays down and does not modify its files.
  ///
  /// - Parameter words: a program and its arguments.
  /// - Returns: nil unless the host is a server or a client.
  func attach(_ words: [String], to process: Int) -> (any AttachedCommand)?
  /// Writes the stacks and a core file of each process, and a copy of the disk, into a directory. Returns the stacks.
  func dump(_ process: Int, into directory: String) throws -> String
  /// Writes a dump for each process that crashes from now on, and saves the disk before and after each host crash.
  func dumpCrashes(of process: Int, into directory: String)
}

/// A command that the user runs on a machine.
package protocol AttachedCommand: AnyObject {
  /// Returns the bytes of standard output and of standard error since the last call.
  func takeOutput() -> (output: [UInt8], errors: [UInt8])
  var waitsForInput: Bool { get }
  /// - Parameter line: the next line of standard input; nil signals end of file.
  func write(_ line: [UInt8]?)
  /// The shell-style exit code, with a reason if the command did not exit on its own; nil while it is running.
  var end: (code: Int32, reason: String?)? { get }
}
