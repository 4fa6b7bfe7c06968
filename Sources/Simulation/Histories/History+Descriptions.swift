import FaultlinePrimitives

extension History {
  /// Returns the display name of an operation's client, such as `c3` or `process 3`.
  package func client(_ operation: Entry) -> String {
    Self.client(named: processes[Int(operation.process)])
  }

  package static func client(named name: String) -> String {
    name.utf8.allSatisfy { (48...57).contains($0) } ? "process \(name)" : name
  }

  package func brief(_ value: Int32) -> String { data[Int(value)].brief }

  /// Returns an operation's timestamps. Either is nil if the history does not record it.
  package func times(of position: Int) -> (call: Int64?, end: Int64?) {
    let operation = operations[position]
    let origin = origin(of: position)
    func ifKnown(_ time: Int64) -> Int64? { time == Origin.unknown ? nil : time }
    let call = origin.map { ifKnown($0.call) } ?? operation.call
    let end = operation.outcome == .unknown ? nil : origin.map { ifKnown($0.end) } ?? operation.end
    return (call, end)
  }

  /// Formats an operation's location, such as `line 5, completed on line 6, :index 4 and 5, from 1.00 ms to 2.00
  /// ms`.
  package func location(of position: Int) -> String {
    let operation = operations[position]
    let (call, end) = times(of: position)
    let isOpen = operation.outcome == .unknown
    var parts = isNumbered ? ["operation \(operation.number)"] : []
    if let origin = origin(of: position) {
      parts.append("line \(origin.line)")
      if !isOpen { parts.append("completed on line \(origin.endLine)") }
      if origin.index != Origin.unknown {
        let second = isOpen || origin.endIndex == Origin.unknown ? "" : " and \(origin.endIndex)"
        parts.append(":index \(origin.index)\(second)")
      }
    }
    if let call {
      parts.append(
        "from \(HumanFormat.duration(call)) " + (end.map { "to \(HumanFormat.duration($0))" } ?? "on"))
    }
    if isOpen { parts.append("outcome unknown") }
    return parts.joined(separator: ", ")
  }

  private func origin(of position: Int) -> Origin? { origins.isEmpty ? nil : origins[position] }
}
