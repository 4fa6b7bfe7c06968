import FaultlineSearch

/// The results of a case for one range of seeds.
package enum CaseSample: Sendable {
  case elections(ElectionSeries)
  case runs(RunTally)
}
