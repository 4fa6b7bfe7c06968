import FaultlineSearch

/// The results of a case for one range of seeds.
package enum CaseSample: Sendable {
  case elections(ElectionSeries)
  case runs(RunTally)
  /// The sum of a measure over the runs; nil if one of them violated an invariant or did not finish.
  case total(Double?)
}
