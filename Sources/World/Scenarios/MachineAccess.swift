/// Access to the machines of a run of real programs, between two events.
package protocol MachineAccess: AnyObject {
  /// Starts a command at the host's next step. A server that is down then stays so, and leaves its files as they are.
  ///
  /// - Parameter words: a program and its arguments.
  /// - Returns: nil unless the host is a server or a client.
  func attach(_ words: [String], to process: Int) -> (any AttachedCommand)?
  /// Writes the stacks and a core file of each process, and a copy of the disk, into a directory. Returns the stacks.
  func dump(_ process: Int, into directory: String) throws -> String
  /// Does the same from now on for each process that crashes, and keeps the disk from before and after each crash of the host.
  func dumpCrashes(of process: Int, into directory: String)
}

/// A command that the user runs on a machine.
package protocol AttachedCommand: AnyObject {
  /// Returns the bytes of standard output and of standard error since the last call.
  func takeOutput() -> (output: [UInt8], errors: [UInt8])
  var waitsForInput: Bool { get }
  /// - Parameter line: nil ends the input.
  func write(_ line: [UInt8]?)
  /// The exit code as a shell would show it, with a sentence if the command has not ended by itself; nil while it runs.
  var end: (code: Int32, reason: String?)? { get }
}
