import FaultlineIncludedPrograms

/// Registers the built-in programs. Called by `CTestStart` when the tests are loaded.
@_cdecl("faultline_tests_start")
public func startTests() { IncludedPrograms.add() }
