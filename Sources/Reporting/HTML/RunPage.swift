import CFaultlinePage
import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText
import Foundation

/// Renders `report.html`, the self-contained HTML report of a run. The output is deterministic.
package struct RunPage {
  private let record: RunRecord
  private let story: RunStory
  private let lanes: Lanes
  /// Compresses data with gzip (RFC 1952).
  private let compressed: ([UInt8]) -> [UInt8]
  private var summary: RunSummary { record.summary }

  package init(_ record: RunRecord, compressed: @escaping ([UInt8]) -> [UInt8]) {
    self.record = record
    story = RunStory(record)
    lanes = Lanes(record)
    self.compressed = compressed
  }

  package var bytes: [UInt8] {
    let headerItems = [
      summary.scenario, "seed \(summary.seed)",
      "\(HumanFormat.duration(summary.virtualNS)) of \(summary.live == nil ? "virtual" : "real") time",
      HumanFormat.count(summary.events, "event"), "version \(summary.version)", "digest \(summary.digest)",
    ]
    return PageFrame.page(
      "\(summary.scenario), seed \(summary.seed)", headerItems,
      { html in
        verdict(&html)
        omissions(&html)
        // If something went wrong, the messages around that time come before the timeline of the whole run.
        // For a mesh, the node states are more informative than individual messages.
        let isFailure = summary.verdict != .pass && !record.isMesh
        order(&html)
        if let proof = record.proof { ProofDrawing(proof).write(into: &html) }
        if isFailure, record.trace != nil { messages(&html) }
        timeline(&html)
        ValuesDrawing(record).write(into: &html)
        if record.isMesh { topology(&html) }
        if !isFailure, record.trace != nil { messages(&html) }
        output(&html)
        recovery(&html)
        approximations(&html)
        RunTables(record).write(into: &html)
      },
      after: { html in
        let data = Data(compressed(RunPageData(record, story, lanes).bytes)).base64EncodedString()
        html += "<script type=\"application/octet-stream\" id=\"data\">\(data)</script>\n"
        html += "<script>\n(() => {\n'use strict';\n\(Self.script)})();\n</script>\n"
      })
  }

  // MARK: Sections

  private func verdict(_ html: inout Markup) {
    PageFrame.verdict(&html, summary.verdict.rawValue, "\(summary.scenario) \(summary.outcome.what).") { html in
      if let reason = summary.reason { html.element("p class=\"reason\"", reason + ".") }
      if !summary.description.isEmpty { html.note("The scenario: \(summary.description)") }
      for sentence in story.explanations { html.element("p", sentence) }
      if let live = summary.live { html.element("p", "This was a live run in real time: \(live).") }
      let keyEvents = story.keyEvents
      if !keyEvents.isEmpty {
        html.element("h4", "Events leading to the failure")
        html.element("div id=\"course\"") { html in
          html.table(rows: keyEvents.map { [.moment($0.at, of: $0.subject), .text($0.text)] })
        }
      }
      if let smallest = record.smallest {
        html.element("p", "The smallest scenario that fails in the same way:")
        html.element("pre", smallest)
      }
      if !summary.replay.isEmpty {
        html.element("span class=\"quiet\"", "To reproduce:")
        html.element("code class=\"command\"", summary.replay)
      }
    }
  }

  private func omissions(_ html: inout Markup) {
    html += "<section class=\"lacking\" id=\"broken\" hidden></section>\n"
    guard !record.omissions.isEmpty else { return }
    html.element("section class=\"lacking\" id=\"lacking\"") { html in
      html.element("h2", "Missing data")
      for sentence in record.omissions { html.element("p", sentence) }
    }
  }

  private func recovery(_ html: inout Markup) {
    let lines = (summary.verification.map { ["The system \($0)"] } ?? []) + summary.restarts
    guard !lines.isEmpty else { return }
    html.element("section id=\"verification\"") { html in
      html.element("h2", "Verification and restarts")
      html.table(rows: lines.map { [.text($0)] })
    }
  }

  private func approximations(_ html: inout Markup) {
    guard !summary.approximations.isEmpty else { return }
    html.element("section id=\"approximations\"") { html in
      html.element("h2", "Where the simulated machines differed from Linux")
      html.table(
        rows: summary.approximations.map {
          [.text($0.what), .text($0.processes.joined(separator: ", ")), .text($0.hosts.joined(separator: ", "))]
        })
    }
  }

  private func timeline(_ html: inout Markup) {
    html.element("section") { html in
      html.element("h2", "Timeline")
      Self.tools(&html, for: "timeline")
      html += """
        <div class="picture" id="timeline" tabindex="0" role="application" \
        aria-label="Timeline: arrow keys pan and choose a process, plus and minus zoom, Home shows all">\
        \(LanesDrawing(record, lanes).markup(standalone: false))</div>
        \(Self.lanesLegend(record.trace?.names ?? [], hasOutput: !record.output.lines.isEmpty))
        """
      healingLegend(&html)
    }
  }

  private func healingLegend(_ html: inout Markup) {
    guard summary.group != nil || !summary.incidents.isEmpty else { return }
    html.element("div class=\"legend\"") { html in
      if summary.group != nil {
        let mesh = "Blue border: a coordinator, thick for the leader."
        html.element("span", record.isMesh ? mesh : "Hollow: a spare or a removed node. Yellow: a learner.")
      }
      html.element(
        "span", "Incidents are green if they were resolved. ▶ action, ✕ refused request, ! alert: hover to read.")
    }
  }

  private func topology(_ html: inout Markup) {
    html.element("section") { html in
      html.element("h2", "Topology")
      html += """
        <div class="bar-of-tools"><label>at <input type="range" id="topology-time" min="0" max="1000" \
        aria-label="displayed time"></label><output id="topology-moment"></output></div>\
        <div class="picture" id="topology"></div>\
        <div class="legend"><span>Nodes have the colors of their lanes. A hollow node is out of service or a spare, \
        and a dark one is down.</span><span>Coordinators have a blue border, and ★ marks their leader.</span>\
        <span>A red link lost messages within a second of this time.</span></div>
        """
    }
  }

  private func messages(_ html: inout Markup) {
    html.element("section") { html in
      html.element("h2", "Message diagram")
      Self.tools(&html, for: "spacetime")
      html += """
        <div class="bar-of-tools"><label><input type="checkbox" id="show-clients"> show clients</label>\
        <label>only <input type="text" id="rows" size="12" placeholder="n1, n4" aria-label="only these processes"></label>\
        <label>operation <input type="number" id="operation" min="0" style="width:90px" \
        aria-label="highlight the path of this operation"></label></div>\
        <div class="kinds" id="kinds" role="group" aria-label="kinds of messages"></div>\
        <div class="pair"><div><div class="picture" id="spacetime" tabindex="0" role="application" \
        aria-label="Messages: arrow keys pan and choose a process, plus and minus zoom, n and p go from message to message">\
        \(SpacetimeDrawing(record, window: story.focus).markup(standalone: false))</div>
        \(Self.messagesLegend)</div>\
        <div class="look" id="look" aria-live="polite"><p class="quiet">Select a process and time to see its state, \
        or a message to see its causes and effects.</p></div></div>
        """
    }
  }

  /// The maximum number of output lines shown per process.
  private static let maxLines = 1_000

  private func output(_ html: inout Markup) {
    guard !record.output.lines.isEmpty else { return }
    html.element("section id=\"output\"") { html in
      html.element("h2", "Process output")
      for (process, lines) in record.output.lines.grouped(by: \.process).sorted(by: { $0.key < $1.key }) {
        let name = record.processes[process]
        let before = lines.count { $0.at.nanoseconds <= story.moment ?? 0 }
        let shown = lines.prefix(max(Self.maxLines, before + Self.maxLines / 4)).suffix(Self.maxLines)
        html.element("details") { html in
          html.element("summary", "\(name): \(HumanFormat.count(UInt64(lines.count), "line"))")
          if shown.count < lines.count {
            html.note("\(shown.count) lines are shown. See \(OutputLog.name) for the full output.")
          }
          html.table(rows: shown.map { [.moment($0.at.nanoseconds, of: name), .text($0.text)] })
        }
      }
    }
  }

  private func order(_ html: inout Markup) {
    guard let explanation = record.explanation else { return }
    html.element("section id=\"linearizability\"") { html in
      html.element("h2", "Why the history is not linearizable")
      html += """
        <div class="picture" id="order"></div><p class="quiet"><span id="order-note"></span> Bars: operations of \
        \(explanation.key.isEmpty ? "the object" : "key \(explanation.key)") that prove the violation, from request to \
        response. The line is a linearization up to the wrong response; each operation takes effect where the line \
        meets its bar. Select a bar to see its path through the cluster.</p>
        """
    }
  }

  private static func tools(_ html: inout Markup, for id: String) {
    html += "<div class=\"bar-of-tools\">"
    for (what, label) in [
      ("in", "Zoom in"), ("out", "Zoom out"), ("left", "←"), ("right", "→"), ("all", "Whole run"),
      ("focus", "Key events"), ("fault", "Next fault"),
    ] {
      let name: Markup = label == "←" ? " aria-label=\"earlier\"" : label == "→" ? " aria-label=\"later\"" : ""
      html += "<button type=\"button\" data-do=\"\(what)\" data-of=\"\(id)\"\(name)>\(label)</button>"
    }
    html += "<output id=\"\(id)-window\"></output></div>"
  }

  // MARK: Static parts

  /// Returns the timeline legend for a trace with the given state variable names.
  private static func lanesLegend(_ names: [String], hasOutput: Bool) -> Markup {
    let roles: Markup =
      "Lanes are colored by term: <b>strong</b> for a leader, pale for a follower, dashed for a candidate."
    let modes: Markup =
      "Lanes show node health: pale healthy, pink degraded, red critical, green recovering, hollow out of service."
    let lanes: Markup =
      names.contains("role") && names.contains("term") ? roles : names.contains("mode") ? modes : ""
    let output: Markup =
      hasOutput
      ? "<span><svg width=\"10\" height=\"14\"><path class=\"output\" d=\"M5 0v14\"/></svg>output: hover to read</span>"
      : ""
    return """
      <div class="legend"><span>\(lanes)</span><span>Dark: down. Dark gray: paused.</span><span>↯ amber: a fault, on the affected lanes.</span>
      <span><svg width="30" height="10"><path class="clock" d="M0 5h28"/></svg>clock ahead</span>
      <span><svg width="30" height="10"><path class="clock behind" d="M0 5h28"/></svg>behind</span>
      <span><svg width="30" height="10"><path class="disk level-1" d="M0 5h14"/><path class="disk level-4" d="M14 5h14"/></svg>unsynced writes: rarely, always</span>\(output)
      <span><svg width="30" height="10"><path class="availability" d="M0 5h28"/></svg>operation success rate</span>
      <span>Red line: a violation.</span><span>Blue frame: the window of the message diagram.</span>
      <span>Drag or use the arrow keys to pan; Ctrl and the wheel, pinch, or + and − to zoom; ] for the next fault.</span></div>
      """
  }

  private static let messagesLegend: Markup = """
    <div class="legend"><span>Time runs from left to right. Each arrow is a message from sender to receiver.</span>
    <span><svg width="30" height="10"><path class="stroke lost" d="M0 5h24"/><path class="cross" d="M22 2l6 6m0 -6l-6 6"/></svg>lost</span>
    <span><svg width="30" height="10"><path class="stroke held" d="M0 5h28"/></svg>held back</span>
    <span><svg width="30" height="10"><path class="stroke affected" d="M0 5h28"/></svg>affected by a fault</span>
    <span><svg width="30" height="10"><path class="stroke copy" d="M0 5h28"/></svg>duplicate</span>
    <span><svg width="30" height="10"><path class="stroke lit" d="M0 5h28"/></svg>on the highlighted path</span>
    <span><svg width="30" height="10"><rect class="sync" y="3" width="26" height="4"/></svg>disk sync, dotted if unfinished</span>
    <span>n and p go from message to message.</span></div>
    """

  private static let script = Markup(resource: faultline_page_script)
}
