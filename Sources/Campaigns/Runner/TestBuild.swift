import FaultlineConfiguration
import FaultlineConsole
import FaultlineOutcomes
import FaultlineProcesses
import FaultlineSystem
import FaultlineText
import Foundation

/// Compiles tests once on the host, because the simulation would compile them again for each seed.
struct TestBuild {
  /// Runs in place of each test binary, which Go deletes afterward. Saves the binary, its directory and its arguments.
  private static let goRecorder = #"""
    file=$0/$(pwd | cksum | tr -d " ") && cp "$1" "$file.$$" && mv "$file.$$" "$file.test" && shift &&
    printf "%s\0" "$PWD" "$file.test" "$@" >"$file.command"
    """#

  /// The directory for the test binaries that their tool does not keep.
  let directory: String
  /// `env` and its assignments, if the command begins with them.
  private let prefix: [String]
  private let command: [String]
  /// Resolves the references in the arguments.
  private let source: ConcealedCommand
  private let secrets: Secrets

  init(_ arguments: [String], of source: ConcealedCommand, in project: String, masking secrets: Secrets) {
    self.source = source
    self.secrets = secrets
    directory = "\(ImageCache.directory)/tests/\(Symptom.hash(of: "\(project) \(arguments)"))"
    let assignments = arguments.dropFirst().prefix { $0.contains("=") }
    prefix = arguments[0].hasSuffix("/env") ? [arguments[0]] + assignments : []
    command = Array(arguments.dropFirst(prefix.count))
  }

  /// Returns the command that runs the tests without compiling them.
  func perform() throws -> [String] {
    guard let program = command.first else { return prefix }
    let options = command.dropFirst(2)
    switch (program.pathParts.last ?? "", command.dropFirst().first) {
    case ("go", "test"): return try prefix + ["/bin/sh", "-c", goScript(program, options)]
    case ("cargo", "test") where !options.contains("--doc"): try build([program, "test", "--no-run"] + options)
    case ("swift", "test"):
      let advice =
        "run `swift build --build-tests`, and pass `TESTS --testing-library swift-testing`, where TESTS is "
        + "a `*-test-runner` or `*.xctest` in the directory that `swift build --show-bin-path` prints"
      throw CommandError(.usage, "`swift test` would compile its manifest for each seed; \(advice)")
    // Without this option, a Go test binary reports only failures.
    case _ where Installation.isGoTest(program):
      return prefix + [program, "-test.v"] + command.dropFirst()
    default: break
    }
    return prefix + command
  }

  /// Returns a script that runs the test binary of each package as `go test` would.
  private func goScript(_ go: String, _ options: ArraySlice<String>) throws -> String {
    if let option = options.first(where: { $0.hasPrefix("-") && $0.contains(/^-+(cover|\w+profile|trace)/) }) {
      throw CommandError(
        .usage, "\(quoted(option)) writes to Go's build directory, which the tests do not have; remove it")
    }
    func records() -> [String] { FileTree.names(in: directory).filter { $0.hasSuffix(".command") } }
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    for name in records() { unlink("\(directory)/\(name)") }
    // The records have the arguments, and therefore their secrets.
    defer { for name in records() { unlink("\(directory)/\(name)") } }
    try build([go, "test", "-v", "-exec", "/bin/sh -c '\(Self.goRecorder)' '\(directory)'"] + options)
    let lines = try records().map { name in
      let words = try String(contentsOfFile: "\(directory)/\(name)", encoding: .utf8).split(separator: "\0")
      let test = [String(words[1])] + words.dropFirst(2).map { source.concealed(String($0)) }
      return "cd \(String(words[0]).shellQuoted) && \(Invocation.shell(test)) || code=1"
    }
    guard !lines.isEmpty else { throw CommandError(.badInput, "`go test` found no test files") }
    return (["code=0"] + lines.sorted() + ["exit $code"]).joined(separator: "\n")
  }

  private func build(_ arguments: [String]) throws {
    Terminal.log("Building the tests.\n")
    let tool = try ChildProcess((prefix + arguments).map(source.revealed), errors: .output)
    let output = tool.rest()
    guard tool.wait().status != 0 else { return }
    Terminal.log(secrets.masked(output).sanitized + "\n")
    throw CommandError(.badInput, "cannot build the tests; the output above says why")
  }
}
