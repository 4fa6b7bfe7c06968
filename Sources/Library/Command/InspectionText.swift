import FaultlineEngine
import FaultlinePrimitives
import FaultlineText

/// Formats a snapshot of a cluster's state as text or JSON.
package enum InspectionText {
  package static func text(_ inspection: Inspection) -> String {
    var text =
      "\(HumanFormat.moment(inspection.at.nanoseconds)), after \(HumanFormat.count(inspection.events, "event"))\n"
    for process in inspection.processes {
      let tags = process.tags.isEmpty ? "" : ", " + process.tags.joined(separator: ", ")
      text += "\n\(process.name)  \(process.state)\(tags)\n"
      let width = process.details.map(\.name.count).max() ?? 0
      for detail in process.details { text += "    \(TerminalText.left(detail.name, width))  \(detail.value)\n" }
    }
    text += list("faults", inspection.faults) + list("in flight", inspection.inFlight)
    text += "\noperations open  \(inspection.operationsOpen)\ndigest           \(inspection.digest.hexadecimal)\n"
    return text
  }

  private static func list(_ title: String, _ lines: [String]) -> String {
    guard !lines.isEmpty else { return "" }
    let shown = lines.prefix(40).map { "    \($0)\n" }.joined()
    return "\n\(title)\n\(shown)" + (lines.count > 40 ? "    and \(lines.count - 40) more\n" : "")
  }

  package static func json(_ inspection: Inspection) -> [UInt8] {
    JSONText.document(.indented) { json in
      json.member("at_ns", inspection.at.nanoseconds)
      json.member("events", inspection.events)
      json.member("digest", inspection.digest.hexadecimal)
      json.array("processes", of: inspection.processes) { json, process in
        json.member("name", process.name)
        json.member("state", process.state)
        json.member("tags", encoding: process.tags)
        json.member("monotonic_ns", process.monotonic.nanoseconds)
        json.array("details", of: process.details) { json, detail in
          json.member("name", detail.name)
          json.member("value", detail.value)
        }
        json.member("digest", process.digest.hexadecimal)
      }
      json.member("faults", encoding: inspection.faults)
      json.member("under_way", encoding: inspection.inFlight)
      json.member("operations_open", UInt64(inspection.operationsOpen))
    }
  }
}
