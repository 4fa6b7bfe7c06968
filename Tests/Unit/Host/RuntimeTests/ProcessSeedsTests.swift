import FaultlineRuntime
import Testing

@Suite("The random seeds of processes")
struct ProcessSeedsTests {
  @Test("Restarted servers, their additional processes and commands all get different seeds")
  func distinct() {
    var seeds = ProcessSeeds(incarnationSeed: 1)
    var numbers: [UInt64] = []
    for runsCommand in [false, true, true] {
      let server = seeds.nextServerNumber()
      numbers += [server, server + 2, server + 3]
      if runsCommand { numbers.append(seeds.nextCommandNumber()) }
    }
    let distinct = Set(numbers.map { seeds.seed(ofProcess: $0) })
    #expect(distinct.count == numbers.count)
  }

  @Test("A seed depends only on the incarnation and the process number")
  func deterministic() {
    var seeds = ProcessSeeds(incarnationSeed: 1)
    _ = seeds.nextCommandNumber()
    #expect(seeds.seed(ofProcess: 5) == ProcessSeeds(incarnationSeed: 1).seed(ofProcess: 5))
    #expect(seeds.seed(ofProcess: 5) != ProcessSeeds(incarnationSeed: 2).seed(ofProcess: 5))
  }
}
