import ArgumentParser
import FaultlineCommand
import FaultlineTranscripts
import Foundation

/// `faultline-lab raft-script`: controls Raft servers with a script.
struct RaftScriptCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "raft-script",
    abstract: "Control Raft servers with a script, and print their states after every command.",
    discussion: """
      Each line contains one command; '#' starts a comment. After each command, the program immediately prints one \
      JSON line for each node, so that another program can use it through pipes. It prints nothing for blank lines \
      and comments.

      If a line is invalid, the script ends with exit code 65. Standard error then has FILE:LINE:COLUMN with what \
      was found and what was expected. The states up to that line have been printed.

        add nodes COUNT [KEY=VALUE …]   start the servers; see the keys below
        tick 50ms [NODE]                advance all clocks, or one; timers fire
        timeout NODE 180ms              set the node's election timeout
        campaign|heartbeat NODE         fire the election or heartbeat timer now
        propose NODE TEXT …             propose commands for the log
        read|lease-read NODE            request a read index, or a lease read
        snapshot NODE                   take a snapshot, and remove the log it covers
        change NODE add|learn|remove NODE …, change NODE abandon
                                        change voters and learners; abandon a change
        hand-over NODE [to NODE]        transfer leadership
        batching on|off                 proposals and reads wait for 'replicate NODE'
        deliver|drop|duplicate|hold|release|reorder|corrupt
          [FROM->TO] [KIND] [COUNT|all] select messages by their properties, or
          m1 m2 …                       by their numbers in 'show network'
        cut n1 | n2 n3, cut n1 -> n2    cut links; 'heal' restores all links
        disconnect NODE NODE            break the connection between two nodes
        disks manual|prompt             complete writes with 'write', or at once
        write NODE [COUNT|all]          complete the node's oldest writes
        fail-write NODE                 fail the oldest write, which stops the node
        crash NODE [keeping-log]        crash the node; 'restart NODE' restarts it
        stabilise                       deliver and write until nothing is left
        show [NODE|log [NODE]|network]  print details; only with --events
        report outcomes|everything      set how much --events prints
        new                             remove all servers and reset everything

      Keys: pre-vote=on, check-quorum=on, leader-stickiness=on, election=150ms..300ms, heartbeat=50ms, \
      clock-error=1000 (ppm), batch, batch-bytes, in-flight, in-flight-bytes, queue, queue-bytes, reads, trailing, \
      piece, snapshot-in-flight, voters=3 (the first three nodes form the group). These keys set what is on the \
      disks: log=1,1,2, term=2, vote=n1, or for one node n2.log=1,1.

      docs/internals/transcripts.md explains all commands and keys.
      """)

  @Argument(help: "The script file to run; by default standard input.", completion: .file())
  var file: String?

  @Flag(help: "Also print the events that each command causes, before the node states, as {\"event\":TEXT} lines.")
  var events = false

  func run() throws {
    let name = file.flatMap { $0 == "-" ? nil : $0 }
    let descriptor = name.map { open($0, O_RDONLY) } ?? STDIN_FILENO
    var script = Script()
    var lines = Lines()
    var number = 0
    func execute(_ line: String) throws {
      number += 1
      try self.execute(line, number, of: name ?? "<stdin>", &script)
    }
    // Each line is executed as soon as it arrives, because a program that writes to a pipe may wait for the output.
    while let chunk = Self.readChunk(on: descriptor) {
      if chunk.isEmpty {
        if let rest = lines.rest() { try execute(rest) }
        return
      }
      lines.append(chunk)
      while let line = lines.next() { try execute(line) }
    }
    throw CommandError(.badInput, "\(name ?? "<stdin>"): cannot read the file; expected a script")
  }

  /// Reads the next chunk of input. Returns an empty slice at end of file, and nil on a read error.
  private static func readChunk(on descriptor: Int32) -> ArraySlice<UInt8>? {
    var buffer = [UInt8](repeating: 0, count: 1 << 16)
    while true {
      let count = read(descriptor, &buffer, buffer.count)
      if count >= 0 { return buffer[..<count] }
      guard errno == EINTR else { return nil }
    }
  }

  private func execute(_ line: String, _ number: Int, of name: String, _ script: inout Script) throws {
    let output: [String]?
    do {
      output = try script.execute(line)
    } catch {
      Terminal.log("\(name):\(number):\(error.column): \(error.message)\n")
      throw ExitCode.badInput
    }
    guard let output else { return }
    var lines = events ? try output.map { "{\"event\":\(try Self.quoted($0))}" } : []
    lines += script.states.map(\.json)
    // The output of a command is written with a single unbuffered write, so that a program that reads it gets all of it
    // at once.
    if !lines.isEmpty { try Terminal.print(lines.joined(separator: "\n") + "\n") }
  }

  private static func quoted(_ text: String) throws -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = .withoutEscapingSlashes
    return String(decoding: try encoder.encode(text), as: UTF8.self)
  }
}
