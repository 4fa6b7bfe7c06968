import FaultlineEngine
import FaultlineMachine
import FaultlinePrimitives
import Testing

@Suite("The condition of a host's disk")
struct DiskConditionTests {
  @Test("A disk error excuses an exit for ten seconds")
  func gracePeriod() {
    var disk = DiskCondition()
    let errorAt = Instant.zero + .seconds(3)
    #expect(!disk.excusesExit(at: errorAt))
    disk.recordError(at: errorAt)
    #expect(disk.excusesExit(at: errorAt + .seconds(10)))
    #expect(!disk.excusesExit(at: errorAt + .milliseconds(10_001)))
  }

  @Test("A disk error does not excuse the next incarnation")
  func errorBeforeRestart() {
    var disk = DiskCondition()
    disk.recordError(at: .zero)
    disk.beginIncarnation()
    #expect(!disk.excusesExit(at: .zero))
  }

  @Test("Damage excuses the exits of all incarnations until the disk is wiped")
  func damage() {
    var disk = DiskCondition()
    let later = Instant.zero + .seconds(1_000)
    disk.recordDamage()
    disk.beginIncarnation()
    #expect(disk.excusesExit(at: later))
    disk.recordWipe()
    #expect(!disk.excusesExit(at: later))
  }

  @Test("Scheduled damage is handed out once, in order, and does not count before it is applied")
  func pendingDamage() {
    var disk = DiskCondition()
    disk.schedule((Damage.blank, seed: 7, fault: 2))
    disk.schedule((Damage.blank, seed: 8, fault: 1))
    let first = disk.takePendingDamages().map(\.fault)
    let second = disk.takePendingDamages().map(\.fault)
    #expect(first == [2, 1])
    #expect(second.isEmpty)
    #expect(!disk.isDamaged)
  }

  @Test("After a wipe, the setup runs again and rewrites the scenario's files")
  func setup() {
    var disk = DiskCondition()
    disk.beginSetup()
    disk.recordWrite(of: "port 1", to: "server.conf")
    disk.finishSetup()
    #expect(disk.isSetUp)
    #expect(disk.hasWritten("port 1", to: "server.conf"))
    #expect(!disk.hasWritten("port 2", to: "server.conf"))

    disk.recordWipe()
    #expect(!disk.isSetUp)
    #expect(disk.hasEverBeenSetUp)
    disk.beginSetup()
    #expect(!disk.hasWritten("port 1", to: "server.conf"))
  }
}
