#if Live
import Foundation
import NIOCore
import NIOPosix

/// The file of a Unix socket on which this process listens.
struct SocketFile {
  private let path: String
  private let created: stat?

  /// Remembers the socket that was just bound to `path`.
  init(boundTo path: String) {
    self.path = path
    created = Self.status(of: path)
  }

  /// Unlinks the socket, unless another file has taken its place. No other file can have its inode number while
  /// the socket is open.
  func remove() {
    guard let created, let found = Self.status(of: path) else { return }
    if (found.st_dev, found.st_ino) == (created.st_dev, created.st_ino) { unlink(path) }
  }

  /// Frees `path` of a socket that a killed server left behind.
  ///
  /// - Throws: if the path holds anything else.
  static func removeStale(at path: String) async throws {
    guard let found = status(of: path) else { return }
    guard found.st_mode & S_IFMT == S_IFSOCK, await refusesConnections(path) else {
      throw LiveError(.unavailable, "cannot listen on \(path): the path is in use or is not a socket")
    }
    unlink(path)
  }

  /// Other errors come from sockets that may be in use: those of another type or user, or with a full backlog.
  private static func refusesConnections(_ path: String) async -> Bool {
    do {
      try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup).connect(unixDomainSocketPath: path)
        .get().close()
      return false
    } catch { return (error as? IOError)?.errnoCode == ECONNREFUSED }
  }

  private static func status(of path: String) -> stat? {
    var status: stat = stat()
    return lstat(path, &status) == 0 ? status : nil
  }
}
#endif
