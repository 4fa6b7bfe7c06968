import FaultlineConfiguration
import FaultlineEngine

/// The signal that asks a server to stop, such as an image's `STOPSIGNAL`.
struct StopSignal: Hashable, Sendable {
  /// The standard signals of x86-64 Linux, in the order of their numbers from 1.
  private static let standardNames = """
    HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG \
    XCPU XFSZ VTALRM PROF WINCH IO PWR SYS
    """.split(separator: " ").map(String.init)
  /// The real-time signals, without the two that the C library reserves.
  private static let realTime: ClosedRange<Int32> = 34...64

  static let terminate = StopSignal(number: OperatorAction.Signal.terminate.number)

  static let format = Format<StopSignal>(
    expected: "a signal such as SIGINT, QUIT or 15", parse: { StopSignal($0) },
    write: { .plain($0.name) }, schema: ["type": ["string", "integer"]])

  let number: Int32

  /// The name without the `SIG` prefix.
  var name: String {
    Self.realTime.contains(number)
      ? "RTMIN+\(number - Self.realTime.lowerBound)" : Self.standardNames[Int(number) - 1]
  }
}

extension StopSignal {
  /// Parses a number, or a name with or without the `SIG` prefix.
  init?(_ text: String) {
    let name = text.uppercased().trimmingPrefix("SIG")
    let all = (Array(1...Int32(Self.standardNames.count)) + Self.realTime).map(StopSignal.init(number:))
    guard let signal = all.first(where: { [$0.name, "\($0.number)"].contains(String(name)) }) else { return nil }
    self = signal
  }
}

extension ServerStop {
  /// The value of `signal` that stands for the server's own `StopSignal`.
  static let ownSignal: Int32 = 0
}
