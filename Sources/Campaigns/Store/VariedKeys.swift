/// The scenario keys whose values a sweep varies. Each key becomes a column in result tables.
struct VariedKeys {
  let keys: [String]

  /// Collects the keys from the settings of each point, such as `a=1, b=[x, y]`.
  init(_ points: [String]) { keys = Set(points.flatMap { Self.settings($0).keys }).sorted() }

  /// Returns a grid point's value for each element of `keys`, using an empty string for keys that it does not set.
  func values(in point: String) -> [String] {
    let settings = Self.settings(point)
    return keys.map { settings[$0] ?? "" }
  }

  /// Parses settings such as `a=1, b=[x, y]`. A value may contain commas.
  static func settings(_ text: String) -> [String: String] {
    var settings: [String: String] = [:]
    var last: String?
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      let trimmed = part.drop { $0 == " " }
      if let equals = trimmed.firstIndex(of: "="),
        trimmed[..<equals].allSatisfy({ $0.isLetter || $0.isNumber || "._-".contains($0) })
      {
        last = String(trimmed[..<equals])
        settings[last!] = String(trimmed[trimmed.index(after: equals)...])
      } else if let last {
        settings[last]! += "," + part
      }
    }
    return settings
  }
}
