import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting

/// A request to the SPIRE servers. Every kind except `sync` is also a command in the Raft log.
struct Call: WordCodable, AdministratorCommand {
  enum Kind: UInt8 {
    // Agent calls. `value` is the agent's key for `attest`, the signed nonce for `prove`, and the stolen SVID's
    // serial number for `report`, where `detail` is the SVID's subject.
    case sync, attest, prove, renewAgent, issue, report
    // Admin commands. For `setEntry`, `value` is the lifetime, or 0 to delete the entry. For `rotateRoot`, `value`
    // is the seconds until activation, and `detail` the seconds from activation to retirement.
    case evict, ban, setEntry, rotateRoot
    // Proposed by the leader itself.
    case advanceRoots
  }

  static var blank: Call { Call(kind: .sync) }

  var kind: Kind
  /// The request ID, used to match replies to agent calls and to deduplicate admin commands.
  var number: UInt64 = 0
  /// The index of the calling agent's host. For an admin command, the index of the target host.
  var host: UInt32 = 0
  var credential: SymbolicSVID?
  var value: UInt64 = 0
  var detail: UInt64?
  /// The leader's wall-clock time when it proposed the command.
  var time: UnixTime = 0

  mutating func code(_ coder: inout WordCoder) {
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

struct Reply: WordCodable {
  enum Outcome: UInt8 {
    case ok
    /// The agent must sign the nonce in `value`.
    case challenge
    /// The server is not the leader. `value` is the leader's index among the servers, if known.
    case notLeader
    /// The agent's SVID expired, or the root CA that signed it was removed from the trust bundle.
    case unauthenticated
    /// The agent was evicted or banned, or its attestation failed.
    case denied
  }

  static var blank: Reply { Reply(number: 0, outcome: .ok, signer: .blank) }

  var number: UInt64
  var outcome: Outcome
  /// The root CA that signed the responding server's SVID.
  var signer: Root
  var value: UInt64?
  var roots: [Root] = []
  var sequence: UInt64 = 0
  /// The SVID lifetime in seconds from the workload's registration entry, or nil if there is no entry.
  var entry: UInt64?
  var svid: SymbolicSVID?
  /// The initial CRL or stapled OCSP response, delivered with an SVID.
  var statement: RevocationStatement?

  mutating func code(_ coder: inout WordCoder) {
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
  /// Requests the OCSP response for `serial`, or the CRL if `serial` is nil.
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

  /// The encoded payload. Empty for a Raft message.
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
    default: throw WireError(position: 0, expected: "a message kind")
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
  indirect case agent(Agent.PersistentState)

  var storedSize: Int {
    switch self {
    case .raft(let record): record.storedSize
    case .agent(let persisted): 8 * persisted.words.count
    }
  }

  func fold(into digest: inout Digest) {
    switch self {
    case .raft(let record): record.fold(into: &digest)
    case .agent(let persisted): for word in persisted.words { digest.fold(word) }
    }
  }
}
