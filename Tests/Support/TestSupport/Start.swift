import FaultlineIncludedPrograms

/// `CTestStart` calls it when the tests are loaded.
@_cdecl("faultline_tests_start")
public func startTests() { IncludedPrograms.add() }
