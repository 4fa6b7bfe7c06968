import Foundation

/// A run of servers that are written in Python.
struct ServerRun {
  static let python = "/usr/bin/python3"
  static let isPossible = (try? ServerRun("sleep(99)"))?.answer.status != 69

  let answer: Tool.Answer
  /// `1.002 n1 text`, with the time in whole milliseconds.
  let log: [String]
  /// What the command has printed, on one line.
  var text: String { answer.text }

  /// - Parameter program: what each node runs. `name` is the node's name. The node sleeps afterwards.
  init(_ program: String, nodes: Int = 1, _ settings: String...) throws {
    (answer, log) = try Tool.within { directory in
      let source = """
        import errno, os, sys
        from socket import *
        from time import sleep
        name = gethostname()
        def attempt(call, *arguments):
            try: return call(*arguments)
            except OSError as error: return errno.errorcode.get(error.errno, error)
        \(program)
        sleep(9999)
        """
      let scenario = """
        {faultline: 1, name: run, duration: 20s, expect: [safety],
        cluster: {nodes: \(nodes), program: server, server: {command: \(Self.python) -Su /scenario/node.py}}}
        """
      try source.write(toFile: "\(directory)/node.py", atomically: true, encoding: .utf8)
      try scenario.write(toFile: "\(directory)/run.yaml", atomically: true, encoding: .utf8)
      let answer = try Tool.run(
        ["run", "run.yaml", "--no-report"] + settings.flatMap { ["--set", $0] }, in: directory)
      let log = try Tool.files(in: directory).first { $0.key.hasSuffix("output.log") }?.value ?? Data()
      let lines = String(decoding: log, as: UTF8.self).split(separator: "\n")
      return (answer, lines.map { String($0.replacing(/^(\d+\.\d{3})\d+ (\w+) ./) { "\($0.1) \($0.2)" }) })
    }
  }

  /// The lines without time and host.
  var lines: [String] { log.map { $0.split(separator: " ", maxSplits: 2).dropFirst(2).joined() } }
}
