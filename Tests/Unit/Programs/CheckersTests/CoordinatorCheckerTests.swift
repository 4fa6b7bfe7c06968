import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import Testing

private typealias Fixture = MeshCheckerTests.Fixture

/// A defect of a coordinator, named after the invariant that it violates.
enum CoordinatorDefect: String, CaseIterable {
  case electionSafety = "election-safety"
  case electedByMajority = "elected-by-majority"
  case leaderAppendOnly = "leader-append-only"
  case logMatching = "log-matching"
  case leaderCompleteness = "leader-completeness"
  case stateMachineSafety = "state-machine-safety"
  case oneVotePerTerm = "one-vote-per-term"
  case storedVoteIsKept = "stored-vote-is-kept"
  case promiseBeforeDurable = "promise-before-durable"
  case committedIsDurable = "committed-is-durable"
  case commitMonotonicity = "commit-monotonicity"
  case termMonotonicity = "term-monotonicity"
  case recoveredState = "recovered-state"
  case storedLog = "stored-log"
  case changesWait = "changes-wait"
  case changesAreJoint = "changes-are-joint"
  case impairedAbstains = "impaired-abstains"
  case commitsOwnTerm = "commits-own-term"
}

@Suite("The mesh checker: Raft's invariants in the coordinator group")
struct CoordinatorCheckerTests {
  /// Returns a group in which n1 leads term 1, and has committed one entry with the help of n2.
  private func group() throws -> Fixture {
    var group = try Fixture {
      $0.healing = HealingSettings(coordinators: [0, 1, 2].map { NodeID($0) }, rules: .paper, loop: .standard)
    }
    group.campaign(0)
    group.receive(1, .requestVote(RequestVote(term: 1, lastIndex: 0, lastTerm: 0)), from: 0)
    group.receive(0, .voteReply(VoteReply(term: 1, granted: true)), from: 1)
    group.append(.noop(term: 1), to: 1)
    group.receive(0, .appendReply(AppendReply(term: 1, result: .matched(1))), from: 1)
    try #require(group.violatedNames == [])
    return group
  }

  @Test("Each defect violates its invariant", arguments: CoordinatorDefect.allCases)
  func violation(_ defect: CoordinatorDefect) throws {
    var group = try group()
    let vote = Message.voteReply(VoteReply(term: 1, granted: true))
    switch defect {
    case .electionSafety, .electedByMajority: group.elect(2)
    case .leaderCompleteness:
      group.campaign(2)
      group.elect(2)
    case .leaderAppendOnly: group.forge(0, .truncate(RaftRecord.logFile, keeping: 0))
    case .logMatching: group.append(Entry(term: 1, command: [1]), to: 2)
    case .stateMachineSafety: group.append(.noop(term: 2), to: 2, commit: 1)
    case .oneVotePerTerm: group.forge(1, vote, to: 2)
    case .promiseBeforeDurable: group.forge(2, vote, to: 0)
    case .storedVoteIsKept:
      let state = HardState(term: 1, vote: NodeID(2))
      group.forge(1, .replace(RaftRecord.hardStateFile, with: .coordinators(.hardState(state))))
    case .committedIsDurable:
      group.elect(1)
      group.receive(1, .appendReply(AppendReply(term: 2, result: .matched(2))), from: 2)
    case .commitsOwnTerm:
      group.elect(1)
      group.forge(1, .truncate(RaftRecord.logFile, keeping: 1), Fixture.write(.noop(term: 1)))
      group.receive(1, .appendReply(AppendReply(term: 2, result: .matched(2))), from: 2)
    case .commitMonotonicity, .termMonotonicity:
      group.nodes[0] = Mesh(id: NodeID(0), settings: group.settings)
      group.receive(0, .voteReply(VoteReply(term: 0, granted: false)), from: 1)
    case .recoveredState: group.restart(1, isNewDisk: false)
    case .impairedAbstains:
      group.restart(1, isNewDisk: true)
      group.forge(1, vote, to: 0)
    case .storedLog: group.forge(1, Fixture.write(.noop(term: 1)))
    case .changesWait, .changesAreJoint:
      let change = Fixture.write(Entry(term: 1, configuration: Configuration(voters: [NodeID(0)])))
      group.forge(0, change, change)
    }
    #expect(group.violatedNames.contains(defect.rawValue))
  }

  @Test("Only a node that has stored an entry may acknowledge it", arguments: [1, 2])
  func acknowledgment(node: Int) throws {
    var group = try group()
    group.forge(node, .appendReply(AppendReply(term: 1, result: .matched(1))), to: 0)
    #expect(group.violatedNames == (node == 1 ? [] : ["promise-before-durable"]))
  }
}

extension MeshCheckerTests.Fixture {
  fileprivate static func write(_ entry: Entry) -> Effect<Mesh> {
    .append(.coordinators(.entry(entry)), to: RaftRecord.logFile)
  }

  private static func packet(_ message: Message, from sender: Int, to receiver: Int) -> MeshMessage {
    .packet(MeshPacket(from: NodeID(UInt32(sender)), to: NodeID(UInt32(receiver)), .coordinators(message)))
  }

  /// Runs a step and completes its writes.
  private mutating func run(_ node: Int, _ input: Input<Mesh>) {
    for case .sync(let token, _) in step(node, input) { run(node, .writeCompleted(token)) }
  }

  fileprivate mutating func receive(_ node: Int, _ message: Message, from sender: Int) {
    run(node, .message(Self.packet(message, from: sender, to: node), from: Endpoint(NodeID(UInt32(sender)))))
  }

  fileprivate mutating func campaign(_ node: Int) {
    now = now + .seconds(1)
    run(node, .timerFired(TimerID(8)))
  }

  /// Runs an election that the node wins with a forged vote.
  fileprivate mutating func elect(_ node: Int) {
    campaign(node)
    receive(node, .voteReply(VoteReply(term: nodes[node].status.epoch, granted: true)), from: 0)
  }

  fileprivate mutating func append(_ entry: Entry, to node: Int, commit: LogIndex = 0) {
    let request = AppendEntries(
      term: entry.term, previousIndex: 0, previousTerm: 0, commit: commit, entries: [entry])
    receive(node, .appendEntries(request), from: 0)
  }

  fileprivate mutating func forge(_ node: Int, _ effects: Effect<Mesh>...) {
    step(node, .message(.registry(Registry()), from: Endpoint(NodeID(1))), adding: effects)
  }

  fileprivate mutating func forge(_ node: Int, _ message: Message, to receiver: Int) {
    let hop = Endpoint(NodeID(node == 1 ? UInt32(receiver) : 1))
    forge(node, .send(Self.packet(message, from: node, to: receiver), to: hop, after: nil, under: nil))
  }

  /// Restarts a node with an empty disk.
  fileprivate mutating func restart(_ node: Int, isNewDisk: Bool) {
    checker.observeCrash(process: node, at: now)
    nodes[node] = Mesh(id: NodeID(UInt32(node)), settings: settings)
    run(node, .started(Recovered(files: [], restarts: 1, isNewDisk: isNewDisk)))
  }
}
