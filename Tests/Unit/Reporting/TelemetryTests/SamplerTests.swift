import FaultlinePrimitives
import FaultlineTelemetry
import Testing

@Suite("Samplers and buckets")
struct SamplerTests {
  private var limits = Sampler.Limits()

  private mutating func samples(
    _ sampler: Sampler, _ name: StaticText = "put", parent: (Bool, Bool)? = nil, at milliseconds: Int64 = 0
  ) -> Bool {
    sampler.samples(
      name, of: TraceID(high: 1, low: 1), parent: parent, at: .zero + .milliseconds(milliseconds), &limits)
  }

  @Test("Each kind of parent has its own branch", arguments: 0..<5)
  mutating func branches(chosen: Int) {
    let paths: [WritableKeyPath<Sampler.Branches, Sampler>] = [
      \.root, \.remoteSampled, \.remoteNotSampled, \.localSampled, \.localNotSampled,
    ]
    var branches = Sampler.Branches()
    for path in paths { branches[keyPath: path] = path == paths[chosen] ? .alwaysOn : .alwaysOff }
    let parents = [nil, (true, true), (false, true), (true, false), (false, false)]
    let sampled = parents.indices.filter { samples(.parentBased(branches), parent: parents[$0]) }
    #expect(sampled == [chosen] && !Sampler.parentBased(branches).followsParent)
  }

  @Test("A rate allows a burst of one second, and each rule has its own limit")
  mutating func rate() {
    let sampler = Sampler.byName([.init("put", .rate(2_000))], others: .rate(2_000))
    for name: StaticText in ["put", "get"] {
      let sampled = (0..<1_600).filter { samples(sampler, name, at: $0) }
      #expect(sampled == [0, 1, 500, 1_000, 1_500])
    }
  }

  @Test("Exponential buckets include their upper bounds, and become wider if values are far apart")
  func buckets() throws {
    var histogram = Histogram(isExponential: true)
    for value in [Nanoseconds.zero, .seconds(1), .seconds(1) + Nanoseconds(1)] { histogram.observe(value) }
    let fine = try #require(histogram.exponential)
    #expect(fine.scale == 5 && fine.offset == -1 && fine.counts == [1, 1] && fine.zeros == 1)
    for value in [Nanoseconds(1), .seconds(1 << 28)] { histogram.observe(value) }
    let wide = try #require(histogram.exponential)
    #expect(
      wide.scale == 1
        && wide.counts.indices.filter { wide.counts[$0] == 1 }.map { $0 + wide.offset } == [-60, -1, 0, 55])
  }
}
