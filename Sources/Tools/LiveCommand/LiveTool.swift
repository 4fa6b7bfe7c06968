#if Live
import ArgumentParser
import CFaultlineCommit
import FaultlineArtifacts
import FaultlineCertificates
import FaultlineCommand
import FaultlineIdentity
import FaultlineIncludedPrograms
import FaultlineLive
import FaultlineLiveHost
import Foundation

/// The root command of `faultline-live`.
struct LiveTool: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "faultline-live",
    abstract: "Run, query and test Faultline's Raft key-value store as a cluster of real processes.",
    discussion: """
      Exit codes: 0 success · 1 violation, missing key or value mismatch · 2 inconclusive · 64 usage · \
      65 bad input · 69 unavailable (nothing was changed) · 74 I/O error · 75 unknown outcome · \
      77 permission denied · 130 interrupted.
      """,
    version: Version.text,
    subcommands: [
      InitCluster.self, RunNode.self, KVCommand.self, RunLive.self, Parity.self, Bench.self,
      Export.self, ListKeys.self, SPIRECommand.self, CertsCommand.self, Simulate.self,
    ])

  static func start() async {
    Version.commit = String(cString: faultline_commit())
    prepareProcess()
    IncludedPrograms.add()
    guard getenv(Simulate.variable) == nil else { return await FaultlineTool.main() }
    do {
      var command = try await asyncParseAsRoot(nil)
      if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
    } catch {
      exit(
        withError: ExitCode.reporting(exitCode(of: error).map { CommandError($0, "\(error)") } ?? error) ?? error)
    }
  }

  private static func exitCode(of error: any Error) -> ExitStatus? {
    switch (error as? LiveError)?.code {
    case nil where error is InvalidName || error is MalformedData || error is VerificationError: .badInput
    case nil: error is StorageError ? .inputOutput : nil
    case .invalidArgument, .tooLarge, .conflict: .badInput
    case .unauthenticated, .permissionDenied: ExitStatus(77)
    case .notLeader, .unavailable, .overloaded: .missingTool
    case .deadlineExceeded, .connectionLost, .sessionExpired: ExitStatus(75)
    }
  }
}

struct Simulate: ParsableCommand {
  /// The environment variable that makes this executable behave as `faultline`.
  static let variable = "FAULTLINE_LIVE_SIMULATES"

  static let configuration = CommandConfiguration(
    commandName: "sim",
    abstract: "Run a 'faultline' command in this build, which supports simulations with real certificates.")

  @Argument(
    parsing: .captureForPassthrough,
    help: "The 'faultline' arguments, such as: run scenarios/identity --set identity.fidelity=x509")
  var arguments: [String] = []

  func run() throws {
    // Re-execute, because the simulator parses its own arguments and spawns more copies of this executable.
    setenv(Self.variable, "1", 1)
    setenv("FAULTLINE_SUBCOMMAND", (Invocation.subcommands + ["sim"]).joined(separator: " "), 1)
    var signals = sigset_t()
    pthread_sigmask(SIG_SETMASK, &signals, nil)
    execv(Invocation.executable.path, ([CommandLine.arguments[0]] + arguments).map { strdup($0) } + [nil])
    throw CommandError(.internalError, "cannot start the simulator: \(String(cString: strerror(errno)))")
  }
}

extension TransportKind: ExpressibleByArgument {}
extension OTLPProtocol: ExpressibleByArgument {}
extension LiveClient.Consistency: ExpressibleByArgument {}

extension Address: ExpressibleByArgument {
  package init?(argument: String) { self.init(argument) }
}

struct TransportOptions: ParsableArguments {
  @Option(help: "The protocol used between processes. http2 implies --tls.")
  var transport = TransportKind.grpc

  @Flag(help: "Use mutual TLS with newly generated certificates.")
  var tls = false
}
#endif
