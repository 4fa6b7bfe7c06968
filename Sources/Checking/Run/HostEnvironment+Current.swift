import FaultlineOutcomes
import FaultlineSystem
import Foundation
import Synchronization

extension HostEnvironment {
  /// A cache of file hashes, keyed by path. Caching helps because the runs in one process usually start the same
  /// executables.
  private static let knownHashes = Mutex<[String: String]>([:])

  /// Captures the current host environment.
  ///
  /// - Parameter paths: the files to hash. Paths that are not readable regular files are skipped.
  package init(hashing paths: some Sequence<String>) {
    let processor = Self.text(of: "/proc/cpuinfo").firstMatch(of: /model name\s*: (.*)/)?.output.1
    self.init(
      kernel: Self.text(of: "/proc/sys/kernel/osrelease").trimmingCharacters(in: .newlines),
      processor: processor.map(String.init) ?? "unknown",
      executables: paths.sorted().compactMap { path in Self.hash(of: path).map { File(path: path, sha256: $0) } })
  }

  private static func text(of path: String) -> String {
    // Files in /proc report a size of zero, so the read must not depend on the size.
    let data = try? FileHandle(forReadingAtPath: path)?.read(upToCount: 4_096)
    return String(decoding: data ?? Data(), as: UTF8.self)
  }

  private static func hash(of path: String) -> String? {
    var status = stat()
    guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
    // Unprivileged programs choose these paths, so root hashes only world-readable files.
    guard geteuid() != 0 || status.st_mode & S_IROTH != 0 else { return nil }
    if let known = knownHashes.withLock({ $0[path] }) { return known }
    guard let tool = try? ChildProcess(["/usr/bin/env", "sha256sum", "--", path], errors: .kept) else { return nil }
    let hash = tool.rest().firstMatch(of: /[0-9a-f]{64}/).map { String($0.output) }
    guard tool.wait().status == 0 else { return nil }
    knownHashes.withLock { $0[path] = hash }
    return hash
  }
}
