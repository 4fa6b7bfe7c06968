import FaultlineMembership
import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("The checker of the failure detector")
struct DetectorCheckerTests {
  typealias Scene = MeshCheckerTests.Scene

  private static let greeting = Input<Mesh>.message(Scene.hello, from: Endpoint(NodeID(1)))
  private static let suspicionTimer = TimerID(
    Mesh.periodTimer.rawValue + Membership.Timer.suspicion.rawValue - Membership.Timer.period.rawValue)

  @Test("An incarnation that falls without a restart violates incarnation-grows", arguments: [false, true])
  func falling(isNewLife: Bool) throws {
    var scene = try Scene()
    scene.hear(2, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    scene.nodes[2] = Mesh(id: NodeID(2), settings: scene.settings)
    let start = Input<Mesh>.started(Recovered(files: [ContiguousArray<MeshRecord>](), restarts: 1))
    scene.step(2, isNewLife ? start : Self.greeting)
    #expect(scene.fired == (isNewLife ? [] : ["incarnation-grows"]))
  }

  @Test(
    "An incarnation that rises without a claim about the member violates incarnation-needs-claim",
    arguments: [false, true])
  func rising(isTold: Bool) throws {
    var scene = try Scene()
    var other = try Scene()
    other.hear(2, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    if isTold {
      scene.hear(2, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    } else {
      scene.step(2, Self.greeting, showing: other.nodes[2])
    }
    #expect(scene.fired == (isTold ? [] : ["incarnation-needs-claim"]))
  }

  @Test(
    "Not refuting a claim about itself with a higher incarnation violates refutation-outbids",
    arguments: [false, true])
  func refuting(isDeaf: Bool) throws {
    var scene = try Scene()
    let before = scene.nodes[2]
    scene.hear(2, Membership.Update(NodeID(2), .dead, incarnation: 0), showing: isDeaf ? before : nil)
    #expect(scene.fired == (isDeaf ? ["refutation-outbids"] : []))
  }

  @Test("A node that ignores a stronger claim violates later-claims-win", arguments: [false, true])
  func told(isDeaf: Bool) throws {
    var scene = try Scene()
    let before = scene.nodes[0]
    scene.hear(0, Membership.Update(NodeID(2), .suspect, incarnation: 0), showing: isDeaf ? before : nil)
    #expect(scene.fired == (isDeaf ? ["later-claims-win"] : []))
  }

  @Test("A node that replaces a claim by a weaker one violates later-claims-win", arguments: [UInt32(0), 1])
  func weaker(incarnation: UInt32) throws {
    var scene = try Scene()
    scene.hear(2, Membership.Update(NodeID(2), .suspect, incarnation: 0))
    scene.hear(0, Membership.Update(NodeID(2), .suspect, incarnation: 1))
    if incarnation == 0 { scene.nodes[0] = Mesh(id: NodeID(0), settings: scene.settings) }
    scene.hear(0, Membership.Update(NodeID(2), .suspect, incarnation: incarnation))
    #expect(scene.fired == (incarnation == 0 ? ["later-claims-win"] : []))
  }

  /// Node 0 has probed another, which has not answered yet.
  private static func probing() throws -> (scene: Scene, probe: Membership.Message) {
    var scene = try Scene()
    let effects = scene.step(0, .timerFired(Mesh.periodTimer))
    for case .send(.packet(let packet), _, _, _) in effects {
      if case .membership(let message) = packet.content, message.form == .ping { return (scene, message) }
    }
    throw NoProbe()
  }

  private struct NoProbe: Error {}

  @Test(
    "Suspecting a member that answered its probe violates suspicion-needs-failed-probe", arguments: [false, true])
  func answered(hasAnswered: Bool) throws {
    let begun = try Self.probing()
    var scene = begun.scene
    var silent = scene
    silent.step(0, .timerFired(Mesh.periodTimer))
    #expect(silent.nodes[0].members.suspectCount == 1 && silent.fired == [])
    if hasAnswered {
      let sequence = begun.probe.sequence
      let target = begun.probe.target
      let ack = Membership.Message(.ack, sequence: sequence, initiator: NodeID(0), target: target)
      let packet = MeshPacket(from: target, to: NodeID(0), .membership(ack))
      scene.step(0, .message(.packet(packet), from: Endpoint(NodeID(1))))
    }
    scene.step(0, .timerFired(Mesh.periodTimer), showing: silent.nodes[0])
    #expect(scene.fired == (hasAnswered ? ["suspicion-needs-failed-probe"] : []))
  }

  @Test("Suspecting a member before the probe period ends violates suspicion-needs-failed-probe")
  func outOfTurn() throws {
    var (scene, _) = try Self.probing()
    var silent = scene
    silent.step(0, .timerFired(Mesh.periodTimer))
    scene.step(0, Self.greeting, showing: silent.nodes[0])
    #expect(scene.fired == ["suspicion-needs-failed-probe"])
  }

  @Test("Declaring a member dead before its suspicion times out violates death-needs-suspicion")
  func early() throws {
    var (scene, _) = try Self.probing()
    scene.step(0, .timerFired(Mesh.periodTimer))
    var late = scene
    late.now = late.now + .seconds(7)
    late.step(0, .timerFired(Self.suspicionTimer))
    #expect(late.nodes[0].members.deadCount == 1 && late.fired == [])
    scene.step(0, .timerFired(Self.suspicionTimer), showing: late.nodes[0])
    #expect(scene.fired == ["death-needs-suspicion"])
  }
}
