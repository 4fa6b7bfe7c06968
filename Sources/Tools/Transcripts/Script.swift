/// Runs a script against a group of Raft servers. Each line is a command, and its output describes what the servers
/// did.
///
/// The script controls everything: time, the order and loss of messages, and which writes become durable.
package struct Script: Sendable {
  private var stage = Stage()

  package init() {}

  /// The first words of all commands.
  package static var words: [String] { Command.words }

  /// Carries out one line.
  ///
  /// - Returns: the lines of the output; nil if the line is blank or a comment.
  /// - Throws: if the line is invalid or cannot be carried out now. In that case nothing has changed.
  package mutating func execute(_ line: String) throws(ScriptError) -> [String]? {
    guard let command = try Command.parse(line, for: stage) else { return nil }
    command.perform(&stage)
    let account = stage.takeAccount()
    return account.isEmpty ? ["nothing happens"] : account
  }

  /// The current states of the servers, in order.
  package var states: [ServerState] { stage.servers.map(ServerState.init) }
}
