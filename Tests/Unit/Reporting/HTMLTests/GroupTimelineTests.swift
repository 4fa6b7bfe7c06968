import FaultlineHTML
import FaultlineText
import Testing

@Suite("The timeline of a consensus group")
struct GroupTimelineTests {
  private static let summary = """
    {"scenario":"s","seed":1,"version":"1","verdict":"pass","digest":"d","virtual_ns":100000,
     "incidents":[{"node":"n1","at_ns":10000,"cause":"member_down","subject":"n2","true":true,"end":"closed",
       "end_ns":60000,"onset_ns":0,"successor":"n3","replaced_ns":50000,
       "actions":[{"at_ns":30000,"remediation":"replace","subject":"n2","outcome":"done"}]}],
     "group":{"size":2,"leaders":[{"at_ns":0,"node":"n1"}],"memberships":[
       {"at_ns":0,"voters":["n1","n2"],"outgoing":[],"learners":[]},
       {"at_ns":40000,"voters":["n1","n2"],"outgoing":[],"learners":["n3"]},
       {"at_ns":50000,"voters":["n1","n3"],"outgoing":[],"learners":[]}],
       "refusals":[{"at_ns":15000,"node":"n1","name":"remove","subject":"n2","reason":"<too few>"}],
       "alerts":[{"at_ns":20000,"node":"n1","name":"member_down","subject":"n2","reason":"no spare"}]}}
    """

  private func titles(_ summary: String) throws -> [String] {
    let record = try RunRecord(
      files: { $0 == "summary.json" ? .success(Array(summary.utf8)) : .failure(.init("there is none")) },
      trace: .failure(.init("there is no tape")))
    return LanesDrawing(record).svg(standalone: false).matches(of: /<title>(.*?)<\/title>/).map { String($0.1) }
  }

  @Test("Lanes follow the membership, and an incident shows its actions, refusals and alerts")
  func replacement() throws {
    let titles = try titles(Self.summary)
    #expect(titles.contains(["n1: leader", "n2: voter", "n2: removed", "n3: spare", "n3: learner", "n3: voter"]))
    #expect(titles.contains { $0.hasPrefix("n2 stopped responding at 0\u{A0}s, and n3 replaced it") })
    #expect(titles.contains(["refused to remove: &lt;too few&gt;", "alert: no spare", "replace n2: done"]))
  }

  @Test(
    "Times outside the run do not trap", arguments: ["100000", "10000,", "30000", "40000", "60000"],
    [Int64.min, .max])
  func hostileTimes(original: String, time: Int64) throws {
    let replacement = "\(time)" + original.drop(while: \.isNumber)
    #expect(try titles(Self.summary.replacing(original, with: replacement)).contains("replace n2: done"))
  }
}
