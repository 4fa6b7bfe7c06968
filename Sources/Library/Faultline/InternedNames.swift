import FaultlineTelemetry
import Synchronization

/// Interns the user-defined names of roles, rules and properties.
enum InternedNames {
  private static let kept = Mutex<[String: StaticText]>([:])

  static func intern(_ name: String) -> StaticText {
    kept.withLock { kept in
      if let text = kept[name] { return text }
      let text = StaticText(keeping: name)
      kept[name] = text
      return text
    }
  }
}
