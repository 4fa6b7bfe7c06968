/// The results of one case of a reference experiment, for one seed range.
package enum CaseSample: Sendable {
  case elections(ElectionSeries)
  case runs(RunTally)
  /// The sum of a measure over all runs, or nil if any run violated an invariant or did not finish.
  case total(Double?)
}
