import FaultlineMachine
import FaultlinePrimitives
import Testing

@Suite("The history of a host")
struct HostHistoryTests {
  private let early = Instant.zero + .seconds(1)
  private let late = Instant.zero + .seconds(2)

  @Test("A restart does not change the time of the first start")
  func firstStart() {
    var history = HostHistory()
    #expect(history.firstStart == nil)
    history.recordStart(at: early)
    history.recordEnd(wasListening: false, losesPower: false)
    history.recordStart(at: late)
    #expect(history.firstStart == early)
  }

  @Test("A crash leaves the power on, and a power loss is remembered after the power returns")
  func power() {
    var history = HostHistory()
    history.recordEnd(wasListening: false, losesPower: false)
    #expect(history.hasPower)
    history.recordEnd(wasListening: false, losesPower: true)
    history.recordPowerLoss()
    #expect(!history.hasPower)
    history.powerOn()
    #expect(history.hasPower && history.hasLostPower)
  }

  @Test("A host that listened once is expected to listen again, even after an incarnation that did not")
  func listening() {
    var history = HostHistory()
    history.recordEnd(wasListening: true, losesPower: false)
    history.recordEnd(wasListening: false, losesPower: false)
    #expect(history.hasListened)
  }

  @Test("Only a server start after the cluster became ready is a restart")
  func restarts() {
    var history = HostHistory()
    history.recordServerStart(at: .zero, clusterReadyAt: nil)
    #expect(!history.hasRestarted)
    history.recordServerStart(at: early, clusterReadyAt: early)
    #expect(!history.hasRestarted)
    history.recordServerStart(at: late, clusterReadyAt: early)
    #expect(history.hasRestarted)
    #expect(history.serverStartedAt == late)
  }

  @Test("A passed health check makes a command a server, unless it is a job", arguments: [false, true])
  func healthCheck(isJob: Bool) {
    var history = HostHistory()
    history.recordPassedHealthCheck(isJob: isJob)
    #expect(history.hasServed != isJob)
  }
}
