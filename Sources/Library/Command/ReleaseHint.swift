import ArgumentParser
import Foundation

/// Tells the user of a default build, once, that a long simulation would be faster in a release build.
enum ReleaseHint {
  private static let delay = DispatchTimeInterval.seconds(60)

  /// The commands whose time is spent in simulations.
  private static let simulating: [any ParsableCommand.Type] = [
    RunCommand.self, HuntCommand.self, SweepCommand.self, CrashesCommand.self, ShrinkCommand.self,
    ScoreCommand.self,
  ]

  /// Prints the hint if the command is still running after a minute. Does nothing in a release build.
  static func schedule(for command: any ParsableCommand) {
    #if DEBUG
    guard simulating.contains(where: { $0 == type(of: command) }) else { return }
    DispatchQueue.global().asyncAfter(deadline: .now() + delay) { StatusLine.interrupt(with: text) }
    #endif
  }

  /// The figures are those in results/performance.md.
  private static var text: String {
    let advice = Invocation.launcher == nil ? "Build with `-c release`" : "Add --release to the command"
    return """
      hint: a release build is about 2 times as fast for real servers, 3 times for Raft, and 20 times for meshes. \
      \(advice); the build takes about 13 CPU minutes, once.
      """
  }
}
