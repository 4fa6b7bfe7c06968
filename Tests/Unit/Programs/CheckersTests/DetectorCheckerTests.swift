import FaultlineMembership
import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Failure detector checker")
struct DetectorCheckerTests {
  typealias Fixture = MeshCheckerTests.Fixture

  private static let helloInput = Input<Mesh>.message(Fixture.hello, from: Endpoint(NodeID(1)))
  private static let suspicionTimer = TimerID(
    Mesh.periodTimer.rawValue + Membership.Timer.suspicion.rawValue - Membership.Timer.period.rawValue)

  @Test("An incarnation that decreases without a restart violates incarnation-grows", arguments: [false, true])
  func falling(isNewLife: Bool) throws {
    var fixture = try Fixture()
    fixture.deliver(2, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    fixture.nodes[2] = Mesh(id: NodeID(2), settings: fixture.settings)
    let start = Input<Mesh>.started(Recovered(files: [ContiguousArray<MeshRecord>](), restarts: 1))
    fixture.step(2, isNewLife ? start : Self.helloInput)
    #expect(fixture.violatedNames == (isNewLife ? [] : ["incarnation-grows"]))
  }

  @Test(
    "An incarnation that increases without a claim about the member violates incarnation-needs-claim",
    arguments: [false, true])
  func rising(isTold: Bool) throws {
    var fixture = try Fixture()
    var other = try Fixture()
    other.deliver(2, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    if isTold {
      fixture.deliver(2, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    } else {
      fixture.step(2, Self.helloInput, showing: other.nodes[2])
    }
    #expect(fixture.violatedNames == (isTold ? [] : ["incarnation-needs-claim"]))
  }

  @Test(
    "Not refuting a claim about itself with a higher incarnation violates refutation-outbids",
    arguments: [false, true])
  func refuting(isDeaf: Bool) throws {
    var fixture = try Fixture()
    let before = fixture.nodes[2]
    fixture.deliver(2, Membership.Update(NodeID(2), .dead, incarnation: 0), showing: isDeaf ? before : nil)
    #expect(fixture.violatedNames == (isDeaf ? ["refutation-outbids"] : []))
  }

  @Test("A node that ignores a stronger claim violates later-claims-win", arguments: [false, true])
  func ignoredClaim(isDeaf: Bool) throws {
    var fixture = try Fixture()
    let before = fixture.nodes[0]
    fixture.deliver(0, Membership.Update(NodeID(2), .suspect, incarnation: 0), showing: isDeaf ? before : nil)
    #expect(fixture.violatedNames == (isDeaf ? ["later-claims-win"] : []))
  }

  @Test("A node that replaces a claim by a weaker one violates later-claims-win", arguments: [UInt32(0), 1])
  func weaker(incarnation: UInt32) throws {
    var fixture = try Fixture()
    fixture.deliver(2, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    fixture.deliver(0, Membership.Update(NodeID(2), .suspect, incarnation: 1))
    if incarnation == 0 { fixture.nodes[0] = Mesh(id: NodeID(0), settings: fixture.settings) }
    fixture.deliver(0, Membership.Update(NodeID(2), .suspect, incarnation: incarnation))
    #expect(fixture.violatedNames == (incarnation == 0 ? ["later-claims-win"] : []))
  }

  /// Returns a fixture in which node 0 has sent a probe and is waiting for the ack.
  private static func probing() throws -> (fixture: Fixture, probe: Membership.Message) {
    var fixture = try Fixture()
    let effects = fixture.step(0, .timerFired(Mesh.periodTimer))
    for case .send(.packet(let packet), _, _, _) in effects {
      if case .membership(let message) = packet.content, message.form == .ping { return (fixture, message) }
    }
    throw NoProbe()
  }

  private struct NoProbe: Error {}

  @Test(
    "Suspecting a member that answered its probe violates suspicion-needs-failed-probe", arguments: [false, true])
  func answered(hasAnswered: Bool) throws {
    let begun = try Self.probing()
    var fixture = begun.fixture
    var silent = fixture
    silent.step(0, .timerFired(Mesh.periodTimer))
    #expect(silent.nodes[0].members.suspectCount == 1 && silent.violatedNames == [])
    if hasAnswered {
      let sequence = begun.probe.sequence
      let target = begun.probe.target
      let ack = Membership.Message(.ack, sequence: sequence, initiator: NodeID(0), target: target)
      let packet = MeshPacket(from: target, to: NodeID(0), .membership(ack))
      fixture.step(0, .message(.packet(packet), from: Endpoint(NodeID(1))))
    }
    fixture.step(0, .timerFired(Mesh.periodTimer), showing: silent.nodes[0])
    #expect(fixture.violatedNames == (hasAnswered ? ["suspicion-needs-failed-probe"] : []))
  }

  @Test("Suspecting a member before the probe period ends violates suspicion-needs-failed-probe")
  func prematureSuspicion() throws {
    var (fixture, _) = try Self.probing()
    var silent = fixture
    silent.step(0, .timerFired(Mesh.periodTimer))
    fixture.step(0, Self.helloInput, showing: silent.nodes[0])
    #expect(fixture.violatedNames == ["suspicion-needs-failed-probe"])
  }

  @Test("Declaring a member dead before its suspicion times out violates death-needs-suspicion")
  func early() throws {
    var (fixture, _) = try Self.probing()
    fixture.step(0, .timerFired(Mesh.periodTimer))
    var late = fixture
    late.now = late.now + .seconds(7)
    late.step(0, .timerFired(Self.suspicionTimer))
    #expect(late.nodes[0].members.deadCount == 1 && late.violatedNames == [])
    fixture.step(0, .timerFired(Self.suspicionTimer), showing: late.nodes[0])
    #expect(fixture.violatedNames == ["death-needs-suspicion"])
  }
}
