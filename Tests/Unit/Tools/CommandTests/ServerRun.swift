import Foundation

/// A run of servers that are written in Python.
struct ServerRun {
  static let python = "/usr/bin/python3"
  static let isSupported = (try? ServerRun("sleep(99)"))?.result.status != 69

  let result: Tool.ProcessResult
  /// The log lines, formatted as `1.002 n1 text` with millisecond precision.
  let log: [String]
  /// The command's output, joined into one line.
  var text: String { result.text }

  /// - Parameter program: the Python code that each node runs before it sleeps. `name` is the node's name.
  init(_ program: String, nodes: Int = 1, _ settings: String...) throws {
    (result, log) = try Tool.within { directory in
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
      let result = try Tool.run(
        ["run", "run.yaml", "--no-report"] + settings.flatMap { ["--set", $0] }, in: directory)
      let log = try Tool.files(in: directory).first { $0.key.hasSuffix("output.log") }?.value ?? Data()
      let lines = String(decoding: log, as: UTF8.self).split(separator: "\n")
      return (result, lines.map { String($0.replacing(/^(\d+\.\d{3})\d+ (\w+) ./) { "\($0.1) \($0.2)" }) })
    }
  }

  /// The log lines without the time and host name.
  var lines: [String] { log.map { $0.split(separator: " ", maxSplits: 2).dropFirst(2).joined() } }
}
