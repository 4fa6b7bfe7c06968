import FaultlinePrimitives

/// A change to a file system that a power loss can undo.
package enum FileChange: Hashable, Sendable {
  /// All unsynced writes to a file.
  case content(path: String)
  case creation(path: String)
  case removal(path: String)
  case rename(from: String, to: String)

  /// The path of the file after the change.
  package var path: String {
    switch self {
    case .content(let path), .creation(let path), .removal(let path), .rename(_, let path): path
    }
  }
}

/// A file that lost data in a power loss, or a directory operation that was undone.
package struct LostChange: Hashable, Sendable, CustomStringConvertible {
  /// What was lost, without the sizes and times that differ between similar runs.
  package struct Subject: Hashable, Sendable {
    package let change: FileChange
    package let host: String
    /// The shared volume that has the file; nil for the host's own disk.
    let volume: String?
  }

  /// Whose file system loses power.
  package struct Scope {
    private let host: String
    private let volume: String?
    /// A prefix to omit from paths, such as `data/`.
    private let base: String

    package init(host: String = "", volume: String? = nil, base: String = "") {
      self.host = host
      self.volume = volume
      self.base = base
    }

    func subject(_ change: FileChange) -> Subject {
      func short(_ path: String) -> String { String(path.trimmingPrefix(base)) }
      let shortened: FileChange =
        switch change {
        case .content(let path): .content(path: short(path))
        case .creation(let path): .creation(path: short(path))
        case .removal(let path): .removal(path: short(path))
        case .rename(let old, let new): .rename(from: short(old), to: short(new))
        }
      return Subject(change: shortened, host: host, volume: volume)
    }
  }

  /// How the content of a file differs from what was written.
  enum Damage: Hashable, Sendable {
    case size(Int, written: Int)
    case pages(count: Int, offset: Int, areZeros: Bool)
  }

  package let subject: Subject
  /// The time of the latest lost change.
  let at: Instant
  /// Nil for a directory operation.
  var damage: Damage?
  var syncedAt: Instant?
  var hasSyncFailed = false

  /// A description such as `the rename of a.tmp to a was undone: the directory was not synced`.
  package var description: String {
    let place = subject.volume.map { "in the volume \($0), " } ?? ""
    let undone = "was undone: the directory was not synced"
    return switch subject.change {
    case .content(let path): "\(place)\(path) has \(remains); \(cause)"
    case .creation(let path): "\(place)the creation of \(path) \(undone)"
    case .removal(let path): "\(place)the removal of \(path) \(undone)"
    case .rename(let old, let new): "\(place)the rename of \(old) to \(new) \(undone)"
    }
  }

  private var remains: String {
    switch damage {
    case .size(let size, let written) where size > written:
      "\(HumanFormat.count(UInt64(size), "byte")) instead of \(written)"
    case .size(let size, let written):
      "\(HumanFormat.count(UInt64(size))) of \(HumanFormat.count(UInt64(written), "byte"))"
    case .pages(let count, let offset, let areZeros):
      "\(areZeros ? "zeros" : "stale data") in \(HumanFormat.count(UInt64(count), "page")), starting at offset \(offset)"
    case nil: preconditionFailure("a file that lost content is damaged")
    }
  }

  private var cause: String {
    guard !hasSyncFailed else { return "an earlier sync failed" }
    let synced = syncedAt.map { "last synced at \(HumanFormat.moment($0.nanoseconds))" } ?? "never synced"
    return "written at \(HumanFormat.moment(at.nanoseconds)), \(synced)"
  }
}
