import FaultlineHistories
import FaultlineNode
import FaultlineSystem

/// An assertion reported by a program, as a JSON object in one of two formats:
///
///     {"assert": "always", "name": "one owner", "condition": false, "details": {"owners": 2}}
///     {"antithesis_assert": {"assert_type": "always", "message": "one owner", "hit": true, "condition": false, …}}
package enum ProgramAssertion {
  /// A violated assertion. `property` is its kind and name, such as `always: one owner`.
  case violated(property: String, detail: String)
  /// An assertion that must be satisfied at least once. `holds` is false if it was only declared, or if its
  /// condition was false.
  case awaited(property: String, holds: Bool)
  /// The assertion was not violated, and the program is not required to reach it.
  case optional
  /// An assertion that could not be parsed. The associated value is the error message, without the host name that
  /// is prepended later.
  case malformed(String)

  private static let kinds = ["always", "sometimes", "reachable", "unreachable"]

  /// Whether the line is blank or is an Antithesis SDK message that carries no assertion or lifecycle event.
  package static func isBookkeeping(_ line: String) -> Bool {
    let start = line.prefix(30)
    return line.allSatisfy(\.isWhitespace) || start.contains(#""antithesis_sdk""#)
      || start.contains(#""antithesis_guidance""#)
  }

  /// Parses an Antithesis SDK guidance message, which holds the operands of a comparison or compound condition.
  ///
  /// - Returns: a score that increases as the program approaches the target condition, or nil if the line is not a
  ///   guidance message.
  static func guidance(in line: String) -> (name: String, score: Double)? {
    guard line.utf8.starts(with: #"{"antithesis_guidance""#.utf8),
      let body = Value(line: line)?["antithesis_guidance"],
      let name = (body["id"] ?? body["message"])?.text, let data = body["guidance_data"]?.map
    else { return nil }
    let operands = [data["left"], data["right"]].compactMap { $0.flatMap { Double($0.json) } }
    let score = operands.count == 2 ? operands[0] - operands[1] : Double(data.values.count { $0 == .truth(true) })
    return score.isFinite ? (name, body["maximize"] == .truth(false) ? -score : score) : nil
  }

  /// Parses an output line, or returns nil if it contains no assertion. Text before the JSON object, such as a
  /// logger prefix or interleaved output, is ignored.
  package init?(_ whole: String) {
    // Reject ordinary lines cheaply, because servers write many of them.
    guard whole.containsBytes(of: #"assert""#), let start = whole.utf8.firstIndex(of: UInt8(ascii: "{")) else {
      return nil
    }
    let line = String(whole[start...])
    func invalid(_ expected: String) -> Self {
      .malformed("wrote the assertion '\(line.prefix(200))'; expected \(expected)")
    }
    guard let json = Value(line: line) else {
      guard whole.hasPrefix(#"{"assert""#) || whole.hasPrefix(#"{"antithesis_assert""#) else { return nil }
      self = invalid("a JSON object")
      return
    }
    guard let body = json["antithesis_assert"] ?? (json["assert"] == nil ? nil : json) else { return nil }
    let mustBeHit = body["must_hit"] != .truth(false)
    var kind = (body["assert"] ?? body["assert_type"])?.text ?? ""
    if kind == "reachability" { kind = mustBeHit ? "reachable" : "unreachable" }
    guard Self.kinds.contains(kind), let name = (body["name"] ?? body["message"] ?? body["id"])?.text else {
      self = invalid("one of always, sometimes, reachable and unreachable, with a name")
      return
    }
    let isHit = body["hit"] != .truth(false)
    let condition = kind.hasSuffix("reachable") ? .truth(kind == "reachable") : body["condition"]
    guard !isHit || condition == .truth(true) || condition == .truth(false) else {
      self = invalid("true or false in `condition`")
      return
    }
    let property = "\(kind): \(name.prefix(200))"
    let holds = isHit && condition == .truth(true)
    if isHit, !holds, kind != "sometimes" {
      self = .violated(property: property, detail: Self.evidence(in: body))
    } else {
      self = kind == "unreachable" || !mustBeHit ? .optional : .awaited(property: property, holds: holds)
    }
  }

  /// Formats an assertion's source location and details, such as ` in grant (lock.c:7), with {"owners":2}`.
  private static func evidence(in body: Value) -> String {
    let location = body["location"]
    let function = location?["function"]?.text.flatMap { $0.isEmpty ? nil : " in \($0)" } ?? ""
    let line = location?["begin_line"]?.integer.map { ":\($0)" } ?? ""
    let file = (location?.text ?? location?["file"]?.text).map { " (\($0)\(line))" } ?? ""
    let details = body["details"].flatMap {
      $0 == .null || $0 == .map([:]) ? nil : ", with \($0.json.prefix(1_000))"
    }
    return function + file + (details ?? "")
  }
}
