import FaultlinePrimitives
import Foundation

/// Why a run of real processes cannot go on as planned, and who is to blame.
package struct ProcessFailure: Error, Sendable {
  package enum Cause: Sendable {
    /// The program has violated the invariant with this name.
    case program(invariant: StaticString)
    /// The program has met the limit of Faultline with this name. That says nothing about the program.
    case limit(String)
    /// A client has crashed or broken its protocol. That says nothing about the servers.
    case client
  }

  package let cause: Cause
  /// Words that follow the name of the host.
  package let detail: String

  package init(violating invariant: StaticString, _ detail: String) {
    cause = .program(invariant: invariant)
    self.detail = detail
  }

  package init(brokenClient detail: String) {
    cause = .client
    self.detail = detail
  }

  /// The same failure, for a process that belongs to a client.
  package var ofClient: ProcessFailure {
    if case .program = cause { ProcessFailure(brokenClient: detail) } else { self }
  }

  package init(limit: String, _ detail: String) {
    cause = .limit(limit)
    self.detail = detail
  }
}

/// A system call that is not available on virtual time.
package struct RefusedCall: Sendable {
  package let name: String
  /// The number of traced calls that the program has made since.
  let laterCalls: UInt64
  /// The virtual time from the refusal to the program's last traced call.
  let age: Nanoseconds

  /// A program that can do without the call goes on with its work. One that cannot only reports the error and exits.
  package var isRecent: Bool { laterCalls <= 200 && age <= .seconds(1) }
}

/// A defect that a process has shown: it died of a signal that only a defect causes, or its runtime reported one.
package struct ProcessCrash: Sendable {
  private static let signals = [
    SIGSEGV: "SIGSEGV", SIGABRT: "SIGABRT", SIGBUS: "SIGBUS", SIGILL: "SIGILL", SIGFPE: "SIGFPE",
  ]
  /// The first line of a report of Go's race detector, of a sanitizer of Clang or GCC, or of their UBSan.
  private static let report = TextPattern(
    known: #"WARNING: DATA RACE|(?:ERROR|WARNING): \w+Sanitizer:|:\d+:\d+: runtime error: "#)

  /// Explains the key of a scenario that allows crashes.
  package static let allowance =
    "Regular expressions for the crashes and reports that do not violate `safety`. They are looked for in a text such as `helper died of SIGABRT`, or in the first line of a report, such as `WARNING: DATA RACE`."

  /// `python3 died of SIGSEGV`, or the first line of the report.
  package let description: String
  /// nil for a report.
  let signal: Int32?
  /// Whether the program's first process has died, and all others with it.
  package let endsProgram: Bool

  /// nil if the signal is one with which programs end each other.
  init?(of process: String, signal: Int32, isFirst: Bool) {
    guard let name = Self.signals[signal] else { return nil }
    description = "\(process) died of \(name)"
    self.signal = signal
    endsProgram = isFirst
  }

  /// nil if the line of output is no such report.
  package init?(reportedIn line: String) {
    // Servers write many lines, and the pattern is slow.
    let mayMatch = line.withCString { text in
      strstr(text, "DATA RACE") != nil || strstr(text, "Sanitizer:") != nil || strstr(text, "runtime error") != nil
    }
    guard mayMatch, Self.report.matches(line) else { return nil }
    description = String(line.prefix(300))
    signal = nil
    endsProgram = false
  }

  /// Whether the process chose to end, as a server may after an error of its disk.
  package var isAbort: Bool { signal == SIGABRT }

  package func isAllowed(by patterns: [TextPattern]) -> Bool { patterns.contains { $0.matches(description) } }
}

/// The last lines that a program has written. They explain its end.
package struct RecentOutput: Sendable {
  /// A Go program that panics writes the stacks of all goroutines after the reason.
  private static let mostLines = 2_000
  /// Older lines than this are about something else.
  private static let mostAge = Nanoseconds.seconds(5)
  /// A process that crashes does not shut down first, and earlier lines may come from other processes.
  private static let mostAgeAtCrash = Nanoseconds.milliseconds(500)

  private var lines: ArraySlice<(text: String, at: Instant)> = []

  /// Whether a line has said that a certificate is not yet valid. Servers go on after that, but do not serve.
  package private(set) var hasRejectedCertificate = false

  package init() {}

  package var last: String? { lines.last?.text }

  package mutating func append(_ line: String, at now: Instant) {
    guard !line.isEmpty else { return }
    lines.append((line, now))
    if line.withCString({ strstr($0, "not yet valid") != nil }) { hasRejectedCertificate = true }
    if lines.count > Self.mostLines { lines.removeFirst() }
  }

  // MARK: The reason

  /// Lines of stack traces, and lines that only say that the program ends.
  private static let noise = TextPattern(
    known: #"^\s(?!.*\[ERROR\])|^goroutine \d|^created by |^[\w./*()\[\]-]+\(.*\)$|^Traceback |^Node\.js v"#
      + #"|^note: run with|^#\d+ "#
      + #"|^exit status |BUG REPORT END|^[0-9a-f]{32,}$|^(?:Aborted|Segmentation fault)|(?i:\b(?:aborting|exiting|shutdown complete)\b[^:]*$)"#
  )
  /// Signs that a line tells why the program ends.
  private static let certainReason = TextPattern(
    known:
      #"^panic: |^fatal error: |^Caused by: |^Exception in thread |^[\w.$]*(?:Error|Exception)\b|panicked at |crashed by signal"#
      + #"|\([A-Z][\w:]*(?:Error|Exception|Errno::\w+)\)$|\bFATAL\b|\bPANIC\b|"level":"(?:fatal|panic)"|Assertion .* failed"#
      + "|Failing assertion"
  )
  private static let likelyReason = TextPattern(
    known: #"(?i)\b(?:error|fatal|failed|cannot|can't|could not|couldn't|unable|denied|invalid|no such)\b"#)

  /// The line that most probably says why the program has ended, followed by the last one if that is another.
  private func reason(since start: Instant) -> [String] {
    let recent = lines.filter { $0.at >= start }.map { String($0.text.prefix(400)) }
    let telling = recent.filter { !Self.noise.matches($0) }
    guard let last = telling.last ?? recent.last else { return [] }
    // A long report may follow a certain sign, as after a crash of Redis.
    let best =
      telling.last(where: Self.certainReason.matches) ?? telling.suffix(50).last(where: Self.likelyReason.matches)
    guard let best, best != last else { return [last] }
    return [best, last]
  }

  /// What programs write if they need something that a machine does not have, and the name of that limit. A hint without a
  /// name is about a mistake in the scenario.
  private static let hints: [(pattern: TextPattern, limit: String?, sentence: String)] = [
    (
      #"(?i)\b(be|as|needs?|requires?) (root|superuser)|operation not permitted|\b(set(res|re|e)?[ug]id|chown)\b"#,
      "no root", "Programs run as an ordinary user, and cannot become root or another user"
    ),
    (#"(?i)\b(cuda|gpu|nvidia)|/dev/dri"#, "no GPU", "A node has no GPU"),
    (
      #"(?i)(certificate|x509).*not yet valid"#, "the date",
      "A run starts on 1 January 2000, unless `clocks.start` gives another date"
    ),
    (#"(?i)no space left on device"#, "4 GiB of files", "A node has room for 4 GiB of files"),
    (
      #"(?i)function not implemented|\bENOSYS\b"#, "system calls",
      "Some system calls are not available on virtual time"
    ),
    (#"(?i)read-only file system"#, nil, "The real machine's files are read-only; a node keeps its own in /data"),
    (
      #"(?i)/scenario/.*permission denied|permission denied.*/scenario/"#, geteuid() == 0 ? "no root" : nil,
      "Programs run as an ordinary user, who must be allowed to read the files of the scenario"
    ),
    (#"(?i)permission denied"#, nil, "Programs run as an ordinary user, also if root has started Faultline"),
    (
      #"(?i)name or service not known|name resolution|no such host|not resolve|unknownhost"#, nil,
      "Only the names of the scenario's hosts can be resolved"
    ),
    (
      #"(?i)no module named|cannot (find module|load such file|open shared object)|ENOENT|FileNotFoundError"#, nil,
      "Of the real files, a node can read /usr, /opt, /etc and its `mounts`. A server also reads the directory of the scenario, and a Maelstrom node that of its program"
    ),
  ].map { (TextPattern(known: $0), $1, $2) }

  /// Describes a crash that the scenario does not allow.
  package func failure(after crash: ProcessCrash, and refused: RefusedCall?, at now: Instant) -> ProcessFailure {
    guard crash.signal != nil else {
      return ProcessFailure(
        violating: "no-defect-is-reported", "reported “\(crash.description)”; output.log has the report")
    }
    // A program that cannot do without a call aborts. Other signals are defects, whatever came before them.
    let refused = crash.isAbort ? refused : nil
    return failure(
      ["had a process that crashed: \(crash.description)"], refused, hints: [], since: now - Self.mostAgeAtCrash)
  }

  /// Describes the end of a program that should not have ended.
  ///
  /// - Parameters:
  ///   - subject: words before the description of the end.
  ///   - remarks: sentences about what may have caused it.
  ///   - isIsolated: whether the program runs on a machine of its own, to which the hints apply.
  package func failure(
    after end: ProcessEnd, and refused: RefusedCall?, subject: String = "", remarks: [String] = [],
    isIsolated: Bool, at now: Instant
  ) -> ProcessFailure {
    let sentences = [subject + end.description] + remarks
    if let limit = end.limit { return ProcessFailure(limit: limit, sentences[0]) }
    return failure(sentences, refused, hints: isIsolated ? Self.hints : [], since: now - Self.mostAge)
  }

  private func failure(
    _ first: [String], _ refused: RefusedCall?, hints: [(pattern: TextPattern, limit: String?, sentence: String)],
    since start: Instant
  ) -> ProcessFailure {
    var sentences = first
    let reason = reason(since: start)
    if !reason.isEmpty {
      sentences.append("It wrote " + reason.map { "“\($0)”" }.joined(separator: ", and at last "))
    }
    var limit: String?
    if let refused, refused.isRecent {
      limit = "the system call \(refused.name)"
      sentences.append(
        "It had just made the system call \(refused.name), in a way that is not available on virtual time")
    }
    if limit == nil, let line = reason.first, let hint = hints.first(where: { $0.pattern.matches(line) }) {
      limit = hint.limit
      sentences.append(hint.sentence)
    }
    let detail = sentences.joined(separator: ". ")
    return limit.map { ProcessFailure(limit: $0, detail) } ?? ProcessFailure(violating: "process-runs", detail)
  }
}
