import FaultlineIdentity
import FaultlineIdentityProgram
import FaultlinePrimitives
import Testing

private let domain = try! TrustDomain("example.org")
private func id(_ path: String) -> SPIFFEID { try! SPIFFEID(domain, path: path) }

@Suite("SPIFFE IDs")
struct NameTests {
  @Test(
    "A valid ID round-trips through parsing and formatting",
    arguments: ["spiffe://a", "spiffe://a-b_c.1/A/.../x.y"])
  func valid(text: String) throws { #expect(try SPIFFEID(text).description == text) }

  @Test(
    "Invalid IDs are rejected, not normalized",
    arguments: ["", "SPIFFE://a/b"]
      + [
        "", "/b", "A/b", "a/", "a//b", "a/.", "a/../b", "a:1/b", "u@a/b", "a/b?c", "a/%41", "a/é", "a/\u{212A}",
        "a/\u{301}",
      ].map { "spiffe://" + $0 })
  func invalid(text: String) { #expect(throws: InvalidName.self) { try SPIFFEID(text) } }
}

@Suite("Rotation")
struct RotationTests {
  @Test("The renewal time depends on the certificate's lifetime, and is never immediate")
  func renewal() {
    #expect(RenewalPolicy().window(for: Validity(from: 0, through: 1_000), receivedAt: 0) == 400...500)
    #expect(RenewalPolicy().window(for: Validity(from: 0, through: 100), receivedAt: 0) == 40...50)
    #expect(RenewalPolicy().window(for: Validity(from: 0, through: 1_000), receivedAt: 900) == 950...950)
  }

  @Test("A root is published before it signs, and stays until it expires")
  func rollover() {
    var schedule = RootSchedule(lifetime: 600, backdate: 10, at: 0)
    let changes = (0...700).compactMap {
      schedule.advance(to: $0) ? "\($0) \(schedule.roots.map(\.number)) \(schedule.active.number)" : nil
    }
    #expect(changes == ["300 [1, 2] 1", "500 [1, 2] 2", "600 [1, 2, 3] 2", "601 [2, 3] 2"])
    #expect(schedule.validity(lasting: 1_000, at: 700) == Validity(from: 690, through: 900))
    schedule.advance(to: 9_000)
    #expect(schedule.roots == [Root(4, Validity(from: 8_990, through: 9_600))] && schedule.active.number == 4)
  }
}

@Suite("The registry")
struct RegistryTests {
  private var registry = IdentityRegistry(domain)

  private mutating func admits(_ attestation: NodeAttestation, at now: UnixTime = 0) -> Bool {
    (try? registry.admit(attestation, at: now)) != nil
  }

  @Test("A join token admits one key, until it expires or its agent is evicted")
  mutating func joinToken() throws {
    func token(_ key: UInt8) -> NodeAttestation {
      NodeAttestation(.joinToken, claim: "t", key: [key], nonce: [], at: 0)
    }
    try registry.addToken("t", until: 10)
    #expect(
      [admits(token(1), at: 10), admits(token(1)), admits(token(1)), admits(token(2))] == [
        false, true, true, false,
      ])
    try registry.evict(id("/spire/agent/join_token/t"), bans: false, at: 0)
    #expect(admits(token(1)) == false)
  }

  @Test("A challenge must be answered correctly, in time, and on the first attempt")
  mutating func challenge() {
    func answered(_ answers: UInt8..., at now: UnixTime = 30) -> NodeAttestation {
      var attestation = NodeAttestation(.x509pop, claim: "f", key: [], nonce: [7], at: 0)
      for byte in answers { attestation.verifyResponse(at: now) { $0 == [byte] } }
      return attestation
    }
    #expect(
      [answered(), answered(8), answered(8, 7), answered(7, at: 31), answered(7)].map { admits($0) } == [
        false, false, false, false, true,
      ])
  }

  @Test("A workload gets an entry if it has all of its selectors, until the entry expires")
  mutating func selectors() throws {
    let all = try ["unix:uid:1", "unix:gid:2", "unix:gid:3"].map(WorkloadSelector.init)
    var entry = RegistrationEntry(id: id("/api"), parent: id("/agent"), selectors: Array(all[..<2]))
    entry.expiry = 10
    try registry.create(entry)
    #expect(registry.entries(of: entry.parent, matching: all, at: 9) == [entry])
    #expect(registry.entries(of: entry.parent, matching: all, at: 10).isEmpty)
    #expect(registry.entries(of: entry.parent, matching: [all[0]], at: 0).isEmpty)
    #expect(registry.entries(of: id("/other"), matching: all, at: 0).isEmpty)
  }

  @Test("Federation rejects older bundles and bundles of the local trust domain")
  mutating func federation() throws {
    let partner = try TrustDomain("partner.org")
    try registry.federate(TrustBundle(partner, x509Authorities: [], sequence: 2))
    #expect(throws: RegistryError.self) {
      try registry.federate(TrustBundle(partner, x509Authorities: [], sequence: 1))
    }
    #expect(throws: RegistryError.self) { try registry.federate(TrustBundle(domain, x509Authorities: [])) }
  }

  @Test("The checker allows a repeated SVID, but not a repeated serial number or a banned holder")
  func invariants() {
    var record = IssuanceRecord()
    var svid = SymbolicSVID()
    for _ in 0..<2 { record.add(svid, isBanned: false, at: .zero) }
    #expect(record.violations.isEmpty)
    svid.subject = 1
    record.add(svid, isBanned: true, at: .zero)
    #expect(record.violations.map(\.invariant) == ["unique-serials", "banned-agents"])
  }
}
