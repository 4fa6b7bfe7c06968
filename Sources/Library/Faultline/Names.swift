import FaultlineTelemetry
import Synchronization

/// The names that users give to roles, rules and properties. Each is kept in memory once.
enum Names {
  private static let kept = Mutex<[String: StaticText]>([:])

  static func keep(_ name: String) -> StaticText {
    kept.withLock { kept in
      if let text = kept[name] { return text }
      let text = StaticText(keeping: name)
      kept[name] = text
      return text
    }
  }
}
