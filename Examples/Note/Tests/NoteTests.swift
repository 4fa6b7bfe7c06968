import FaultlineReplication
import Foundation
import Note
import Testing

let members = [NodeID(0), NodeID(1)]
var now: Instant { Instant(nanoseconds: Int64(Date().timeIntervalSince1970 * 1e9)) }

/// Carries one replica's message to the other, and then each reply.
func send(from sender: inout Replicator<Note>, to receiver: inout Replicator<Note>) throws {
  var bytes: [UInt8]? = sender.message(for: receiver.id.node).encoded()
  while let next = bytes {
    let message = try SyncMessage<Note>(decoding: next)
    let result = message.sender == sender.id ? receiver.receive(message) : sender.receive(message)
    bytes = result.reply?.encoded()
  }
}

@Test func twoDevicesEditOffline() throws {
  var laptop = Replicator<Note>(ReplicaID(members[0]), members: members)
  var phone = Replicator<Note>(ReplicaID(members[1]), members: members)
  laptop.change(\.title, at: now) { title, time in title.write("Shopping", at: time) }
  laptop.change(\.body, at: now) { body, time in body.insert("milk", at: 0, by: time.replica) }
  try send(from: &laptop, to: &phone)

  laptop.change(\.body, at: now) { body, time in body.insert("oat ", at: 0, by: time.replica) }
  laptop.change(\.due, at: now) { due, time in due.write("Monday", by: time.replica) }
  phone.change(\.body, at: now) { body, time in body.insert(", eggs", at: body.count, by: time.replica) }
  phone.change(\.due, at: now) { due, time in due.write("Friday", by: time.replica) }
  try send(from: &laptop, to: &phone)
  try send(from: &phone, to: &laptop)

  #expect(laptop.state == phone.state)
  #expect(phone.state.title.value == "Shopping" && phone.state.body.description == "oat milk, eggs")
  #expect(phone.state.conflicts.map(\.path) == [["due"]] && phone.state.due.values == ["Monday", "Friday"])
}

@Test func aRestartAndACollection() throws {
  var laptop = Replicator<Note>(ReplicaID(members[0]), members: members)
  var phone = Replicator<Note>(ReplicaID(members[1]), members: members)
  laptop.change(\.readers, at: now) { readers, time in readers.remove("guest", by: time.replica) }

  let file = laptop.snapshot.bytes
  laptop = Replicator(ReplicaID(members[0], incarnation: 1), members: members, stored: [try Versioned(bytes: file)])

  laptop.collect(at: .zero)
  #expect(laptop.state.tombstones == 1 && laptop.unconfirmed == [members[1]])
  try send(from: &laptop, to: &phone)
  laptop.collect(at: .zero + .seconds(1))
  #expect(laptop.state.tombstones == 0)
}
