import FaultlineEngine
import FaultlineLiveHost
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import FaultlineTestTraits
import Foundation
import Synchronization
import Testing

@Suite("The simulated host and the real host follow the same rules")
struct HostContractTests {
  enum Host: CaseIterable { case simulated, real }

  /// An ordered log of the program's inputs and of the messages that its peers received.
  final class Journal: Sendable {
    let lines = Mutex<[(text: String, at: Instant)]>([])
    var texts: [String] { lines.withLock { $0.map(\.text) } }

    func add(_ text: String, at time: Instant = .zero) { lines.withLock { $0.append((text, time)) } }
  }

  /// A program that emits scripted effects on its first start, and exits when timer 9 fires or sync 9 completes.
  struct Scripted: Program {
    typealias Message = KVMessage
    typealias Record = RaftRecord
    typealias Requests = KVRequests

    let script: [Effect<RaftKV>]
    let journal: Journal

    mutating func step(_ input: Input<Scripted>, context: inout StepContext, effects: inout Effects<Scripted>) {
      switch input {
      case .started(let disk) where disk.restarts > 0:
        journal.add("found \(disk[FileID(0)].terms), \(disk[FileID(1)].terms) from \(disk[FileID(1)].first)")
      case .started where !script.isEmpty:
        journal.add("started", at: context.monotonic)
        for effect in script { effects.append(effect) }
      case .timerFired(TimerID(9)), .writeCompleted(WriteToken(9)):
        effects.append(.exit("done"))
        effects.append(send(99, to: 1))
      case .timerFired(let timer): journal.add("timer \(timer.rawValue)", at: context.monotonic)
      case .writeCompleted(let token): journal.add("synced \(token.rawValue)")
      case .message(let message, _): journal.add(message.summary)
      case .workDone:
        journal.add("work done")
        effects.append(.replace(FileID(0), with: record(5)))
        effects.append(.sync(WriteToken(9), directory: true))
      default: break
      }
    }
  }

  static func send(_ number: UInt64, to node: UInt32, after: UInt64? = nil) -> Effect<RaftKV> {
    .send(
      .openSession(SessionRequest(requestID: RequestID(number))), to: Endpoint(NodeID(node)),
      after: after.map(WriteToken.init), under: nil)
  }

  /// Runs the script, and starts the program a second time.
  func run(_ script: [Effect<RaftKV>], on host: Host) async throws -> Journal {
    let journal = Journal()
    let programs = [script, [], []].map { Scripted(script: $0, journal: journal) }
    guard host == .real else {
      var plan = SimulationPlan(
        seed: 1, programs: programs, nodes: 3, names: ["n1", "n2", "n3"], duration: .seconds(5))
      plan.disks[0].sync = .constant(.milliseconds(5))
      var simulation = Simulation(plan, checker: NoChecker<Scripted>())
      _ = simulation.run(until: .zero + plan.duration)
      return journal
    }
    let directory = try Scratch()
    for isFirst in [true, false] {
      let (disk, recovered) = try directory.open()
      let work: BackgroundWork<Scripted> = {
        for _ in 0..<60_000 where !journal.texts.contains("timer 1") { usleep(1_000) }
        return (record(5), FileID(0), { _ in })
      }
      let real = RealHost(programs[0], seed: 1, disk: disk) { _ in work }
      let exit = AsyncStream<Void>.makeStream()
      real.start(recovered) { outputs in
        for case .send(let message, _, _) in outputs { journal.add(message.summary) }
        for case .exit in outputs { exit.continuation.finish() }
      }
      if isFirst { for await _ in exit.stream {} } else { await real.inspect { _ in } }
      real.stop()
    }
    return journal
  }

  @Test("A message waits for its write, and delays only later messages to the same peer", arguments: Host.allCases)
  func messages(host: Host) async throws {
    let script: [Effect<RaftKV>] = [
      .append(record(1), to: FileID(1)), .sync(WriteToken(1), directory: true), Self.send(1, to: 1, after: 1),
      Self.send(2, to: 1),
      Self.send(3, to: 2), Self.send(4, to: 2, after: 10), .sync(WriteToken(9), directory: false),
    ]
    #expect(
      try await run(script, on: host).texts == [
        "started", "request 3", "synced 1", "request 1", "request 2", "found [], [1] from 0",
      ])
  }

  @Test("Timers fire in order and never early, unless they are canceled or set again", arguments: Host.allCases)
  func timers(host: Host) async throws {
    let times: [(UInt8, Int64)] = [(0, 1), (1, 20), (2, 0), (0, 40), (9, 60)]
    let journal = try await run(
      times.map { .setTimer(TimerID($0), after: .milliseconds($1)) } + [.cancelTimer(TimerID(2))], on: host)
    try #require(journal.texts.dropLast() == ["started", "timer 1", "timer 0"])
    let at = journal.lines.withLock { $0.map(\.at) }
    #expect(at[1] - at[0] >= .milliseconds(20) && at[2] - at[0] >= .milliseconds(40))
  }

  @Test("A restarted program finds its synced operations, applied in order", arguments: Host.allCases)
  func files(host: Host) async throws {
    let script: [Effect<RaftKV>] =
      (1...5).map { .append(record($0), to: FileID(1)) } + [
        .replace(FileID(0), with: record(7)), .truncate(FileID(1), keeping: 3), .append(record(6), to: FileID(1)),
        .discard(FileID(1), before: 2), .replace(FileID(0), with: record(8)), .sync(WriteToken(9), directory: true),
      ]
    #expect(try await run(script, on: host).texts == ["started", "found [8], [3, 6] from 2"])
  }

  @Test("A program takes other steps while its work is in progress", .slow, arguments: Host.allCases)
  func work(host: Host) async throws {
    let script: [Effect<RaftKV>] = [
      .work(WorkID(1), Demand(time: .seconds(1), memory: 0)), .setTimer(TimerID(1), after: .milliseconds(1)),
    ]
    #expect(try await run(script, on: host).texts == ["started", "timer 1", "work done", "found [5], [] from 0"])
  }
}
