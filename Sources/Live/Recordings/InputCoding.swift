import FaultlineControlLoop
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaftHosting
import FaultlineRaftKVProgram

/// The first byte of a recorded policy response. It differs from that of every input.
private enum ResponseTag: UInt8 { case line = 0x80, failure }

extension WireWriter {
  mutating func write(_ response: PolicyProcesses.Response) {
    switch response {
    case .success(let line):
      write(ResponseTag.line.rawValue)
      write(Array(line.utf8))
    case .failure(let error):
      write(ResponseTag.failure.rawValue)
      write(Array(error.description.utf8))
    }
  }

  mutating func write(_ input: Input<RaftKV>) {
    func tag(_ kind: UInt8, _ number: some BinaryInteger) {
      write(kind)
      write(UInt64(number))
    }
    switch input {
    case .started(let disk):
      tag(disk.isNewDisk ? 1 : 0, disk.restarts)
      for file in 0..<UInt8(StepLimits.files) { write(disk[FileID(file)]) }
    case .message(let message, let peer):
      tag(2, peer.host.rawValue)
      write(message)
    case .undelivered(let message, let peer):
      tag(3, peer.host.rawValue)
      write(message)
    case .timerFired(let timer): tag(4, timer.rawValue)
    case .writeCompleted(let token): tag(5, token.rawValue)
    case .writeFailed(let token): tag(6, token.rawValue)
    case .connectionClosed(let peer): tag(7, peer.host.rawValue)
    case .request(let request, let operation):
      tag(8, request.rawValue)
      operation.encode(into: &self)
    case .admin(AdminCommand.membership(let adding, let learning, let removing, let turning)):
      tag(9, 0)
      for nodes in [adding, learning, removing, turning] { write(nodes) }
    case .admin(AdminCommand.abandon): tag(10, 0)
    case .admin(AdminCommand.transferLeadership(let nodes)):
      tag(11, 0)
      write(nodes)
    case .workDone(let work): tag(12, work.rawValue)
    // A live node knows nothing else about identities.
    case .admin(let status as IdentityStatus): tag(13, status.age.bitPattern)
    case .admin, .resources: preconditionFailure("unsupported input for raft-kv")
    }
  }

  /// Writes a message, prefixed with its length. The prefix lets the reader pass exactly the message's bytes to the
  /// decoder, which rejects trailing bytes.
  package mutating func write(_ message: KVMessage) {
    write(UInt32(message.wireSize))
    message.encode(into: &self)
  }

  private mutating func write(_ nodes: [NodeID]) {
    write(UInt32(nodes.count))
    for node in nodes { write(node.rawValue) }
  }

  private mutating func write(_ file: StoredFile<RaftRecord>) {
    write(UInt64(file.first))
    write(UInt32(file.prefix.count))
    for record in file.prefix { record.encode(into: &self) }
    write(UInt8(file.hasDataLoss ? 1 : 0))
  }
}

extension WireReader {
  /// Reads the policy responses that precede an input, if any.
  mutating func policyResponses() throws(WireError) -> [PolicyProcesses.Response] {
    var responses: [PolicyProcesses.Response] = []
    var ahead = self
    while let tag = ResponseTag(rawValue: try ahead.byte()) {
      let text = String(decoding: try ahead.string(), as: UTF8.self)
      responses.append(tag == .line ? .success(text) : .failure(PolicyError(text)))
      self = ahead
    }
    return responses
  }

  mutating func input() throws(WireError) -> Input<RaftKV> {
    let start = position
    let kind = try byte()
    let number = try word64()
    let peer = Endpoint(NodeID(UInt32(truncatingIfNeeded: number)))
    switch kind {
    case 0, 1:
      var files: [StoredFile<RaftRecord>] = []
      for _ in 0..<StepLimits.files { files.append(try file()) }
      return .started(Recovered(files: files, restarts: number, isNewDisk: kind == 1))
    case 2: return .message(try message(), from: peer)
    case 3: return .undelivered(try message(), to: peer)
    case 4 where number < StepLimits.timers: return .timerFired(TimerID(UInt8(number)))
    case 5: return .writeCompleted(WriteToken(number))
    case 6: return .writeFailed(WriteToken(number))
    case 7: return .connectionClosed(peer)
    case 8: return .request(RequestID(number), try KVOperation.decode(from: &self))
    case 9:
      return .admin(
        try AdminCommand.membership(adding: nodes(), learning: nodes(), removing: nodes(), turning: nodes()))
    case 10: return .admin(AdminCommand.abandon)
    case 11: return .admin(AdminCommand.transferLeadership(to: try nodes()))
    case 12: return .workDone(WorkID(number))
    case 13 where (0...1).contains(Double(bitPattern: number)):
      var status = IdentityStatus()
      status.age = Double(bitPattern: number)
      return .admin(status)
    default: throw WireError(position: start, expected: "a recorded input")
    }
  }

  package mutating func message() throws(WireError) -> KVMessage {
    var reader = WireReader(try string())
    return try KVMessage.decode(from: &reader)
  }

  private mutating func nodes() throws(WireError) -> [NodeID] {
    var nodes: [NodeID] = []
    for _ in 0..<(try word32()) { nodes.append(NodeID(try word32())) }
    return nodes
  }

  private mutating func file() throws(WireError) -> StoredFile<RaftRecord> {
    let first = try word64()
    guard first < 1 << 62 else { throw WireError(position: position, expected: "a position in a file") }
    var records = ContiguousArray<RaftRecord>()
    for _ in 0..<(try word32()) { records.append(try RaftRecord.decode(from: &self)) }
    return StoredFile(records, from: Int(first), endsInDamage: try flag())
  }
}

extension Digest {
  /// Hashes the effects of one step into the digest.
  mutating func fold(_ effects: Effects<RaftKV>) {
    effects.items.forEachBorrowed { effect in
      switch effect {
      case .send(let message, let to, let after, _):
        fold(UInt64(message.kind) | to.word << 8, after?.rawValue ?? 0)
        message.fold(into: &self)
      case .setTimer(let timer, let after): fold(16 | UInt64(timer.rawValue) << 8, UInt64(bitPattern: after.count))
      case .cancelTimer(let timer): fold(17, UInt64(timer.rawValue))
      case .append(let record, let file), .replace(let file, let record):
        fold(18, UInt64(file.rawValue))
        record.fold(into: &self)
      case .truncate(let file, let position): fold(19 | UInt64(file.rawValue) << 8, UInt64(position))
      case .discard(let file, let position): fold(20 | UInt64(file.rawValue) << 8, UInt64(position))
      case .sync(let token, _): fold(21, token.rawValue)
      case .reply(let request, let outcome):
        fold(22, request.rawValue)
        outcome.fold(into: &self)
      case .exit, .work, .retain, .readResources, .restart, .begin, .output, .identity: fold(23)
      }
    }
  }
}
