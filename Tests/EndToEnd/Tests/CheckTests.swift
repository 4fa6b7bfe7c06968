import Foundation
import Testing

@Suite("faultline check")
struct CheckTests {
  static func check(_ text: String, _ name: String, _ arguments: String...) throws -> Tool.ProcessResult {
    try Tool.within { (directory: String) throws -> Tool.ProcessResult in
      let path = "\(directory)/\(name)"
      try Data(text.utf8).write(to: URL(fileURLWithPath: path))
      return try Tool.run(["check", path] + arguments)
    }
  }

  static let stale = """
    {:process 0, :type :invoke, :f :write, :value 1}
    {:process 0, :type :ok, :f :write, :value 1}
    {:process 0, :type :invoke, :f :read, :value nil}
    {:process 0, :type :ok, :f :read, :value nil}
    """

  /// A single-client history with equal timestamps, so line order determines operation order.
  static let sequence = """
    {"time_ns":5,"process":"a","type":"invoke","op":"cas","key":"k","expected":null,"value":2}
    {"time_ns":5,"process":"a","type":"ok","op":"cas","key":"k"}
    {"time_ns":5,"process":"a","type":"invoke","op":"get","key":"k"}
    {"time_ns":5,"process":"a","type":"ok","op":"get","key":"k","value":2}
    """

  @Test("A non-linearizable history exits with 1 and an explanation, a linearizable one with 0")
  func verdicts() throws {
    let wrong = try Self.check(Self.stale, "h.edn", "--model", "register")
    #expect(wrong.status == 1 && wrong.output.contains("read and got nothing"))
    let right = try Self.check(
      Self.stale.replacing(":read, :value nil}", with: ":read, :value 1}"), "h.edn", "--model", "register")
    #expect(right.status == 0 && right.output.contains("the history is linearizable: 2"))
  }

  @Test("EDN requires `--model`; a file that is not a history exits with 65 and the position")
  func rejections() throws {
    #expect(try Self.check(Self.stale, "h.edn").status == 64)
    let bad = try Self.check("{:process 0", "h.edn", "--model", "register")
    #expect(bad.status == 65 && bad.errors.contains("h.edn:1:1: this map is unterminated"))
    #expect(try Tool.run("check", "/no/such/history.jsonl").status == 65)
    #expect(try Self.check("{", "h.jsonl", "--model", "stack").status == 64)
    #expect(try Self.check("{", "h.jsonl", "--guarantee", "hope").status == 64)
  }

  @Test("Transactions are recognized, checked against the given models, and rendered")
  func transactions() throws {
    let skew = """
      {:process 0, :type :ok, :value [[:r :a []] [:append :b 1]]}
      {:process 1, :type :ok, :value [[:r :b []] [:append :a 1]]}
      """
    let allowed = try Self.check(skew, "h.edn", "--guarantee", "snapshot-isolation")
    #expect(
      allowed.status == 0 && allowed.output.contains("found G2-item, which rules out repeatable-read"), "\(allowed)"
    )
    #expect(try Self.check(skew, "h.edn", "--guarantee", "read-your-writes").status == 64)
    try Tool.within { (directory: String) throws -> Void in
      let result = try Self.check(skew, "h.edn", "--report", "\(directory)/page.html")
      #expect(
        result.status == 1 && result.output.contains("T0 → T1 (rw): T0 missed 1 in key a, which T1 appended"),
        "\(result)")
      let page = try String(contentsOfFile: "\(directory)/page.html", encoding: .utf8)
      #expect(page.contains("<svg") && page.contains("T1 missed 1 in key b, which T0 appended"))
    }
  }

  @Test("A history without completed reads is inconclusive")
  func nothingToCheck() throws {
    let failed = Self.stale.replacing(":ok", with: ":fail")
    let writes = Self.stale.split(separator: "\n").prefix(2).joined(separator: "\n")
    for text in [failed, writes, "{:process :nemesis, :type :info, :f :start}"] {
      let result = try Self.check(text, "h.edn", "--model", "register")
      #expect(result.status == 2 && result.output.contains("not checked: "), "\(result)")
    }
  }

  @Test("`--initial` sets the value before the first operation")
  func initial() throws {
    let read = Self.stale.split(separator: "\n").suffix(2).joined(separator: "\n").replacing("nil}", with: "0}")
    #expect(try Self.check(read, "h.edn", "--model", "register").status == 1)
    #expect(try Self.check(read, "h.edn", "--model", "register", "--initial", "0").status == 0)
    let half = try Self.check(read, "h.edn", "--model", "register", "--initial", "[0")
    #expect(half.status == 64 && half.errors.contains("found '[0', which is incomplete"))
  }

  @Test("Operations of one client with equal timestamps are checked in line order")
  func oneMoment() throws {
    #expect(try Self.check(Self.sequence, "h.jsonl").status == 0)
    let wrong = try Self.check(Self.sequence.replacing(/2}$/, with: "null}"), "h.jsonl")
    #expect(wrong.status == 1 && wrong.output.contains("a read k and got nothing, but"), "\(wrong)")
  }

  @Test("The explanation names a failed write if its value was read")
  func failedWrite() throws {
    let text = Self.stale.replacing(":ok, :f :write", with: ":fail, :f :write").replacing(
      ":ok, :f :read, :value nil", with: ":ok, :f :read, :value 1")
    let result = try Self.check(text, "h.edn", "--model", "register")
    #expect(result.status == 1 && result.output.contains("the write of 1 by process 0 had failed"))
  }

  @Test("The set model supports one set per key", arguments: [("#{7}", 0), ("#{}", 1)] as [(String, Int32)])
  func sets(read: String, status: Int32) throws {
    let text = """
      {:process 0, :type :invoke, :f :add, :value [1 7]}
      {:process 0, :type :ok, :f :add, :value [1 7]}
      {:process 0, :type :invoke, :f :add, :value [2 7]}
      {:process 0, :type :ok, :f :add, :value [2 7]}
      {:process 0, :type :invoke, :f :read, :value [1 nil]}
      {:process 0, :type :ok, :f :read, :value [1 \(read)]}
      """
    let result = try Self.check(text, "h.edn", "--model", "set")
    #expect(result.status == status, "\(result)")
  }

  @Test(
    "Histories can be read from pipes and compressed files",
    arguments: [
      "cat h.edn | $F check - --model register", "cat h.edn | $F check /dev/stdin --model register",
      "gzip -c h.edn | $F check - --model register", "$F check <(gzip -c h.edn) --model register",
      "gzip h.edn; $F check h.edn.gz --model register",
      // Two concatenated gzip members; the second has the wrong read.
      "(head -n 2 h.edn | gzip; tail -n 2 h.edn | gzip) > h.gz; $F check h.gz --model register",
    ])
  func pipes(_ command: String) throws {
    try Tool.within { (directory: String) throws -> Void in
      try Data((Self.stale + "\n").utf8).write(to: URL(fileURLWithPath: "\(directory)/h.edn"))
      let result = try Tool.run(
        ["-c", command], in: directory, environment: ["F": Tool.path], program: "/bin/bash")
      #expect(result.status == 1 && result.output.contains("not linearizable"), "\(result)")
    }
  }

  @Test("The history of a run can be checked again, with one JSON verdict per guarantee", .slow)
  func ownHistory() throws {
    try Tool.within { (directory: String) throws -> Void in
      #expect(try Tool.run("run", Tool.leaderCrash, "--out", directory, "--quiet").status == 0)
      let history = try #require(try Tool.files(in: directory).keys.first { $0.hasSuffix("history.jsonl") })
      let result = try Tool.run(
        "check", "\(directory)/\(history)", "--format", "json", "--guarantee", "linearizable", "--guarantee",
        "read-your-writes", "--guarantee", "monotonic-reads", "--guarantee", "monotonic-writes",
        "--guarantee", "committed-reads")
      #expect(result.status == 0, "\(result.errors)")
      let verdicts = try result.lines.map(Tool.object).compactMap { $0["verdict"] as? String }
      #expect(verdicts == Array(repeating: "held", count: 5))
    }
  }
}
