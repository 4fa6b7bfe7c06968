import ArgumentParser
import FaultlineProcesses
import FaultlineSystem
import Foundation

/// `faultline doctor`: checks the host's prerequisites for running real servers and images.
struct DoctorCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "doctor",
    abstract: "Check that this machine can run real servers and images, and suggest fixes.",
    discussion: "Exit codes: 0 everything works · 69 something is missing.")

  private typealias Check = (name: String, use: String, problem: String?, fix: String)

  private static let inContainer = """
    In a container, start it with: --security-opt seccomp=unconfined --security-opt apparmor=unconfined \
    --security-opt systempaths=unconfined
    """

  func run() throws {
    let checks = Self.system + Self.tools
    for (name, use, problem, fix) in checks {
      let details = problem.map { ": \($0).\n    \(fix)" } ?? ""
      try Terminal.print("\(problem == nil ? "✓" : "✗") \(name), for \(use)\(details)\n")
    }
    if checks.contains(where: { $0.problem != nil }) { throw ExitStatus.missingTool }
  }

  private static var system: [Check] {
    let release = setting("kernel.osrelease")
    let isOld = release.split { !$0.isNumber }.compactMap { Int($0) }.lexicographicallyPrecedes([5, 12])
    let tracing = fix([("kernel.yama.ptrace_scope", ["2", "3"], "1")])
    let namespaces = fix([
      ("kernel.apparmor_restrict_unprivileged_userns", ["1"], "0"),
      ("kernel.unprivileged_userns_clone", ["0"], "1"),
      ("user.max_user_namespaces", ["0"], "10000"),
    ])
    let traced = VirtualMachine.unavailableReason
    let isolated = VirtualMachine.isolationUnavailableReason
    let above = "Fix the problem above first."
    let overlay = VirtualMachine.overlayUnavailableReason
    return [
      ("Linux \(release)", "servers", isOld ? "the kernel is older than 5.12" : nil, "Install a newer kernel."),
      ("ptrace on x86-64", "virtual time", traced, tracing),
      ("user namespaces", "servers", isolated, traced == nil ? namespaces : above),
      ("overlayfs", "images", overlay, isolated == nil ? "Run: sudo modprobe overlay" : above),
      (
        "two runs of a small scenario", "deterministic results",
        overlay == nil ? SelfTest.problem(executable: Invocation.executable.path) : "the self-test cannot start",
        overlay == nil ? inContainer : above
      ),
    ]
  }

  private static var tools: [Check] {
    func check(_ name: String, _ use: String, isInstalled: Bool) -> Check {
      (
        name, use, isInstalled ? nil : "it is not installed",
        "On Debian and Ubuntu, run: sudo apt-get install \(name)"
      )
    }
    // Simulated hosts do not inherit the user's PATH.
    let hasPython = ["/usr/bin/python3", "/usr/local/bin/python3"].contains(where: CommandResolver.isProgram)
    let cache = ImageCache.directory
    let existing =
      sequence(first: cache) { ($0 as NSString).deletingLastPathComponent }.first(where: CommandResolver.exists)
      ?? "/"
    let free = (try? FileManager.default.attributesOfFileSystem(forPath: existing))?[.systemFreeSize] as? NSNumber
    let problem =
      !FileManager.default.isWritableFile(atPath: existing)
      ? "the directory is not writable"
      : free?.intValue ?? .max < 1 << 30 ? "it has less than 1 GiB of free space" : nil
    return ["skopeo", "umoci"].map {
      check($0, "images", isInstalled: CommandResolver.resolve([$0], in: "/dev") != nil)
    }
      + [
        check("python3", "some built-in clients", isInstalled: hasPython),
        ("the cache \(cache)", "images", problem, "Set FAULTLINE_CACHE to another directory."),
      ]
  }

  private static func fix(_ settings: [(name: String, wrong: [String], right: String)]) -> String {
    settings.first { $0.wrong.contains(setting($0.name)) }.map { "Run: sudo sysctl \($0.name)=\($0.right)" }
      ?? inContainer
  }

  private static func setting(_ name: String) -> String {
    let data = try? FileHandle(forReadingAtPath: "/proc/sys/" + name.replacing(".", with: "/"))?.read(
      upToCount: 200)
    return String(decoding: data ?? Data(), as: UTF8.self).trimmingCharacters(in: .newlines)
  }
}
