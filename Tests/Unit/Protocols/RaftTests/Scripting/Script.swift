/// Runs a script against a group of Raft servers. Each line is a command, and its output describes what the servers
/// did.
///
/// The script controls everything: time, the order and loss of messages, and which writes become durable.
package struct Script: Sendable {
  private var scriptedCluster = ScriptedCluster()

  package init() {}

  /// The names of all commands.
  package static var keywords: [String] { ScriptCommand.keywords }

  /// Executes one line.
  ///
  /// - Returns: the lines of the output; nil if the line is blank or a comment.
  /// - Throws: if the line is invalid or cannot be executed in the current state, which is then left unchanged.
  package mutating func execute(_ line: String) throws(ScriptError) -> [String]? {
    guard let command = try ScriptCommand.parse(line, for: scriptedCluster) else { return nil }
    command.perform(&scriptedCluster)
    let output = scriptedCluster.takeOutput()
    return output.isEmpty ? ["nothing happens"] : output
  }

  /// The current states of the servers, in order.
  package var states: [ServerState] { scriptedCluster.servers.map(ServerState.init) }
}
