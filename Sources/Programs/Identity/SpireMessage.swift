import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting

/// A request to the servers. All kinds but `sync` are also commands in their log.
struct Call: Coded, AdministratorCommand {
  enum Kind: UInt8 {
    // Of agents. `value` is the agent's key for `attest`, the signed nonce for `prove`, and a stolen SVID's serial number for
    // `report`, whose `detail` is its subject.
    case sync, attest, prove, renewAgent, issue, report
    // Of administrators. `value` is the lifetime for `setEntry`, or 0 to delete the entry. For `rotateRoot`, `value` and
    // `detail` are the seconds until the activation and from there to the retirement.
    case evict, ban, setEntry, rotateRoot
    // Of the leader.
    case advanceRoots
  }

  static var blank: Call { Call(kind: .sync) }

  var kind: Kind
  /// Matches a reply to its call, or identifies an administrator's order.
  var number: UInt64 = 0
  /// The agent that calls, or that an order is about.
  var host: UInt32 = 0
  var credential: SymbolicSVID?
  var value: UInt64 = 0
  var detail: UInt64?
  /// The leader's wall clock when it proposed the command.
  var time: UnixTime = 0

  mutating func code(_ coder: inout Coder) {
    coder.code(&kind)
    coder.code(&number)
    coder.code(&host)
    coder.code(&value)
    coder.code(&time)
    credential.code(&coder)
    detail.code(&coder)
  }

  var summary: String { "\(kind)" }
  func fold(into digest: inout Digest) { for word in words { digest.fold(word) } }
}

struct Reply: Coded {
  enum Outcome: UInt8 {
    case ok
    /// `value` is the nonce.
    case challenge
    /// `value` is the leader's place among the servers, if it is known.
    case notLeader
    /// The agent's SVID has expired, or its root has left the bundle.
    case unauthenticated
    /// The agent is evicted or banned, or its attestation has failed.
    case denied
  }

  static var blank: Reply { Reply(number: 0, outcome: .ok, signer: .blank) }

  var number: UInt64
  var outcome: Outcome
  /// The root of the server's own SVID.
  var signer: Root
  var value: UInt64?
  var roots: [Root] = []
  var sequence: UInt64 = 0
  /// The lifetime in the entry of the agent's workload, in seconds; nil if there is no entry.
  var entry: UInt64?
  var svid: SymbolicSVID?
  /// The first CRL or stapled response, which comes with an SVID.
  var statement: RevocationStatement?

  mutating func code(_ coder: inout Coder) {
    coder.code(&number)
    coder.code(&outcome)
    coder.code(&sequence)
    signer.code(&coder)
    value.code(&coder)
    roots.code(&coder)
    entry.code(&coder)
    svid.code(&coder)
    statement.code(&coder)
  }
}

enum SpireMessage: WireMessage {
  case raft(Message)
  indirect case call(Call)
  indirect case reply(Reply)
  /// Asks for an OCSP response, or without a serial number for the CRL.
  case fetch(serial: UInt64?)
  indirect case statement(RevocationStatement)

  static let kinds: [StaticString] = ["Raft", "Call", "Reply", "FetchStatus", "Status"]

  var kind: UInt8 {
    switch self {
    case .raft: 0
    case .call: 1
    case .reply: 2
    case .fetch: 3
    case .statement: 4
    }
  }

  /// The content, except for a message of Raft.
  private var words: [UInt64] {
    switch self {
    case .raft: []
    case .call(let call): call.words
    case .reply(let reply): reply.words
    case .fetch(let serial): serial.words
    case .statement(let statement): statement.words
    }
  }

  var wireSize: Int { if case .raft(let message) = self { 2 + message.wireSize() } else { 1 + 8 * words.count } }

  func encode(into writer: inout WireWriter) {
    writer.write(kind)
    for word in words { writer.write(word) }
    guard case .raft(let message) = self else { return }
    writer.write(message.kind)
    message.encode(into: &writer)
  }

  static func decode(from reader: inout WireReader) throws(WireError) -> SpireMessage {
    switch try reader.byte() {
    case 0: try .raft(.decode(kind: reader.byte(), from: &reader))
    case 1: try .call(.decode(from: &reader))
    case 2: try .reply(.decode(from: &reader))
    case 3: try .fetch(serial: UInt64?.decode(from: &reader))
    case 4: try .statement(.decode(from: &reader))
    default: throw WireError(position: 0, expected: "a kind of message")
    }
  }

  func fold(into digest: inout Digest) {
    if case .raft(let message) = self {
      message.fold(into: &digest)
    } else {
      for word in words { digest.fold(word) }
    }
  }

  var summary: String {
    switch self {
    case .raft(let message): "\(message.kindName) \(message.summary)"
    case .call(let call): call.summary
    case .reply(let reply):
      "\(reply.outcome)" + (reply.svid.map { ", SVID \($0.serial) of root \($0.root.number)" } ?? "")
    case .fetch(let serial): serial.map { "SVID \($0)" } ?? "CRL"
    case .statement(let statement): "revoked \(statement.revoked)"
    }
  }
}

enum SpireRecord: StoredRecord {
  case raft(RaftRecord)
  indirect case agent(Agent.Holdings)

  var storedSize: Int {
    switch self {
    case .raft(let record): record.storedSize
    case .agent(let held): 8 * held.words.count
    }
  }

  func fold(into digest: inout Digest) {
    switch self {
    case .raft(let record): record.fold(into: &digest)
    case .agent(let held): for word in held.words { digest.fold(word) }
    }
  }
}
