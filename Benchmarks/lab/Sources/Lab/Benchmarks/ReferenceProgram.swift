import FaultlineRun
import FaultlineSystem
import Foundation

/// A reference program in C or C++, which is compiled when the benchmark starts, and runs as a separate process.
final class ReferenceProgram {
  private let executable = FileManager.default.temporaryDirectory.appendingPathComponent(
    "faultline-bench-\(UUID().uuidString)")

  /// The result of one run.
  struct RunOutput {
    /// CPU time per event, in nanoseconds.
    let cost: Double
    let checksum: UInt64
  }

  /// Compiles the program. If the source is missing or does not compile, prints a warning and returns nil; the
  /// benchmarks then run without a reference.
  init?(_ name: String, options: [String], needing packages: String) {
    guard let source = Self.findSource(name),
      (try? Self.run([name.hasSuffix(".c") ? "cc" : "c++", "-O3", "-o", executable.path, source.path] + options))
        != nil
    else {
      printDiagnostic(
        "skipping the reference: cannot compile \(name), which needs the Faultline sources and \(packages)"
      )
      return nil
    }
  }

  deinit { try? FileManager.default.removeItem(at: executable) }

  /// Compares Faultline's speed, as measured by `speed`, with that of the test fixture of Canonical's C Raft
  /// library. The two are run alternately.
  ///
  /// - Parameter inFlight: the number of concurrent commands, or 0 for an idle cluster.
  static func againstFixture(_ row: String, unit: String, inFlight: Int, runs: Int, _ speed: () throws -> Double)
    throws -> Benchmark
  {
    let fixture = ReferenceProgram("raft_fixture.c", options: ["-lraft"], needing: "libraft-dev 0.15")
    var own: [Double] = []
    var theirs: [Double] = []
    for _ in 0..<runs {
      own.append(try speed())
      if let result = try fixture?.run(pending: inFlight, events: inFlight == 0 ? 3_000 : 20_000) {
        theirs.append(1e9 / result.cost)
      }
    }
    return Benchmark(
      name: row, value: median(own), unit: unit, reference: theirs.isEmpty ? nil : median(theirs),
      moreIsBetter: true)
  }

  func run(pending: Int, events: Int) throws -> RunOutput {
    let output = try Self.run([executable.path, String(pending), String(events)])
    let fields = output.split(whereSeparator: \.isWhitespace)
    guard fields.count == 2, let cost = Double(fields[0]), let checksum = UInt64(fields[1]) else {
      throw ReferenceError(message: "invalid output from the reference program; expected a cost and a checksum")
    }
    return RunOutput(cost: cost, checksum: checksum)
  }

  /// Runs a Python reference script and returns the two numbers that it prints.
  static func python(_ name: String, _ arguments: [String]) throws -> [Double] {
    let output = findSource(name).flatMap { try? run(["python3", $0.path] + arguments) } ?? ""
    let numbers = output.split(whereSeparator: \.isWhitespace).compactMap { Double($0) }
    guard numbers.count == 2 else {
      throw ReferenceError(message: "\(name) failed; it needs `pip install loro pycrdt`")
    }
    return numbers
  }

  private static func findSource(_ name: String) -> URL? {
    find("Benchmarks/lab/Sources/Lab/Benchmarks/Reference/\(name)")
  }

  /// Finds a file or directory in the source package by searching the executable's parent directories.
  static func find(_ path: String) -> URL? {
    var directory = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
    while directory.path != "/" {
      let source = directory.appendingPathComponent(path)
      if FileManager.default.fileExists(atPath: source.path) { return source }
      directory.deleteLastPathComponent()
    }
    return nil
  }

  @discardableResult
  private static func run(_ arguments: [String]) throws -> String {
    let program = try ChildProcess(["/usr/bin/env"] + arguments)
    let output = program.rest()
    guard program.wait().status == 0 else { throw ReferenceError(message: "\(arguments[0]) failed") }
    return output
  }
}

/// An error for a benchmark or reference program that failed or did not do the expected work.
struct ReferenceError: Error {
  let message: String
}

/// Prints a message to standard error, because standard output is reserved for benchmark results.
func printDiagnostic(_ message: String) { FileHandle.standardError.write(Data("faultline-lab: \(message)\n".utf8)) }
