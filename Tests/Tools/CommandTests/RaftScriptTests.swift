import Foundation
import Testing

@Suite("faultline-lab raft-script")
struct RaftScriptTests {
  static func run(_ script: String, _ options: String...) throws -> Tool.ProcessResult {
    let scriptPath = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString).path
    defer { try? FileManager.default.removeItem(atPath: scriptPath) }
    try Data(script.utf8).write(to: URL(fileURLWithPath: scriptPath))
    return try Tool.run(["raft-script", scriptPath] + options, program: Tool.lab)
  }

  @Test("Each command prints one line per node with its state")
  func states() throws {
    let result = try Self.run(
      """
      # An election of three, and an entry.
      add nodes 3 n1.log=1,1

      campaign n1
      stabilise
      propose n1 "x=1"
      stabilise
      crash n2
      """)
    #expect(result.status == 0)
    #expect(result.errors.isEmpty)
    #expect(result.lines.count == 6 * 3)
    let first = try Tool.object(result.lines[0])
    #expect(first["vote"] is NSNull && first["leader"] is NSNull)
    #expect(first["log"] as? [[Int]] == [[1, 1], [2, 1]])
    let last = try result.lines.suffix(3).map(Tool.object)
    #expect(last[0]["id"] as? String == "n1")
    #expect(last[0]["role"] as? String == "leader")
    #expect(last[0]["term"] as? Int == 2)
    #expect(last[0]["commit"] as? Int == 4)
    #expect(last[0]["applied"] as? Int == 4)
    #expect(last[0]["log"] as? [[Int]] == [[1, 1], [2, 1], [3, 2], [4, 2]])
    #expect((last[0]["configuration"] as? [String: [String]])?["voters"] == ["n1", "n2", "n3"])
    #expect(last[1]["up"] as? Bool == false)
    #expect(last[1]["term"] as? Int == 2)
    #expect(last[2]["leader"] as? String == "n1")
  }

  @Test("With `--events` the events are printed before the states")
  func events() throws {
    let result = try Self.run("add nodes 1\ncampaign n1\npropose n1 \"a \\\"b\\\"\"\n", "--events")
    #expect(result.status == 0)
    let events = try result.lines.compactMap { try Tool.object($0)["event"] as? String }
    #expect(events.contains("n1 leads term 1"))
    #expect(events.contains("n1 appends 2:1 \"a \"b\"\""))
    #expect(result.lines.count - events.count == 3)
  }

  @Test("An invalid line exits with 65 and its position, after printing the states before it")
  func badLine() throws {
    try Tool.within { (directory: String) throws -> Void in
      let scriptPath = "\(directory)/script.txt"
      try Data("add nodes 2\n\n  campagne n1\nheal\n".utf8).write(to: URL(fileURLWithPath: scriptPath))
      let result = try Tool.run(["raft-script", scriptPath], program: Tool.lab)
      #expect(result.status == 65)
      #expect(result.lines.count == 2)
      #expect(result.errors.hasPrefix("\(scriptPath):3:3: found 'campagne', expected a command"))
      #expect(result.errors.contains("did you mean 'campaign'?"))
      #expect(result.errors.split(separator: "\n").count == 1)
      #expect(try Tool.run(["raft-script", "\(directory)/none"], program: Tool.lab).status == 65)
    }
  }

  @Test(
    "Only LF and CR LF end a line, both in files and in pipes",
    arguments: ["/dev/stdin", "-"])
  func lines(file: String) throws {
    let separators = "\r \u{B} \u{C} \u{85} \u{2028} \u{2029}"
    let script = "\u{FEFF}add nodes 1\r\n# \(separators) no command\ncampaign n1\npropose n1 \"\(separators)\""
    let process = Process()
    let input = Pipe()
    let output = Pipe()
    process.executableURL = URL(fileURLWithPath: Tool.lab)
    process.arguments = ["raft-script", file]
    process.standardInput = input
    process.standardOutput = output
    try process.run()
    try input.fileHandleForWriting.write(contentsOf: Data(script.utf8))
    try input.fileHandleForWriting.close()
    let states = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    process.waitUntilExit()
    #expect(process.terminationStatus == 0)
    #expect(states.split(separator: "\n").count == 3 && states.contains("[2,1]"))
    #expect(try Self.run(script).output == states)
  }

  @Test("A script without commands prints nothing", arguments: ["", "\n\n", "# Only a comment\n"])
  func empty(script: String) throws {
    let result = try Self.run(script)
    #expect(result.status == 0)
    #expect(result.output.isEmpty && result.errors.isEmpty)
  }

  @Test("`--help` lists the script commands")
  func help() throws {
    let result = try Tool.run(["raft-script", "--help"], program: Tool.lab)
    #expect(result.status == 0)
    for word in ["add nodes", "campaign", "stabilise", "--events"] { #expect(result.output.contains(word)) }
  }

  @Test("The output of each command can be read before the next command is sent", .timeLimit(.minutes(10)))
  func conversation() throws {
    let process = Process()
    let input = Pipe()
    let output = Pipe()
    let errors = Pipe()
    process.executableURL = URL(fileURLWithPath: Tool.lab)
    process.arguments = ["raft-script"]
    process.standardInput = input
    process.standardOutput = output
    process.standardError = errors
    try process.run()
    var rest = Data()
    func send(_ line: String, lines: Int) throws -> [[String: Any]] {
      try input.fileHandleForWriting.write(contentsOf: Data((line + "\n").utf8))
      while rest.count(where: { $0 == 10 }) < lines {
        let more = output.fileHandleForReading.availableData
        try #require(!more.isEmpty, "the program ended early")
        rest += more
      }
      defer { rest = Data() }
      return try String(decoding: rest, as: UTF8.self).split(separator: "\n").map { try Tool.object(String($0)) }
    }
    #expect(try send("add nodes 3", lines: 3)[0]["role"] as? String == "follower")
    #expect(try send("campaign n2", lines: 3)[1]["role"] as? String == "candidate")
    #expect(try send("stabilise", lines: 3)[1]["role"] as? String == "leader")
    try input.fileHandleForWriting.write(contentsOf: Data("tick\n".utf8))
    try input.fileHandleForWriting.close()
    process.waitUntilExit()
    #expect(process.terminationStatus == 65)
    let diagnostic = String(decoding: errors.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    #expect(diagnostic.hasPrefix("<stdin>:4:5: found the end of the line, expected a duration"))
  }
}
